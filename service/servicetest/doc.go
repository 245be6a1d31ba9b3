// Package servicetest checks a state machine of your own against the contracts of service.Machine and
// service.Durable. It needs no cluster. docs/guides/bring-your-own-database.md is the guide.
//
// [Check] calls the machine through the code that a replica uses. It first applies the commands with one
// Commit each, and notes every result and state. It then compares other histories with that unbroken run:
// commands that share a Commit, restarts, restores, views that are saved late, and killed processes.
//
// For each kill it starts the test binary again, with only the calling test selected. That child dies between
// two calls of the machine, while it reads a snapshot, at a random moment, or just before one of its writes
// to a file or a socket. The parent then opens the directory and applies the remaining commands.
//
// # Concurrency
//
// Check may be called in subtests and parallel tests, and several times in a row. It has one machine open at
// a time, and leaves no process or file behind. Each child repeats TestMain and the test up to the call,
// so keep that part quick, and let neither it nor the test's name depend on chance or on other tests.
//
// # Errors
//
// Check stops at the first fault. It names the broken rule, the history and the difference.
// [Find] returns the same as an error, which matches one of this package's sentinels if a rule is broken.
//
// A command that a replica would not receive as it was sent, such as one whose own encoder loses a part, is
// logged with the field. That is no fault.
//
// # Limits
//
// A fault is found only if the commands provoke it, and a result or Config.State shows it. Of over 32
// commands, or over 32 writes within one call, only a sample gets a kill or a snapshot of its own.
//
// A clock in Apply is found if it counts seconds or less. Check waits one second for that.
//
// A kill is no loss of power, so Check cannot tell whether Sync reaches the disk.
//
// Kills before writes need ptrace on Linux 5.3 or later, and do not see writes to mapped memory. Without
// ptrace, Check logs that and kills at more random moments. It may then miss a Commit that is not atomic.
package servicetest
