package service

import (
	"testing"
	"time"

	"github.com/synodkit/synod/internal/long"
)

// returnAfterDeletion deletes a member's replica, and starts the member with Join.
func (m *testMember) returnAfterDeletion() {
	w := m.world
	node := m.Node()
	w.NoError(m.group.(*group).life.close(w.ctx))
	w.NoError(node.DeleteGroup(w.ctx, m.config.Group))
	m.stop()
	m.config.Join = true
	w.NoError(m.start())
}

func TestLaggingMemberDoesNotStopOneThatReturns(t *testing.T) {
	long.SkipUnlessWide(t)
	for name, learner := range map[string]bool{"voter": false, "learner": true} {
		t.Run(name, func(t *testing.T) {
			everyLog(t, func(w *world) {
				members := w.cluster()
				admin, lagging, m := w.admin(members[0]), members[2], w.joiner(members...)
				change := MemberChange{Add: addressesOf(m)}
				if learner {
					change = MemberChange{AddLearners: addressesOf(m)}
				}
				w.NoError(admin.ChangeMembers(w.ctx, change))
				w.add(members[0].Client, 1)
				w.sleep(3 * time.Second)

				lagging.stop()
				w.NoError(admin.ChangeMembers(w.ctx, MemberChange{Remove: []ID{m.id}}))
				members[0].stop()
				members[1].stop()
				w.NoError(lagging.start()) // it still lists m, and nobody can tell it otherwise
				m.returnAfterDeletion()
				w.sleep(10 * time.Second)
				w.Contains(m.status().State, "waiting to join")

				w.NoError(members[0].start())
				w.NoError(members[1].start())
				w.NoError(admin.ChangeMembers(w.ctx, change))
				w.Equal(2, w.add(m.Client, 1))
			})
		})
	}
}

func TestLaggingMemberDoesNotStopOneWithAnEmptyStore(t *testing.T) {
	for name, learner := range map[string]bool{"voter": false, "learner": true} {
		t.Run(name, func(t *testing.T) {
			everyLog(t, func(w *world) {
				members := w.cluster()
				admin, lagging, m := w.admin(members[0]), members[2], w.joiner(members...)
				change := MemberChange{Add: addressesOf(m)}
				if learner {
					change = MemberChange{AddLearners: addressesOf(m)}
				}
				w.NoError(admin.ChangeMembers(w.ctx, change))
				w.add(members[0].Client, 1)
				w.sleep(time.Second)

				lagging.stop()
				w.NoError(admin.ChangeMembers(w.ctx, MemberChange{Remove: []ID{m.id}}))
				members[0].stop()
				members[1].stop()
				m.stop()
				m.wipe()
				w.NoError(lagging.start()) // it still lists m
				w.NoError(m.start())
				w.sleep(5 * time.Second)

				w.NoError(members[0].start())
				w.NoError(members[1].start())
				w.NoError(admin.ChangeMembers(w.ctx, change))
				w.Equal(2, w.add(m.Client, 1))
			})
		})
	}
}

func TestDeletedMemberWaitsForItsRemoval(t *testing.T) {
	everyProtocol(t, func(w *world) {
		members := w.cluster()
		others := members[:len(members)-1]
		admin, m := w.admin(others...), members[len(others)]
		w.add(members[0].Client, 1)
		m.returnAfterDeletion()
		w.sleep(10 * time.Second)
		w.Contains(m.status().State, "must be removed from the cluster before it is added again")

		w.NoError(admin.ChangeMembers(w.ctx, MemberChange{Remove: []ID{m.id}}))
		w.NoError(admin.ChangeMembers(w.ctx, MemberChange{Add: addressesOf(m)}))
		w.Equal(2, w.add(m.Client, 1))
	})
}
