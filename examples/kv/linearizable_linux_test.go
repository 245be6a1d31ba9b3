package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"syscall"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/history"
	"github.com/synodkit/synod/stm"
)

// register is one key. A command without a value reads it. Every answer is the value before the
// operation, so a write that is applied twice shows as well as one that is lost.
func register() porcupine.Model {
	return porcupine.Model{
		Init: func() any { return "" },
		Step: func(state, input, output any) (bool, any) {
			if c := input.(command); c.Value != "" && (c.If == nil || *c.If == state && state != "") {
				return output == state, c.Value
			}
			return output == state, state
		},
	}
}

// TestLinearizable checks the history of real processes through SIGKILLs, pauses and replacements.
func TestLinearizable(t *testing.T) {
	for _, protocol := range protocols() {
		t.Run(protocol.Name, func(t *testing.T) {
			if !long.On() && protocol.Name != "raft" {
				t.Skip("needs -long")
			}
			c, seen, over := startProcesses(t, protocol), history.New(), stm.NewVar(false)
			faults := long.N(4, 200)
			require.NoError(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
				for id := range 4 {
					s.Go("client", func(ctx context.Context) error { return c.use(ctx, id, seen, over) })
				}
				for n := range faults {
					require.NoError(t, awaitOperations(ctx, seen))
					c.inject(n)
				}
				require.NoError(t, awaitOperations(ctx, seen))
				return stm.Do(ctx, func(tx *stm.Tx) error { over.Set(tx, true); return nil })
			}))
			operations := stm.Peek(t.Context(), seen.Len)
			t.Logf("%d operations through %d faults", operations, faults)
			require.NoError(t, seen.Check(t.Context(), register()))
			require.NoError(t, seen.Do(t.Context(), 0, command{}, func(context.Context) (any, error) { return "", nil }))
			require.ErrorIs(t, seen.Check(t.Context(), register()), history.ErrNotLinearizable, "the check must notice a stale read")

			p := c.members[0]
			require.NoError(t, errors.Join(p.cmd.Process.Signal(syscall.SIGTERM), p.cmd.Wait()))
			p.cmd = nil
		})
	}
}

func awaitOperations(ctx context.Context, seen *history.History) error {
	before, err := stm.Query(ctx, seen.Len)
	return cmp.Or(err, stm.Await(ctx, func(tx *stm.Tx) bool { return seen.Len(tx) >= before+10 }))
}

// use reads, writes and swaps at random members.
func (c *processCluster) use(ctx context.Context, id int, seen *history.History, over *stm.Var[bool]) error {
	for i, last := 0, ""; !over.Load(ctx); i++ {
		var x command
		if i%2 == 0 {
			x.Value = fmt.Sprint(id, ".", i)
		}
		if i%4 == 2 {
			x.If = new(last)
		}
		err := seen.Do(ctx, id, x, func(ctx context.Context) (_ any, err error) {
			last, err = c.operate(ctx, x)
			return last, err
		})
		if err == nil && i%4 == 3 {
			err = env.Sleep(ctx, rand.N(2*processTimeout))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// operate repeats an operation until it has an answer, so that the history has no open ends.
func (c *processCluster) operate(ctx context.Context, x command) (before string, _ error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	method, path := "PUT", "/kv/k"
	if x.Value == "" {
		method = "GET"
	} else if x.If != nil {
		path += "?if=" + *x.If
	}
	for limit := processTimeout; ; limit = min(2*limit, 5*time.Second) {
		var r result
		urls := c.urls.Load(ctx)
		attempt, cancel := context.WithTimeout(ctx, limit)
		err := c.call(attempt, method, urls[rand.IntN(len(urls))]+path, x.Value, x.Value, &r)
		switch cancel(); {
		case err == nil && r.Changed:
			return r.Previous.Value, nil
		case err == nil:
			return r.Value, nil
		case env.Sleep(ctx, 20*time.Millisecond) != nil:
			return "", err
		}
	}
}
