package blocks

import "errors"

// These are the values of the sentinels of package abci, which says what they mean.
var (
	ErrUnsupported     = errors.New("abci: not supported")
	ErrValidatorUpdate = errors.New("abci: invalid validator update")
)
