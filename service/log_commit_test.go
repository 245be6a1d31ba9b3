package service

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service/internal/session"
)

func TestGroupOfEntriesEndsWhenItIsFull(t *testing.T) {
	simulate(t, 1, raft.Protocol(), func(w *world) {
		member := w.sole()
		w.add(member.Client, 1)
		g := member.components()
		machine, clock := g.orderer.(*logOrderer).machine, g.applier.clock
		before := clock.Load(w.ctx)
		const commands = session.CommandsMax/3 + 1
		apply := func(sequence uint64) {
			batch := w.batchOf(increment{Name: "n"})
			batch.Sequence, batch.Commands = sequence, slices.Repeat(batch.Commands, commands)
			entry := logEntry{level: g.applier.active.Load(w.ctx), batch: batch}
			w.NoError(second(machine.Apply(w.ctx, g.applier.committed.Load()+sequence, entry.encode())))
		}

		apply(1)
		w.True(machine.Uncommitted(), "there is room for another entry")
		w.Equal(before, clock.Load(w.ctx))
		apply(2)
		w.False(machine.Uncommitted(), "a third entry would not fit, so the host may answer these two")
		w.Equal(before+2*commands, clock.Load(w.ctx))
	})
}

func TestPanicWithinAGroupLosesAndRepeatsNothing(t *testing.T) {
	const writers = 32
	for _, durable := range []bool{false, true} {
		simulate(t, 1, raft.Protocol(), func(w *world) {
			w.durable = durable
			member, panicked := w.newMember(), false
			member.config.Peers, member.doomed = addressesOf(member), true
			member.onApply = func(context.Context) {
				if !panicked && member.components().orderer.(*logOrderer).machine.group.commands > 2 {
					panicked = true
					panic("a passing fault")
				}
			}
			w.NoError(member.start())
			w.add(member.Client, 1)
			var clients []*Client[increment, counted]
			for range writers {
				clients = append(clients, w.admin(member))
			}

			var counts []int
			w.NoError(registry.Run(w.ctx, func(_ context.Context, s *registry.Scope) error {
				for _, client := range clients {
					s.Go("writer", func(ctx context.Context) error {
						result, err := client.Propose(ctx, increment{Name: "n"})
						counts = append(counts, result.Count)
						return err
					})
				}
				w.sleep(time.Second)
				w.True(panicked, "no group had three entries: %v", counts)
				member.stop()
				member.doomed = false
				return member.start()
			}))
			slices.Sort(counts)
			w.Len(slices.Compact(counts), writers)
			w.Equal(writers+2, w.add(clients[0], 1))
		})
	}
}
