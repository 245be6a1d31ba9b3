package disk

import (
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/store"
)

// ErrCorrupt says that a stored chain is not whole. It is a *[CorruptError].
var ErrCorrupt = errors.New("chainsel: corrupt store")

// ErrGenesis says that the stored chain begins at another genesis than Chain.Genesis.
var ErrGenesis = errors.New("chainsel: the store belongs to another genesis")

// CorruptError says what is wrong with the stored chain, and where. It unwraps to [ErrCorrupt] and to the cause. Nothing was overwritten.
type CorruptError struct {
	Where string // a part of the stored chain, such as "header 17"
	Err   error
}

// Error names the place and the problem.
func (e *CorruptError) Error() string { return fmt.Sprintf("%v: %s: %v", ErrCorrupt, e.Where, e.Err) }

// Unwrap is ErrCorrupt and the cause.
func (e *CorruptError) Unwrap() []error { return []error{ErrCorrupt, e.Err} }

// Corrupt is the error of a part of this chain.
func (d Chain) Corrupt(where string, err error) error {
	return &CorruptError{fmt.Sprintf("%s below %q", where, Prefix), err}
}

// missing makes a store's error one of this package: absence is corruption, since only what the chain has is looked for.
func (d Chain) missing(kind string, n chain.BlockNo, err error) error {
	if errors.Is(err, store.ErrNotFound) {
		return d.Corrupt(fmt.Sprintf("%s %d", kind, n), err)
	}
	return fmt.Errorf("chainsel: reading %s %d: %w", kind, n, err)
}
