package unprivileged

import (
	"runtime"
	"testing"

	"golang.org/x/sys/unix"
)

// Enter takes all capabilities from the test's goroutine for as long as that goroutine lives.
func Enter(t *testing.T) {
	t.Helper()
	// Capabilities belong to a thread. A thread that stays locked ends with its goroutine, and starts no other.
	runtime.LockOSThread()
	var none [2]unix.CapUserData
	if err := unix.Capset(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &none[0]); err != nil {
		t.Fatalf("dropping capabilities: %v", err)
	}
}
