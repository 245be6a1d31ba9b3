//go:build !linux

package netns

import "testing"

// Enter skips the test: this system has no network namespaces.
func Enter(t *testing.T) bool {
	t.Skip("network namespaces need Linux")
	return false
}
