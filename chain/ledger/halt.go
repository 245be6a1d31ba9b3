package ledger

import "errors"

// ErrHalt reports that this node must not execute a block, although the block may be valid. Wrap it
// in the error of Apply. The node then blames nobody, keeps serving the chain that it has, and tries
// the block again after a restart.
var ErrHalt = errors.New("ledger: halted")

// Halting is a ledger that knows from a state that it cannot execute the next block, usually because
// the chain has scheduled an upgrade. The node then also saves that state and reports the halt.
type Halting[S any] interface {
	// Halt returns nil, or an error that wraps [ErrHalt] and says what to do. It runs inside
	// transactions: it must be quick and read no disk.
	Halt(s S) error
}
