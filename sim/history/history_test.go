package history_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/history"
	"github.com/synodkit/synod/sim/simnode"
	"github.com/synodkit/synod/stm"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

// counter is a service whose operations, without an input, give the next number.
var counter = porcupine.Model{
	Init: func() any { return 0 },
	Step: func(state, _, output any) (bool, any) {
		return output == nil || output == state.(int)+1, state.(int) + 1
	},
}

var errLate = errors.New("late")

// count has clients use a counter; next is how it counts.
func count(next func(ctx context.Context, v *stm.Var[int]) (any, error)) func(ctx context.Context) error {
	return func(ctx context.Context) error {
		v, h := stm.NewVar(0), history.New()
		err := registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
			for id := range 3 {
				s.Go("client", func(ctx context.Context) error {
					for range 5 {
						err := h.Do(ctx, id, nil, func(ctx context.Context) (any, error) { return next(ctx, v) })
						if err != nil && !errors.Is(err, errLate) && !errors.Is(err, history.ErrNothing) {
							return err
						}
					}
					return nil
				})
			}
			return nil
		})
		if err != nil {
			return err
		}
		return h.Check(ctx, counter)
	}
}

func add(ctx context.Context, v *stm.Var[int]) (any, error) {
	return stm.Atomically(ctx, func(tx *stm.Tx) (any, error) { v.Set(tx, v.Get(tx)+1); return v.Get(tx), nil })
}

// A counter that sometimes does not answer, or refuses, is linearizable; one that reads and writes in two transactions is not, nor one that has counted what it refuses.
func TestHistory(t *testing.T) {
	for name, c := range map[string]struct {
		next func(ctx context.Context, v *stm.Var[int]) (any, error)
		ok   bool
	}{
		"one transaction": {add, true},
		"answers are lost": {func(ctx context.Context, v *stm.Var[int]) (any, error) {
			if env.Rand(ctx).IntN(4) == 0 {
				return nil, errLate
			}
			n, err := add(ctx, v)
			if env.Rand(ctx).IntN(4) == 0 {
				return nil, errLate
			}
			return n, err
		}, true},
		"some are refused": {func(ctx context.Context, v *stm.Var[int]) (any, error) {
			if env.Rand(ctx).IntN(4) == 0 {
				return nil, history.ErrNothing
			}
			return add(ctx, v)
		}, true},
		"planted: two transactions": {func(ctx context.Context, v *stm.Var[int]) (any, error) {
			n := v.Load(ctx) + 1
			return n, stm.Do(ctx, func(tx *stm.Tx) error { v.Set(tx, n); return nil })
		}, false},
		"planted: refused, but counted": {func(ctx context.Context, v *stm.Var[int]) (any, error) {
			n, err := add(ctx, v)
			if env.Rand(ctx).IntN(4) == 0 {
				return nil, history.ErrNothing
			}
			return n, err
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			broken := 0
			for seed := range uint64(50) {
				if err := sim.Run(seed, count(c.next)).Err; err != nil {
					require.ErrorIs(t, err, history.ErrNotLinearizable)
					broken++
				}
			}
			require.Equal(t, c.ok, broken == 0, "%d of 50", broken)
		})
	}
}

// A register of one value, read by one client while another writes.
func Example() {
	type write string
	register := porcupine.Model{
		Init: func() any { return "" },
		Step: func(state, input, output any) (bool, any) {
			if w, ok := input.(write); ok {
				return true, string(w)
			}
			return output == nil || output == state, state
		},
	}
	v, h, ctx := stm.NewVar(""), history.New(), context.Background()
	put := func(ctx context.Context) (any, error) {
		return nil, stm.Do(ctx, func(tx *stm.Tx) error { v.Set(tx, "a"); return nil })
	}
	_ = h.Do(ctx, 0, write("a"), put)
	_ = h.Do(ctx, 1, nil, func(ctx context.Context) (any, error) { return v.Load(ctx), nil })
	fmt.Println(h.Check(ctx, register))
	_ = h.Do(ctx, 1, nil, func(context.Context) (any, error) { return "stale", nil })
	fmt.Println(h.Check(ctx, register))
	// Output:
	// <nil>
	// history: no single copy could have answered so
}

func TestAnOperationOfACrashedClientMayHaveTakenEffect(t *testing.T) {
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		v, h, n := stm.NewVar(0), history.New(), simnode.New(ctx, "client", simnode.Clock{})
		err := n.Start(ctx, func(ctx context.Context) error {
			return h.Do(ctx, 0, nil, func(ctx context.Context) (any, error) {
				out, err := add(ctx, v)
				return out, errors.Join(err, n.Crash(ctx))
			})
		})
		if crashed := n.Wait(ctx); !errors.Is(crashed, simnode.ErrCrashed) {
			return fmt.Errorf("the client ended with %v", crashed)
		}
		return errors.Join(err, h.Do(ctx, 1, nil, func(ctx context.Context) (any, error) { return add(ctx, v) }), h.Check(ctx, counter))
	}).Err)
}
