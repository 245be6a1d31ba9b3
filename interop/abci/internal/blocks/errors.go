package blocks

import "errors"

// Package abci exports these, and says what they mean.
var (
	ErrUnsupported     = errors.New("abci: not supported")
	ErrValidatorUpdate = errors.New("abci: invalid validator update")
)
