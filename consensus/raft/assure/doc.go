// Package assure says what is known of Raft, and how. It explores small worlds of its rules, walks large ones, deletes each conjunct of each guard in turn, and forgets
// durable Vars in a crash; it simulates clusters in trouble, and measures message delays. [Suite] joins these to the checks
// that package consensus/assure has for any log.
//
// # Concurrency
//
// Suite.Rules searches on its caller's goroutine. It stops soon after ctx ends. Each simulation
// is a world of its own, so that several may run at once.
//
// # Errors
//
// What is not as it must be is explore.ErrNotAssured, with the world or conjunct that it is about. A simulation says what went wrong in its Report.
//
// # Limits
//
// Explored are two or three servers, at most four terms and five entries, a phase or two of the protocol in each world. Three worlds are looked at in part, as is
// printed: they find how old entries and stale reads do harm. Random walks cover all rules, with three and five servers. Durations are not
// modelled, so leases are in simulated clusters alone. What holds is evidence, not a proof.
package assure
