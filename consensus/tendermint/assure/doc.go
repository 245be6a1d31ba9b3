// Package assure says what is known of Tendermint, and how. It explores every state of small worlds of its rules, walks large ones, deletes each conjunct of each
// guard in turn, and forgets each durable Var in a crash; it simulates validators in trouble, and measures message delays. The
// simulations are those of package consensus/assure: see [Suite].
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
// Explored is one height of three correct validators of equal weight and a faulty one, with two rounds and two values, or three rounds and one.
// Random walks cover five rounds, and three heights with crashes. What holds there is evidence, not a proof.
package assure
