// Package child runs the current test again in another process, and kills that at a chosen point.
//
// The parent calls [Run]. The child finds its [Job], calls [Begin] before the work in which it is to die, and
// [Finish] after it. On Linux the parent traces that work with ptrace, and so can kill the child just
// before any of its writes, whichever thread or library makes it.
//
// # Concurrency
//
// Any number of children may run at once. None outlives Run. On Linux that includes their process groups.
//
// # Errors
//
// After [ErrNoTracing], a child without Config.KillAtWrite still works.
//
// # Limits
//
// A child lives for at most two minutes. The last 16 KiB of its output are kept.
package child
