package node_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/scenario"
	"github.com/synodkit/synod/sim/simtest"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/sync/gate"
)

// What is planted in the parts of whole nodes is found from outside, by what nodes show and sign.

// amnesiac is a store in which a signer finds no record of its last slot.
type amnesiac struct{ store.Store }

func (s amnesiac) Get(key []byte) ([]byte, error) {
	if strings.HasPrefix(string(key), "leaderschedule/") {
		return nil, store.ErrNotFound
	}
	return s.Store.Get(key)
}

// hasty is a store that takes what is written for durable.
type hasty struct{ store.Store }

func (s hasty) Apply(ctx context.Context, b *store.Batch, d store.Durability) (*store.Ticket, error) {
	return s.Store.Apply(ctx, b, min(d, store.Written))
}

// board shows a node's newest blocks on a page. It holds its lock while it waits for room on the way to the page, which takes the lock to make room.
type board struct {
	lock  *gate.RWLock
	queue *stm.Var[int]
}

func newBoard(_ context.Context, s *registry.Scope, cfg *config) {
	b := &board{gate.NewRWLock().Label("board"), stm.NewVar(0).Label("page's queue")}
	cfg.Trace.Chain = func(ctx context.Context, _ chainsel.Event) {
		_ = b.locked(ctx, func() error {
			return stm.Do(ctx, func(tx *stm.Tx) error { tx.Check(b.queue.Get(tx) == 0); b.queue.Set(tx, 1); return nil })
		})
	}
	s.Go("page", func(ctx context.Context) error {
		for {
			err := stm.Do(ctx, func(tx *stm.Tx) error { tx.Check(b.queue.Get(tx) > 0); return nil })
			if err == nil {
				err = env.Sleep(ctx, 5*time.Millisecond) // it draws
			}
			if err == nil {
				err = b.locked(ctx, func() error { return stm.Do(ctx, func(tx *stm.Tx) error { b.queue.Set(tx, 0); return nil }) })
			}
			if err != nil {
				return err
			}
		}
	})
}

func (b *board) locked(ctx context.Context, f func() error) error {
	if err := stm.Do(ctx, func(tx *stm.Tx) error { tx.Check(b.lock.TryLock(tx)); return nil }); err != nil {
		return err
	}
	return errors.Join(f(), stm.Do(ctx, func(tx *stm.Tx) error { b.lock.Unlock(tx); return nil }))
}

// storm is a scenario in which nodes crash within a slot, some between the end of a partition and the slot's.
func storm(p plant) func(ctx context.Context) error {
	return func(ctx context.Context) error {
		s := newStage(ctx, 3)
		s.Genesis.SlotLength = 20 * time.Second
		return s.weather(ctx, p, 2*time.Minute, s.partitions(25*time.Second),
			scenario.Crash(scenario.Fault{Name: "crash", Every: 3 * time.Second, For: 300 * time.Millisecond}))
	}
}

// drizzle has partitions alone: a crash would mend a node that has frozen.
func drizzle(p plant) func(ctx context.Context) error {
	return func(ctx context.Context) error {
		s := newStage(ctx, 3)
		s.Genesis.SlotLength = 2 * time.Second
		return s.weather(ctx, p, time.Minute, s.partitions(5*time.Second))
	}
}

func (s *stage) partitions(length time.Duration) scenario.Fault {
	return scenario.Partition(scenario.Fault{Name: "partition", Every: 10 * time.Second, For: length}, s.Net, name(0), name(1), name(2))
}

func (s *stage) weather(ctx context.Context, p plant, length time.Duration, faults ...scenario.Fault) error {
	for _, m := range s.members {
		m.plant = p
	}
	x := s.scenario(length, faults...)
	x.Liveness = &scenario.Liveness{Core: []string{"n0", "n1", "n2"}, Progress: s.height, By: 2, Within: 6 * s.Genesis.SlotLength}
	return x.Run(ctx)
}

func TestNodesInAStorm(t *testing.T) {
	long.SkipUnlessWide(t)
	simtest.Check(t, storm(nil), simtest.Runs(long.N(2, 1000)))
}

func TestPlantedInNodes(t *testing.T) {
	long.SkipUnlessWide(t)
	for name, c := range map[string]struct {
		scenario func(ctx context.Context) error
		want     []string
	}{
		"a leader forgets what it has signed": {storm(func(_ context.Context, _ *registry.Scope, cfg *config) { cfg.Store = amnesiac{cfg.Store} }),
			[]string{"a leader signs one block a slot", " crash n", " partition of "}},
		"the store is acknowledged when written": {storm(func(_ context.Context, _ *registry.Scope, cfg *config) { cfg.Store = hasty{cfg.Store} }),
			[]string{"has shown", " crash n"}},
		"a lock is held while a queue is full": {drizzle(newBoard), []string{"no progress", "cycle: ", "page's queue", "board"}},
	} {
		t.Run(name, func(t *testing.T) {
			report := simtest.Finds(t, c.scenario, simtest.Runs(long.N(100, 2000)), simtest.Replays(long.N(6, 200)))
			t.Log(report)
			for _, part := range c.want {
				require.Contains(t, report, part)
			}
			var left, all int
			_, count, _ := strings.Cut(report, "minimal faults and operations ")
			_, err := fmt.Sscanf(count, "(%d of %d)", &left, &all)
			require.NoError(t, err)
			require.Less(t, left, all, "shrunk")
		})
	}
}
