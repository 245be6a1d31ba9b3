//go:build !linux

package unprivileged

import (
	"os"
	"testing"
)

// Enter skips the test unless the process is unprivileged already.
func Enter(t *testing.T) {
	if os.Geteuid() <= 0 {
		t.Skip("root may read every directory, and Windows has no modes")
	}
}
