package transport

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

const (
	retryMin  = 50 * time.Millisecond
	retryMax  = 2 * time.Second
	dialLimit = 10 * time.Second
)

// dial keeps a connection to an address.
func (r *Router) dial(ctx context.Context, address string) error {
	network := r.config.Network
	if self := string(network.Self()); address == self || strings.HasSuffix(address, "/p2p/"+self) {
		return nil
	}
	defer update(ctx, func(tx *stm.Tx) { r.reached.Set(tx, r.reached.Get(tx).Delete(address)) })
	return r.retry(ctx, address, func(ctx context.Context) error {
		limited, cancel := env.WithTimeout(ctx, dialLimit)
		peer, err := network.Connect(limited, address)
		cancel()
		r.config.Attempted(ctx, address, peer, err)
		if err != nil {
			return err
		}
		update(ctx, func(tx *stm.Tx) { r.reached.Set(tx, r.reached.Get(tx).Set(address, peer)) })
		return stm.Do(ctx, func(tx *stm.Tx) error {
			tx.Check(!slices.Contains(network.Connected(tx), peer))
			return nil
		})
	})
}

// retry repeats an attempt with randomized backoff, until ctx ends or a task panics. It reports a
// failure unless it is the same as the one before.
func (r *Router) retry(ctx context.Context, peer string, attempt func(context.Context) error) error {
	var reported string
	for pause := retryMin; ; pause = min(2*pause, retryMax) {
		began := env.Now(ctx)
		err := attempt(ctx)
		var crash *registry.PanicError
		var violation *p2p.Violation // which Blame has reported
		switch {
		case errors.As(err, &crash) || errors.Is(err, registry.ErrGoexit):
			return err
		case ctx.Err() != nil:
			return nil
		case env.Now(ctx).Sub(began) > retryMax:
			pause, reported = retryMin, ""
		}
		if err != nil && !errors.As(err, &violation) {
			if cause, _, _ := strings.Cut(err.Error(), "\n"); cause != reported {
				reported = cause
				r.config.Report(ctx, peer, err)
			}
		}
		if env.Sleep(ctx, pause/2+time.Duration(env.Rand(ctx).Int64N(int64(pause/2)))) != nil {
			return nil
		}
	}
}

// forEach runs one task for each key in a changing list, and cancels it when the key leaves the list.
func forEach[K ~string](ctx context.Context, list func(*stm.Tx) []K, run func(context.Context, K) error) error {
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		var keys []K
		listed := map[K]*stm.Var[bool]{}
		for {
			now, err := stm.Query(ctx, func(tx *stm.Tx) []K {
				now := slices.Compact(slices.Sorted(slices.Values(list(tx))))
				tx.Check(!slices.Equal(now, keys))
				return now
			})
			if err != nil {
				return err
			}
			for _, key := range keys {
				if _, stays := slices.BinarySearch(now, key); !stays {
					update(ctx, func(tx *stm.Tx) { listed[key].Set(tx, false) })
					delete(listed, key)
				}
			}
			for _, key := range now {
				if listed[key] == nil {
					wanted := stm.NewVar(true)
					listed[key] = wanted
					s.Go(string(key), func(ctx context.Context) error {
						return while(ctx, wanted, func(ctx context.Context) error { return run(ctx, key) })
					})
				}
			}
			keys = now
		}
	})
}

// while runs a task and cancels it once wanted is false.
func while(ctx context.Context, wanted *stm.Var[bool], run func(context.Context) error) error {
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		limited, cancel := env.WithCancel(ctx)
		defer cancel()
		s.Go("watch", func(ctx context.Context) error {
			defer cancel()
			return stm.Do(ctx, func(tx *stm.Tx) error { tx.Check(!wanted.Get(tx)); return nil })
		})
		return run(limited)
	})
}
