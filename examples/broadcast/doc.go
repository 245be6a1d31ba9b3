// Command broadcast has Bracha's reliable broadcast (Asynchronous Byzantine Agreement Protocols, 1987) in three forms, and runs them: one sender tells three others a
// value, and even if one of the four lies, all correct ones deliver the same value or none does.
//
//	go run ./examples/broadcast
//
// # Which form to take
//
// rules.go is a table of rules. Take it when the paper says "upon", when messages may come in any order and steps be skipped, when the protocol goes on for ever, or
// when you want to know that it is right: the same table is explored in all its states, here with a sender who tells everybody something else.
//
// blocking.go is one function that waits. Take it when there is one way through, from the first line to the last, as for a client, a handshake or a recovery: it is
// shorter, and its state is where it stands. Here it already has to say twice what may come before what.
//
// machine.go is a sequential state machine. Take that form for code that exists already. campaign.go tests
// it under crashes, partitions and an equivocating sender, with properties of its own.
package main
