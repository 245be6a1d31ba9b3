// Package gen makes from a protocol's table what follows from it: the types that make a wrong step of a session a compile error, and a page
// that describes the protocol with its diagram and the grammar of its messages. It is what the command p2p/protogen calls, and what a test
// calls to see that the generated files are those of the present table. It runs no session; package p2p does.
//
// # Concepts
//
// Each role has a type for each state: InitiatorIdle, ResponderIdle. Where the role has agency, the type has a method for each message that it may send
// there, which gives the state that follows; elsewhere it has Recv. Where one message alone can come, Recv gives the message and the next state; where
// several can, an interface that only the answers implement, each with its message and its Next. There is no other way to get a state, so what
// the table does not allow cannot be written down, and an answer that cannot come is no case of the switch. What Recv returns is new, and the caller's to keep.
//
// A message that the table pipelines gives its state the method Pipeline: the type that it leads to sends that message ahead while there is Room, receives the
// answers in order, and leads back once all are there.
//
// Go has no types that must be used exactly once: a state that was left can be used again, and is then p2p.ErrStale at run time. The analyzer
// p2p/linvet finds most such places before; it goes by the mark //p2p:linear on the generated types.
//
// A message is a struct: Tag, AppendTo and ParseFrom are generated unless its author has written them. Each message also gets its encoding as plain code (AppendCBOR, ParseCBOR), which table.AppendBody and table.ParseBody use from then on: the
// bytes that reflection gives, accepted and refused alike, several times faster. A message with a map or a float in it stays with reflection.
//
// # Errors
//
// [Files] names what in the table is at fault: what Validate refuses, what Go cannot say, and a field that the code would leave out, such as an unexported one, or one beside an embedded chain.Point.
// table.AppendBody refuses the same for a message that stays with reflection. [Check] gives [ErrOutdated], with the file and its first line
// that differs: run go generate.
//
// A generated encoder returns chain.ErrEncoding for a string that is not UTF-8 or a list of more than
// 65,536 elements, which the receiver would count as a violation.
//
// # Limits
//
// States and messages must be named like exported Go identifiers, a message's type a pointer to a named struct. A field that is not exported is never
// sent, so at any depth it must say that this is meant: `cbor:"-"`. A field with the tag `json:"-"` needs a cbor tag too. The folder must be named like the package. The grammar describes what
// package chain's CBOR makes of a struct; what else encodes itself is shown as any.
//
// # Sources
//
// Castro, Hu, Jongmans, Ng, Yoshida, Distributed programming using role-parametric session types in Go (POPL 2019); typed-protocols (IOHK).
package gen
