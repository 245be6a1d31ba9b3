package main

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim/history"
	"github.com/synodkit/synod/stm"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func TestTour(t *testing.T) {
	var out bytes.Buffer
	require.NoError(t, cluster(t.Context(), 3, func(ctx context.Context, c client) error { return tour(ctx, c, &out) }))
	require.Equal(t, "ada was 1\nthe leader is down\nada is 3\ngrace is 2\n", out.String())
}

// get is an operation without a command.
var model = porcupine.Model{
	Init: func() any { return "" },
	Step: func(state, input, output any) (bool, any) {
		next := state
		if c, ok := input.(command); ok && (!c.Only || c.If == state) {
			next = c.Value
		}
		return output == nil || output == state, next
	},
}

// Clients of one key see one register, while its leader is stopped.
func TestLinearizable(t *testing.T) {
	seen := history.New()
	require.NoError(t, cluster(t.Context(), 3, func(ctx context.Context, c client) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			for id := range 4 {
				s.Go("client", func(ctx context.Context) error { return use(ctx, c, id, long.N(50, 2000), seen) })
			}
			l, err := c.leader(ctx)
			if err != nil {
				return err
			}
			return stm.Do(ctx, func(tx *stm.Tx) error {
				tx.Check(seen.Len(tx) > 50)
				l.down.Set(tx, true)
				return nil
			})
		})
	}))
	require.NoError(t, seen.Check(t.Context(), model))
}

// use is one client's life.
func use(ctx context.Context, c client, id, n int, seen *history.History) error {
	for i := range n {
		ask, input := func(ctx context.Context) (any, error) { return c.get(ctx, "k") }, any(nil)
		if i%2 == 0 {
			x := command{Key: "k", Value: fmt.Sprint(id, ".", i), Only: i%4 == 0, If: fmt.Sprint(id, ".", i-2)}
			ask, input = func(ctx context.Context) (any, error) { return c.put(ctx, x) }, x
		}
		if err := seen.Do(ctx, id, input, ask); ctx.Err() != nil {
			return err
		}
	}
	return nil
}

func TestOversizeValueIsNotRetried(t *testing.T) {
	err := cluster(t.Context(), 1, func(ctx context.Context, c client) error {
		_, err := c.put(ctx, command{Key: "k", Value: strings.Repeat("v", 40<<10)})
		return err
	})
	require.ErrorIs(t, err, raft.ErrTooLarge)
}
