package erase

import (
	"context"
	"io"
	"iter"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
)

// To returns the T that v was made from. A nil v gives the zero T, since T may be an interface type.
// A value of any other type is a programming error, and panics.
func To[T any](v any) (t T) {
	if v == nil {
		return t
	}
	return v.(T)
}

// Encoder returns encode for erased states, or nil if encode is nil.
func Encoder[S any](encode func(S) iter.Seq[[]byte]) func(any) iter.Seq[[]byte] {
	if encode == nil {
		return nil
	}
	return func(s any) iter.Seq[[]byte] { return encode(To[S](s)) }
}

// Decoder returns decode for erased states, or nil if decode is nil.
func Decoder[S any](decode func(io.Reader, chain.Block) (S, error)) func(io.Reader, chain.Block) (any, error) {
	if decode == nil {
		return nil
	}
	return func(r io.Reader, after chain.Block) (any, error) { return decode(r, after) }
}

// States returns s for erased states, or nil if s is nil.
func States[S any](s ledger.States[S]) ledger.States[any] {
	if s == nil {
		return nil
	}
	return &states[S]{s}
}

type states[S any] struct{ ledger.States[S] }

// TypedStates undoes all calls of [States], so that the caller can look for optional methods.
func TypedStates(s any) any {
	for {
		erased, ok := s.(interface{ typed() any })
		if !ok {
			return s
		}
		s = erased.typed()
	}
}

func (s *states[S]) typed() any { return s.States }

func (s *states[S]) Save(ctx context.Context, at chain.Tip, state any) error {
	return s.States.Save(ctx, at, To[S](state))
}

func (s *states[S]) Load(ctx context.Context, at chain.Tip) (any, error) {
	return s.States.Load(ctx, at)
}
