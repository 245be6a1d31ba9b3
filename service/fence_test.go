package service

import (
	"testing"
	"time"
)

// tryRestore stops a member, and restores a backup in a new directory with its key and address.
func (m *testMember) tryRestore(backup []byte) *testMember {
	m.stop()
	trial := *m
	trial.wipe()
	m.world.NoError(trial.restore("trial", backup))
	return &trial
}

func (w *world) expectFenced(want bool, members ...*testMember) {
	w.sleep(5 * time.Second)
	for _, m := range members {
		w.Equal(want, m.status().Fenced, "%s: %s", m.id, m.status().State)
	}
}

func TestTrialRestoreFencesOnlyUntilItsMembersReturn(t *testing.T) {
	everyShape(t, func(w *world) {
		members := w.cluster()
		w.add(members[0].Client, 1)
		backup := members[0].backup()
		away, direct, indirect := members[2:], members[0], members[1]
		var trials []*testMember
		for _, m := range away {
			w.NoError(w.net.Clog(w.ctx, m.id, indirect.id))
			trials = append(trials, m.tryRestore(backup))
		}
		w.expectFenced(true, direct)
		if !w.byzantine() { // one report is enough
			w.expectFenced(true, indirect)
		}
		for _, trial := range trials {
			trial.stop()
			w.NoError(w.net.Unclog(w.ctx, trial.id, indirect.id))
		}
		direct.crash()
		w.NoError(direct.start())
		w.expectFenced(true, direct)
		for _, m := range away {
			w.NoError(m.start())
		}
		w.expectFenced(false, members...)
		for i, m := range members {
			w.Equal(i+2, w.add(m.Client, 1))
		}
	})
}

// The first member is fenced because of the second, and the others because of the first.
func TestMembersThatAreFencedBecauseOfEachOtherResume(t *testing.T) {
	everyShape(t, func(w *world) {
		members := w.cluster()
		w.add(members[0].Client, 1)
		for _, m := range members {
			m.stop()
		}
		for i, m := range members {
			w.NoError(m.start())
			heir := members[max(1-i, 0)].id
			w.NoError(m.group.changeIdentity(w.ctx, func(id *identity) {
				id.Fenced = true
				id.Heir = heir
			}))
			m.stop()
		}
		for _, m := range members {
			w.NoError(m.start())
		}
		w.expectFenced(false, members...)
	})
}

func TestFenceOutlastsATrialRestore(t *testing.T) {
	everyShape(t, func(w *world) {
		members := w.cluster()
		backup := members[0].backup()
		var trials []*testMember
		for _, m := range members[2:] {
			trials = append(trials, m.tryRestore(backup))
		}
		w.expectFenced(true, members[:2]...)
		for _, m := range members[:2] {
			w.NoError(m.Fence(w.ctx))
		}
		for i, m := range members[2:] {
			trials[i].stop()
			w.NoError(m.start())
		}
		w.expectFenced(true, members...)
	})
}

func TestEmptyDirectoryDoesNotEndAFence(t *testing.T) {
	everyProtocol(t, func(w *world) {
		members := w.cluster()
		w.add(members[0].Client, 1)
		lost, survivors := members[:2], members[2:]
		backup := survivors[0].backup()
		for _, m := range lost {
			m.crash()
		}
		var restored []*testMember
		for _, m := range survivors {
			w.NoError(m.Fence(w.ctx))
			restored = append(restored, m.tryRestore(backup))
		}
		for _, m := range lost {
			w.NoError(m.start())
		}
		w.expectFenced(true, lost...)
		for i, m := range survivors {
			restored[i].stop()
			m.wipe()
			m.doomed = true
			w.NoError(m.start())
		}
		w.expectFenced(true, lost...)
	})
}
