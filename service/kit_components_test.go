package service

import (
	"cmp"
	"context"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service/internal/session"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func (m *testMember) components() *group { return m.group.(*group) }

// sole starts a cluster of one.
func (w *world) sole() *testMember {
	m := w.newMember()
	m.config.Peers = addressesOf(m)
	w.NoError(m.start())
	w.NoError(m.Barrier(w.ctx))
	return m
}

// learnerOf adds a member to a cluster of one.
func (w *world) learnerOf(voter *testMember) *testMember {
	m := w.joiner(voter)
	w.NoError(voter.ChangeMembers(w.ctx, MemberChange{AddLearners: addressesOf(m)}))
	w.NoError(m.Barrier(w.ctx))
	return m
}

// assembled returns the sole founder of a cluster. None of its tasks run, so that a test can drive its components.
func (w *world) assembled(machine Machine[increment, counted]) *testMember {
	m := w.newMember()
	m.config.Peers = addressesOf(m)
	m.program = func(ctx context.Context, _ *registry.Scope, c Config) (*group, error) {
		codecs, err := newCodecs[increment, counted]()
		w.NoError(cmp.Or(err, c.validate()))
		commands := codecs.commands
		a := newApplier(ctx, inspectMachine(ctx, machine, false, 0), atVersion(0), executor(machine, codecs, commands))
		g, err := newGroup(c, newLifetime("test"), a, commands)
		w.NoError(err)
		id, _, err := g.identity.open()
		w.NoError(err)
		return g, g.orderer.open(ctx, &id, nil)
	}
	w.NoError(m.start())
	return m
}

func newTally() memoryTally { return memoryTally{NewMap[string, int]()} }

// fixedRoster stands in for the members that a running host would report.
type fixedRoster []Member

func (fixedRoster) nextRevision(*stm.Tx) uint64 { return 1 }

func (r fixedRoster) members(*stm.Tx) []Member { return r }

func (fixedRoster) seeds(*stm.Tx) []Member { return nil }

func (r fixedRoster) lookUp(_ *stm.Tx, id ID) (member, joined bool) { return hasMember(r, id), true }

// synced returns the least that a power loss would now leave of a disk.
func (w *world) synced(d *simdisk.Disk) store.Store {
	st, err := d.Images(w.ctx)[0].Open(w.ctx)
	w.NoError(err)
	return st
}

// hasSynced reports whether one of the group's own keys would survive any power loss.
func (m *testMember) hasSynced(key string) bool {
	has, err := hasKey(keyspace{m.world.synced(m.disks[0]), "service//"}, key)
	m.world.NoError(err)
	return has
}

// write stores a value.
func (w *world) write(st store.Store, key, value string, d store.Durability) {
	writer := newBatchWriter(st)
	w.NoError(writer.put(w.ctx, key, []byte(value)))
	w.NoError(writer.flush(w.ctx, d))
}

// refuses asserts an error by its sentinel and a part of its text.
func refuses(a *require.Assertions, err, sentinel error, text string) {
	a.ErrorIs(err, sentinel, text)
	a.ErrorContains(err, text)
}

// batchOf returns a batch of one command.
func (w *world) batchOf(c increment) session.Batch {
	codecs, err := newCodecs[increment, counted]()
	w.NoError(err)
	command, err := codecs.encodeCommand(c, session.CommandBytesMax)
	w.NoError(err)
	return session.Batch{Session: chain.Hash{1}, Sequence: 1, Commands: [][]byte{command}}
}
