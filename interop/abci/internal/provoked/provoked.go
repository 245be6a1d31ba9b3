// Package provoked marks the errors for abci.Config.Report of which a peer or a client can cause any number,
// or many for each block. The command synod-abci limits those in its log, and writes all others.
package provoked

// Kind names the errors that may hide each other in a log.
type Kind string

// The kinds.
const (
	Violation Kind = "violation"
	Link      Kind = "link"      // a dial has failed, or the sessions with a peer have ended
	Offer     Kind = "offer"     // of snapshots, which any peer may forge
	Snapshot  Kind = "snapshot"  // a part or a proof, which only validators and configured peers are asked for
	Extension Kind = "extension" // of a vote, which the application rejects
)

// Error is a marked error. It has the text of Err.
type Error struct {
	Kind Kind
	Peer string // its ID or address; empty if the error is about no peer
	Err  error
}

// Mark returns err as an [Error].
func Mark(kind Kind, peer string, err error) error { return &Error{kind, peer, err} }

func (e *Error) Error() string { return e.Err.Error() }
func (e *Error) Unwrap() error { return e.Err }
