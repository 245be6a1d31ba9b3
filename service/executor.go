package service

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/service/internal/codec"
)

// runFunc applies an encoded command, and returns its encoded result.
type runFunc func(ctx context.Context, index uint64, command []byte, active level) ([]byte, error)

// undecodableError is the error of a runFunc that has not called the machine.
type undecodableError struct {
	index  uint64
	schema *codec.Schema
	cause  error
}

func (e *undecodableError) Error() string {
	return fmt.Sprintf("%v: command %d cannot be decoded as %v: %v", ErrIncompatible, e.index, e.schema, e.cause)
}

func (*undecodableError) Unwrap() error { return ErrIncompatible }

// executor returns the runFunc of a machine. Sparse results keep their bytes when their type gains a
// field, which matters where members agree on them.
func executor[C, R any](m Machine[C, R], c codecs[C, R], commands *codec.Schema) runFunc {
	results, form := c.result.Schema(), codec.Sparse
	if results.OneWay() { // a client may decode it as another type
		form = codec.Plain
	}
	var buffer [1 << 10]byte
	command, result := new(C), new(R) // reused, since commands run one at a time
	return func(ctx context.Context, index uint64, raw []byte, active level) (_ []byte, err error) {
		if !active.sparse() {
			return c.run(raw, func(command C) (R, error) { return m.Apply(ctx, index, command) })
		}
		defer func() { *command, *result = *new(C), *new(R) }()
		if err := commands.Decode(raw, command, codec.Exact); err != nil {
			return nil, &undecodableError{index, commands, err}
		}
		if *result, err = m.Apply(ctx, index, *command); err != nil {
			return rejectedResult(err)
		}
		return valueResult(results.Append(buffer[:0], result, form)), nil
	}
}
