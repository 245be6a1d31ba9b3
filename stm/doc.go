// Package stm is software transactional memory: variables that are read and written in transactions, each of which
// happens at one moment or not at all, and waits that end when something they have read changes. State that several
// goroutines share belongs here when they must see it consistently, or wait for it, across components that do not know
// each other. A counter that nobody waits for belongs in an atomic, a stream of bytes in a stream, and a private
// struct behind one lock is cheaper behind that lock.
//
// # Concepts
//
// A [Var] holds a value. A transaction is a function of a [Tx], the body, run by [Atomically], [Do] or [Query]. Queries
// of several components compose: any function of a *Tx is a part of any transaction. [Var.Load] and [Var.Store] are
// transactions of one read or one write.
//
// Three calls save the handling of an error that cannot occur. [Peek] and [Commit] run a body that cannot wait, with and
// without a result. [Await] waits until a condition holds.
//
// [Tx.Retry] undoes the run and waits until something it has read changes; [Tx.Check] is Retry unless a condition holds.
// Returning [ErrRetry] means the same and saves a panic. [OrElse] and [Select] try alternatives in order;
// if all retry, the transaction waits for what any of them has read. [Try] is a part that can fail alone. [Watch] is a
// loop over the values of a query. [Poll] is for goroutines that also select on Go channels.
//
// An error returned by a body rolls back and is returned; so does a panic, which passes through with its stack.
//
// # What holds
//
//   - Opacity: a run, also one that will be undone, sees one moment of the committed state. A body needs no defence
//     against states that never existed; a panic on one cannot happen.
//   - Strict serializability: committed transactions have an order that respects real time.
//   - Precise wake-ups: a wait ends by a commit that wrote something it has read, by its context or by its instant
//     (Tx.WakeAt), and by nothing else. No wake-up is lost.
//   - Order: a commit wakes the waiters of the Vars it wrote in the order in which the body first wrote them, those of
//     one Var in the order in which they came, each once. All are woken; who commits first is the scheduler's choice.
//     The exception is a [Cond], whose waiters are woken one after the other while it holds.
//   - Rollback is exact: what an undone branch wrote is gone, its OnCommit functions too. What it read still counts.
//   - Progress: a run is repeated only if another transaction has committed, or was about to. A transaction that has not written reads the
//     values of one moment, which committers keep for it, after 4 lost runs, and after one if it had read 16 Vars: its
//     next run ends. After 16 lost runs any transaction reserves what it touches, so that the 17th commits; meanwhile
//     readers, and writers of other Vars, go on.
//   - Cancellation: ctx ends waits and loops, and nothing else. A transaction that does not wait commits under an ended
//     ctx, so clean-up needs no other context. [Watch] checks ctx before each value; a loop of your own that may always
//     find work must check ctx.Err() itself. The error unwraps to ctx.Err() and to context.Cause(ctx).
//   - Whatever ends a transaction (commit, error, cancellation, panic, runtime.Goexit) leaves nothing locked or
//     registered.
//   - A body that recovers panics cannot swallow a Retry: it retries when it returns, or at its next use of the Tx.
//   - The package starts no goroutine.
//
// # What a body may do
//
// A body may run several times, and runs that are undone leave no trace in Vars; they do in everything else. So a body
// assigns its results to captured variables, never appends to them; it does not send, lock, sleep, start anything or
// begin another transaction. [Tx.OnCommit] is for effects that belong after the commit. Values in Vars are shared: what
// a slice, map or pointer leads to is not changed after Set, but replaced. That includes the spare capacity of a slice, so
// write v.Set(tx, append(slices.Clip(v.Get(tx)), x)).
//
// # Concurrency
//
// Everything may be called from any goroutine; a Tx only from the one that runs its body, and only there. Transactions
// on disjoint Vars do not meet, unless they read more than two Vars that have changed since anybody last did; then they
// advance one shared counter. Read-only transactions write nothing else that is shared.
//
// # Costs
//
// A lock is paid once, a transaction for every Var, so keep in one Var what is always used together. A transaction's
// memory grows with the Vars it uses, not with how often it uses them. Measurements are in docs/performance.md.
//
// A write wakes every transaction that waits for the Var. If n of them wait for something that only one can take, each
// write costs n runs. Put the condition in a [Cond] then, which wakes one at a time; the queues and cells of sync do.
// If each waits for something different, give each a Var of its own.
//
// Nothing is allocated if the values are pointers, or have at most eight bytes and no pointer in them; otherwise one
// copy a Set. A wait under a context that can end allocates a channel, unless that is the context of a registry task
// or scope that has waited often. One on more than two Vars allocates its places in their lists.
// A Var has 48 bytes, 80 more once it has had a label or a waiter.
//
// What conflicts: a transaction loses its run if a Var that it has read is committed by another before it ends, by
// whatever value; false sharing of different Vars does not count. Many writers of one Var run one after the other. What
// blocks: a commit briefly holds the Vars it writes, and readers of them wait that long; readers never hold up anybody.
//
// # When not to use it
//
// For a counter that nobody waits for (an atomic, or stm/tally), a stream of values between two goroutines (a channel),
// a private struct (a lock), anything large that is rewritten in one go (a pointer to an immutable value in one Var), and
// bodies that must do I/O: those cannot be undone.
//
// # Errors
//
// Misuse panics: a Tx outside its function, as long as it has not been recycled (in debug mode it never is); Retry with
// nothing read under a context that cannot end; a transaction inside the body of one that has reserved Vars, if it
// writes one of them or comes to reserve some itself (in a simulation and in debug mode: any transaction inside any body).
// A retry in the body of [Peek] or [Commit] panics in a simulation and in debug mode, and waits in production.
//
// # Limits
//
// One process: nothing here is durable, or seen by another. A transaction may use any number of Vars. It waits for Vars,
// instants and its context, not for Go channels. A Var that a running simulation uses is for that simulation alone.
//
// # Testing
//
// Inside package sim a transaction is one step and every schedule repeats from its seed. In testing/synctest bubbles
// waits block durably.
//
// # Diagnosis
//
// [Debug] is a mode for tests that finds wrong use: a Tx outside its function, transactions inside bodies, bodies that
// are not pure, values changed in place. [RecordContention] tells which Var makes which transaction run again. Both
// cost nothing while they are off. A [Model] runs bodies against a memory of its own: the base of an explorer, and of
// tests of a single body. Labels name Vars in all of these, and in the registry's dump of what each task waits for.
//
// # Sources
//
// Dice, Shalev, Shavit, Transactional Locking II (2006); Riegel, Felber, Fetzer, A Lazy Snapshot Algorithm with Eager
// Validation (2006), for the extension; Harris, Marlow, Peyton Jones, Herlihy, Composable Memory Transactions (2005),
// for Retry and OrElse; Guerraoui, Kapałka, On the Correctness of Transactional Memory (2008), for opacity.
package stm
