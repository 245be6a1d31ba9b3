//go:build unix

package cli

import (
	"os"
	"syscall"
)

// isShellJob reports whether this process leads its process group, as a command does that was typed at
// a shell's prompt. The commands of a script inherit its terminal, but they stay in the script's group.
func isShellJob() bool {
	group, err := syscall.Getpgid(0)
	return err == nil && group == os.Getpid()
}
