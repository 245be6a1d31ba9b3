package service

import (
	"bytes"
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service/internal/session"
	"github.com/synodkit/synod/sim/simnode"
	"github.com/synodkit/synod/store"
)

// restored starts a cluster of one from a backup.
func (w *world) restored(backup []byte) *testMember {
	m := w.newMember()
	w.NoError(m.restore(fmt.Sprint("restored-", w.keys), backup))
	return m
}

// token returns the index of a new command of the program jobs1.
func (w *world) token(m *testMember) uint64 { return send(w, clientOf[job1](m), job1{}).Index }

func TestIndexesKeepIncreasingAcrossARestore(t *testing.T) {
	everyShape(t, func(w *world) {
		w.noSnapshots()
		w.program = jobs1(atVersion(1))
		old := w.sole()
		backup := old.backup()
		held := w.token(old)

		w.config.Cluster = "restored"
		members := w.founders()
		for _, m := range members {
			m.config.Restore = bytes.NewReader(backup)
			w.NoError(m.start())
			m.crash()
			m.config.Restore = nil
		}
		w.startWith(members, members...)
		client := clientOf[job1](members...)
		first := send(w, client, job1{}).Index
		w.Greater(first, held+restoreMargin)
		w.Less(first, uint64(1<<53))

		w.deploy(w.program, members...)
		joiner := w.joiner(members...)
		w.NoError(client.ChangeMembers(w.ctx, MemberChange{AddLearners: addressesOf(joiner)}))
		w.Equal(first+1, send(w, client, job1{}).Index)
		w.NoError(joiner.Barrier(w.ctx))
		w.Equal(first+1, joiner.status().Commands)
	})
}

func TestSecondRestoreOfABackupRepeatsNoIndex(t *testing.T) {
	for name, backUp := range map[string]func(w *world) []byte{
		"of a new cluster": func(w *world) []byte { return w.sole().backup() },
		"of a cluster that has just been restored": func(w *world) []byte {
			m := w.restored(w.sole().backup())
			w.token(m)
			return m.backup()
		},
		"from WriteBackup": func(w *world) []byte {
			var b bytes.Buffer
			w.NoError(WriteBackup(w.ctx, &b, NewMap[string, job1](), store.NewMemory()))
			return b.Bytes()
		},
	} {
		t.Run(name, func(t *testing.T) {
			everyShape(t, func(w *world) {
				w.program = jobs1(atVersion(0))
				backup := backUp(w)
				first := w.restored(backup)
				w.token(first)
				held := w.token(first)
				w.sleep(time.Second)
				w.Greater(w.token(w.restored(backup)), held)
			})
		})
	}
}

func TestTokensRiseBetweenRestoresOfDifferentBackups(t *testing.T) {
	everyShape(t, func(w *world) {
		w.program = jobs1(atVersion(0))
		backups, held := [][]byte{w.sole().backup()}, uint64(0)
		for _, from := range []int{0, 1, 2, 0, 3, 1} {
			m := w.restored(backups[from])
			w.Greater(w.token(m), held)
			held, backups = w.token(m), append(backups, m.backup())
			m.crash()
			w.sleep(time.Second)
		}
	})
}

// backupAhead returns the backup of a cluster whose clock is two hours ahead. It begins with from, unless that is nil.
func (w *world) backupAhead(from []byte) (backup []byte) {
	machine := simnode.New(w.ctx, "ahead", simnode.Clock{Skew: 2 * time.Hour})
	w.NoError(machine.Start(w.ctx, func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			defer s.Stop()
			there := *w
			there.ctx, there.scope, there.keys = ctx, s, 100
			if from != nil {
				there.config.Cluster, there.config.Restore = "ahead", bytes.NewReader(from)
			}
			m := there.sole()
			there.token(m)
			backup = m.backup()
			return nil
		})
	}))
	w.NoError(machine.Wait(w.ctx))
	return backup
}

func TestTokensRiseBetweenRestoresOfABackupThatIsAhead(t *testing.T) {
	for _, restoredAhead := range []bool{false, true} {
		everyShape(t, func(w *world) {
			w.noSnapshots()
			w.program = jobs1(atVersion(0))
			var origin []byte
			if restoredAhead {
				origin = w.sole().backup()
			}
			backup := w.backupAhead(origin)
			first := w.restored(backup)
			held := w.token(first)
			agreed := first.components().applier.time.last.Load(w.ctx).stamp
			w.Greater(agreed, stampOf(env.Now(w.ctx).Add(time.Hour)), "the agreed time has not fallen")

			first.config.Restore = nil
			w.deploy(w.program, first)
			w.Equal(held+1, w.token(first), "a replay gives the same indexes")
			for range 100 {
				held = w.token(first)
			}
			w.Greater(w.token(w.restored(backup)), held)
		})
	}
}

func TestFloorOfARestore(t *testing.T) {
	const second, day = uint64(time.Second), uint64(24 * time.Hour)
	now := stampOf(time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC))
	for _, then := range []uint64{0, now - day, now + day} {
		require.Equal(t, now/1000, restorePoint{Index: 500, Time: then}.floorAt(now))
		require.Equal(t, now/1000, restorePoint{Index: (now - 2*day) / 1000, Time: then}.floorAt(now))
	}
	ahead := restorePoint{Index: now/1000 + restoreMargin, Time: now}
	require.Equal(t, ahead.Index+1e6, ahead.floorAt(now+second), "the lead is kept")
	require.Equal(t, ahead.Index+restoreMargin, ahead.floorAt(now-day), "the clocks are far behind")
	require.Equal(t, ahead.floorAt(now-2*second)+1e6, ahead.floorAt(now-second), "the clocks are a little behind")
}

// The cluster may replay its blocks from the backup, and may have members that still run v0.9.0.
func TestClusterThatV090HasRestoredKeepsItsIndexes(t *testing.T) {
	simulate(t, 1, tendermint.Protocol(), func(w *world) {
		w.program = jobs1(atVersion(0))
		old := w.restored(w.sole().backup())
		held := w.token(old)
		m := w.restored(old.backup())
		var from restorePoint
		w.NoError(m.components().identity.change(w.ctx, func(id *identity) {
			from = restorePoint{Index: held + 1<<36, Time: id.Genesis.Restored.Time}
			id.Genesis.Skip, id.Genesis.Restored, id.FirstIndex = 1<<36, &from, from.Index+1
		}))
		a := m.components().applier
		w.NoError(a.exclusive(w.ctx, func(ctx context.Context) error {
			app := m.components().orderer.(*blockOrderer).app
			a.locked.sessions.Clock, a.locked.now = from.Index, from.Time
			w.False(app.raiseIndexOnce(ctx))
			a.locked.now += uint64(time.Second)
			w.True(app.raiseIndexOnce(ctx))
			w.Equal(from.Index+1e6, a.locked.sessions.Clock)
			return nil
		}))
	})
}

// A faulty proposer can order a command before any attestation of the time.
func TestRestoredClusterRunsNoCommandAtTheTimeOfItsBackup(t *testing.T) {
	simulate(t, 1, tendermint.Protocol(), func(w *world) {
		old := w.sole()
		w.add(old.Client, 1)
		backup := old.backup()
		w.sleep(time.Minute)
		m := w.restored(backup)
		w.sleep(5 * time.Second)
		before := m.status().Commands
		command, err := m.codecs.encodeCommand(increment{Name: "n"}, 100)
		w.NoError(err)
		batch := m.components().admission.complete(session.Batch{Sequence: 1, Commands: [][]byte{command}})
		outcome, err := m.components().orderer.(*blockOrderer).submitter.decide(w.ctx, batchItem, batch.Encode())
		w.NoError(err)
		w.Empty(outcome)
		w.Equal(before, m.status().Commands)

		began := stampOf(env.Now(w.ctx))
		w.Equal(2, w.add(m.Client, 1))
		w.Greater(m.status().Commands, began/1000-2e6)
	})
}

// Format 1 has no agreed time, so no command could run in it.
func TestOneFounderCannotHoldARestoredClusterInFormat1(t *testing.T) {
	everyByzantine(t, func(w *world) {
		w.program = jobs1(level{format: plainFormat})
		old := w.sole()
		held := w.token(old)
		backup := old.backup()

		w.config.Cluster, w.program = "restored", jobs1(atVersion(0))
		members := w.founders()
		members[0].program = old.program
		for _, m := range members {
			m.config.Restore = bytes.NewReader(backup)
		}
		members[0].doomed = true // it stands in for a liar, and stops at the activation
		w.startWith(members, members...)
		client := clientOf[job1](members[1])
		w.NoError(w.within(20*time.Second, func(ctx context.Context) error { return second(client.Propose(ctx, job1{})) }))
		w.Greater(send(w, client, job1{}).Index, held+restoreMargin)
	})
}

// The digest is part of the cluster's name in signatures and in the host's store.
func TestGenesisOfAnEarlierRestoreKeepsItsDigest(t *testing.T) {
	g := genesis{Founders: []Member{{ID: "a"}}, SeedChunks: 1, Skip: 1000}
	require.Equal(t, chain.HashOf(fmt.Appendf(nil, `["a"] %064d 1 1000`, 0)), g.digest())
	g.Skip, g.Restored = 1<<36, &restorePoint{Index: 7, Time: 8}
	require.Equal(t, chain.HashOf(fmt.Appendf(nil, `["a"] %064d 1 68719476736 7 8`, 0)), g.digest())
}
