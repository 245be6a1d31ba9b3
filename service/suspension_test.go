package service

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/synodkit/synod/consensus/raft"
)

// runCopy stops a member, and restores a backup with its key and address on another disk.
func (w *world) runCopy(m *testMember, backup []byte) *testMember {
	m.crash()
	copied := w.newMember()
	copied.key, copied.id = m.key, m.id
	w.NoError(copied.restore("copy", backup))
	return copied
}

func TestTrialRestoreLeavesAQuorumServing(t *testing.T) {
	everyProtocol(t, func(w *world) {
		members := w.cluster()
		tried, others := members[0], members[1:]
		w.add(tried.Client, 1)
		trial := w.runCopy(tried, tried.backup())
		w.sleep(5 * time.Second)
		w.Equal(2, w.add(w.admin(members...), 1), "a client that asks the copy first")
		for _, m := range others {
			w.False(m.status().Fenced)
			w.Contains(fmt.Sprint(m.status().Warnings), "runs a restored backup")
		}
		trial.crash()
		w.NoError(tried.start())
		w.sleep(5 * time.Second)
		w.Equal(3, w.add(tried.Client, 1))
		w.Empty(others[0].status().Warnings)
	})
}

// Members that restart or lose their quorum cannot tell a trial from a recovery.
func TestCopySuspendsMembersUntilTheOriginalReturns(t *testing.T) {
	everyProtocol(t, func(w *world) {
		members := w.cluster()
		others, tried := members[:2], members[2:]
		w.add(others[0].Client, 1)
		backup := others[0].backup()
		var trials []*testMember
		for _, m := range tried {
			trials = append(trials, w.runCopy(m, backup))
		}
		refuseAfterARestart := func() {
			others[0].crash()
			w.NoError(others[0].start())
			w.sleep(8 * time.Second)
			for _, m := range others {
				w.True(m.status().Fenced)
				w.ErrorIs(second(m.Propose(w.ctx, increment{Name: "n"})), ErrFenced)
			}
		}
		refuseAfterARestart()
		w.ErrorIs(second(w.admin(members...).Propose(w.ctx, increment{Name: "n"})), ErrFenced)
		for _, trial := range trials {
			trial.crash()
		}
		refuseAfterARestart()
		for _, m := range tried {
			w.NoError(m.start())
		}
		w.sleep(8 * time.Second)
		for i, m := range members {
			w.Equal(2+i, w.add(m.Client, 1))
		}
	})
}

func TestBackupOfAFencedMemberFencesForGood(t *testing.T) {
	everyProtocol(t, func(w *world) {
		members := w.cluster()
		others, survivors := members[:2], members[2:] // under a log, the others keep their quorum
		w.add(survivors[0].Client, 1)
		w.sleep(3 * time.Second)
		w.NoError(w.net.Part(w.ctx, others[0].id, others[1].id))
		for _, m := range survivors {
			w.NoError(m.Fence(w.ctx))
			w.runCopy(m, m.backup())
		}
		w.False(others[0].status().Fenced)
		w.NoError(w.net.Heal(w.ctx))
		w.sleep(8 * time.Second)
		for _, m := range others {
			w.ErrorContains(m.Barrier(w.ctx), "for good")
		}
	})
}

func TestOverlappingTrialsDoNotKeepEachOtherSuspended(t *testing.T) {
	simulate(t, 1, raft.Protocol(), func(w *world) {
		members := w.cluster()
		backup := members[0].backup()
		members[1].crash()
		for i := range 2 {
			trial := w.runCopy(members[i], backup)
			w.NoError(members[1-i].start())
			w.sleep(5 * time.Second)
			w.True(members[1-i].status().Fenced)
			trial.crash()
		}
		w.NoError(members[1].start())
		w.sleep(8 * time.Second)
		w.Equal(1, w.add(members[0].Client, 1))
	})
}

func TestClientThatReachesOnlyACopyIsFenced(t *testing.T) {
	everyProtocol(t, func(w *world) {
		members := w.cluster()
		client := w.admin(members...)
		w.add(client, 1)
		backup := members[0].backup()
		for _, m := range members[1:] {
			m.crash()
		}
		w.runCopy(members[0], backup)
		err := w.within(time.Minute, func(ctx context.Context) error { return second(client.Propose(ctx, increment{Name: "n"})) })
		w.ErrorIs(err, ErrFenced)
		w.NotErrorIs(err, context.DeadlineExceeded)
	})
}

// Releases up to v0.4.0 have not recorded whether the backup was of a fenced member.
func TestRecoveryByAnEarlierReleaseStillFences(t *testing.T) {
	simulate(t, 1, raft.Protocol(), func(w *world) {
		members := w.cluster()
		others, survivor := members[:2], members[2]
		w.add(survivor.Client, 1)
		w.sleep(3 * time.Second)
		w.NoError(w.net.Part(w.ctx, others[0].id, others[1].id))
		w.NoError(survivor.Fence(w.ctx))
		recovered := w.runCopy(survivor, survivor.backup())
		w.NoError(recovered.group.(*group).identity.change(w.ctx, func(id *identity) {
			*id = identity{Version: id.Version, Cluster: id.Cluster, Protocol: id.Protocol, Self: id.Self, Genesis: id.Genesis, Replaces: id.Replaces}
		}))
		w.NoError(w.net.Heal(w.ctx))
		w.sleep(8 * time.Second)
		for _, m := range others {
			w.ErrorContains(m.Barrier(w.ctx), "for good")
		}
	})
}

func TestVoterWhoseKeyRunsACopyCanBeReplaced(t *testing.T) {
	everyProtocol(t, func(w *world) {
		members := w.cluster()
		tried, others := members[0], members[1:]
		w.add(tried.Client, 1)
		w.sleep(time.Second)
		w.runCopy(tried, tried.backup())
		successor := w.joiner(others...) // it has never reached the original
		w.NoError(w.admin(others...).ChangeMembers(w.ctx, MemberChange{Add: addressesOf(successor), Remove: []ID{tried.id}}))
		w.Equal(2, w.add(successor.Client, 1))
	})
}

func TestSuspensionEndsOnlyBesideAQuorum(t *testing.T) {
	simulate(t, 1, raft.Protocol(), func(w *world) {
		members := []*testMember{w.newMember(), w.newMember(), w.newMember(), w.newMember(), w.newMember()}
		for _, m := range members {
			m.config.Peers = addressesOf(members...)
			w.NoError(m.start())
		}
		tried, others := members[0], members[1:]
		w.add(tried.Client, 1)
		w.sleep(time.Second)
		w.runCopy(tried, tried.backup())
		for i, m := range others[:2] {
			m.stop()
			w.NoError(m.start())
			w.sleep(10 * time.Second)
			w.Equal(2+i, w.add(m.Client, 1), "after a rolling restart")
		}

		for _, m := range others {
			m.crash()
		}
		for _, m := range others {
			w.NoError(m.start())
		}
		w.sleep(15 * time.Second)
		for _, m := range others {
			w.True(m.status().Fenced, "this may be a recovery")
		}
	})
}
