// Package unprivileged lets a test meet the permissions of files even if it runs as root, as it does in CI.
//
//	unprivileged.Enter(t)
//	// A directory with mode 0o300 cannot be read here.
//
// # Limits
//
// Only the calling goroutine loses its privileges. On other systems than Linux, a test that runs as root is
// skipped, and so is any test on Windows.
package unprivileged
