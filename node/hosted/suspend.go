package hosted

import (
	"cmp"
	"context"
	"errors"

	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// errSuspended ends one run of a replica.
var errSuspended = errors.New("hosted: suspended for state sync")

// suspender implements node.Engine.Suspend by ending the replica and running it again, which for its
// votes is the same as a restart of the node.
type suspender struct {
	wanted  *stm.Var[func(context.Context) error] // nil unless a call of suspend waits
	outcome *stm.Var[error]
}

func newSuspender() suspender {
	return suspender{stm.NewVar[func(context.Context) error](nil).Label("hosted.suspension"), stm.NewVar[error](nil)}
}

func (s suspender) suspend(ctx context.Context, replace func(context.Context) error) error {
	if err := stm.Do(ctx, func(tx *stm.Tx) error { s.wanted.Set(tx, replace); return nil }); err != nil {
		return err
	}
	return stm.Do(ctx, func(tx *stm.Tx) error { tx.Check(s.wanted.Get(tx) == nil); return s.outcome.Get(tx) })
}

// run calls once, and again after each suspension.
func (s suspender) run(ctx context.Context, once func(context.Context) error) error {
	for {
		err := registry.Run(ctx, func(ctx context.Context, scope *registry.Scope) error {
			scope.Go("suspension", func(ctx context.Context) error {
				return stm.Do(ctx, func(tx *stm.Tx) error { tx.Check(s.wanted.Get(tx) != nil); return errSuspended })
			})
			return once(ctx)
		})
		if !errors.Is(err, errSuspended) || errors.As(err, new(*registry.PanicError)) {
			return err
		}
		outcome := s.wanted.Load(ctx)(ctx)
		err = stm.Do(ctx, func(tx *stm.Tx) error { s.wanted.Set(tx, nil); s.outcome.Set(tx, outcome); return nil })
		if err = cmp.Or(ctx.Err(), err); err != nil {
			return err
		}
	}
}
