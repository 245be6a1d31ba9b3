package service

import (
	"slices"
	"testing"

	"github.com/synodkit/synod/consensus/raft"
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
