package chainsel

import (
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
)

// Errors of this package; wrapped with more.
var (
	ErrClosed   = errors.New("chainsel: closed")        // the selection task has ended, or the follower
	ErrNotFound = errors.New("chainsel: not found")     // no such block, or no longer
	ErrLimit    = errors.New("chainsel: over a limit")  // FollowersMax, or the length of a range
	ErrInvalid  = errors.New("chainsel: invalid block") // an *InvalidError

	ErrPruned = errors.New("chainsel: the follower's position has been pruned")
)

// InvalidError says which block is not valid, and why. It unwraps to [ErrInvalid] and to the reason.
type InvalidError struct {
	Block chain.Tip
	Err   error
}

// Error names the block and the reason.
func (e *InvalidError) Error() string { return fmt.Sprintf("%v: %v: %v", ErrInvalid, e.Block, e.Err) }

// Unwrap is ErrInvalid and the reason.
func (e *InvalidError) Unwrap() []error { return []error{ErrInvalid, e.Err} }
