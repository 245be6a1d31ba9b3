// Package explore looks at every state that a protocol can reach, if it is written as a table of rules (package rule)
// and put into a world small enough: a few processes, rounds and values. It runs the functions that production runs. Use
// it in tests. It proves nothing about larger worlds, and nothing about liveness; for networks with time, many nodes and
// real modules around them, see package sim.
//
// # Concepts
//
// A rule.World names the processes, who is faulty, what the surroundings do (Moves), how many crashes there may be, what
// must hold (Invariant) and how far to go (Bound). [Run] visits its states breadth first: the first [Violation] comes with
// a shortest story, told rule by rule.
//
// What may happen at any moment:
//
//   - a process fires a rule about state that holds, for any binding;
//   - it hears a message that was said to it, at any time after, any number of times, or never: so messages are lost,
//     doubled and reordered without further moves;
//   - it crashes, and finds its Durable Vars and Logs again and the rest initial: so the marks of durability are tested;
//     with Unsynced it finds what was last synced, its Sends have not left until then, and its Early ones have;
//   - a move.
//
// A timer is unarmed, running or expired. A running timer may expire before any step, or never.
//
// # Pools
//
// Each process receives facts in its own order, and loses them in a crash. Faulty authors may say
// anything, or what World.FaultyFacts lists. If a rule enumerates their values and there is no list,
// the run ends with [ErrUnsound] unless it finds a violation first.
//
// Tracking what each process has received takes many states, so a search starts with one view for
// all. In every state it checks that whatever a rule does on some of the facts, it can also do on all
// of them. If not, as with a guard on a missing fact or on the first value received, the search
// starts again with separate views: see Result.SeparateViews.
//
// # Walks and mutants
//
// [Walk] checks seeded random runs of a model that is too large to search.
//
// [Mutate] deletes each named conjunct of each guard in turn and looks again, if any guard was false because of that one alone: else no step depends on it. A conjunct whose
// deletion breaks an invariant or a contract, or puts the goal out of reach, is killed: it is there for a reason that is stated. One to which a lemma alone objects may be no
// more than said twice. One whose deletion changes no state is redundant in these worlds. One that changes states to which nothing objects is alive: either the worlds are too
// small, or an invariant is missing.
//
// An [Assurance] is all of that for one table, printed. It judges the surviving mutants again by
// walks, and fails if no model reaches its goal or a rule never fires. A [Story] makes the steps that somebody chooses, for transcripts.
//
// # Besides invariants
//
// These are violations too: a contract of a rule (Requires, Ensures); a rule that fires and changes nothing, since it
// would fire for ever; a process that says two things in one slot of a pool; a panic, which is [ErrPanic].
//
// # Concurrency
//
// A search runs on its caller's goroutine until it is over: StatesMax bounds it, and World.Progress can end it.
// An Assurance stops soon after its ctx ends. A Story belongs to one goroutine.
//
// # Errors
//
// Result.Err is a *[Violation], which unwraps to what is violated, or [ErrUnfinished]: then the states that were not seen may hold anything. [ErrLemma] says
// that a lemma fails while no promise is broken yet. [ErrNotAssured] is that of an Assurance, with the world or conjunct that it is about.
//
// # Limits
//
// States are told apart by fingerprints of 64 bits: among n of them some two agree with probability n²/2^65, 3e-8 for a
// million, and then a part of the states may be missed. More than StatesMax is [ErrUnfinished]. A state takes some 30 bytes
// while it is known, and its vector while it waits. A world has at most 32 processes, a bag of MessagesMax different messages
// and 255 different values of one author in one slot. Unsynced worlds with pools are refused: what a pool says waits for the sync anyway.
//
// The check of the shared view has a budget. For rules that read very many facts it samples the partial
// views, and counts that in Result.Caveats.
//
// A model may have more steps than modules: it ignores the durations of timers, the limits by which a
// pool refuses facts, and that an On rule can keep a fact from its pool. It has no proofs, and no host
// but its Moves and World.Host; package consensus/assure supplies one. Without Unsynced every write is durable at once; with it, a sync covers all earlier writes.
//
// It lacks steps in two cases. A Var cannot tell a nil slice from an empty one, so guards must test
// the length. Under World.Once, and for messages from Host, a move adds no copy of a message that is
// still in flight. To model a retry that overlaps the original, inject both in one move or number them.
//
// # Costs
//
// Vars are cheapest if they are small and have neither pointers nor padding. See docs/performance.md.
//
// # Sources
//
// Yu, Manolios, Lamport, Model Checking TLA+ Specifications (1999), for fingerprints and breadth first; Konnov and others,
// TLA+ Model Checking Made Symbolic (2019), for messages as sets; DeMillo, Lipton, Sayward, Hints on Test Data Selection
// (1978), for mutation.
package explore
