package service

import (
	"context"
	"errors"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/seam"
	"github.com/synodkit/synod/service/internal/codec"
)

// trialTimeout is how long Open waits for a view.
const trialTimeout = 5 * time.Second

var errViewUnused = errors.New("service: this view is not needed")

// tryView shows a view to inspect, if the machine can give one before Open has returned. Its OpenSnapshot may
// fail, wait or panic because it needs the replica. A lasting fault shows again when a snapshot is due.
func (s machineState) tryView(ctx context.Context, inspect func(View)) {
	ctx, cancel := env.WithTimeout(ctx, trialTimeout)
	defer cancel()
	defer func() {
		if r := recover(); seam.IsKill(r) {
			panic(r)
		}
	}()
	view, err := s.open(ctx, codec.Plain)
	if err != nil {
		return
	}
	defer view.Release()
	inspect(view)
	if save, ok := view.(ViewFunc); ok { // it has no other place to end a transaction or to unlock
		cancel()
		_ = save(refusingWriter{})
	}
}

// trySections returns none unless the machine gives a view of this package's containers.
func (s machineState) trySections(ctx context.Context) (sections []section) {
	s.tryView(ctx, func(view View) {
		if v, ok := view.(*containerView); ok {
			sections = v.sections
		}
	})
	return sections
}

type refusingWriter struct{}

func (refusingWriter) Write([]byte) (int, error) { return 0, errViewUnused }
