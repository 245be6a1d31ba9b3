//go:build !unix

package cli

// isShellJob returns false, since without process groups nothing tells a typed command from a script's.
func isShellJob() bool { return false }
