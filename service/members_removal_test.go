package service

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service/internal/wire"
	"github.com/synodkit/synod/stm"
)

// laggard returns a joiner that answers, and never catches up.
func (w *world) laggard(members []*testMember) *testMember {
	m := w.newMember()
	m.config.Peers, m.config.Join = addressesOf(members...), true
	m.onApply = func(ctx context.Context) { _ = stm.Await(ctx, func(*stm.Tx) bool { return false }) }
	w.NoError(m.start())
	return m
}

// beginChange runs a change of members beside the script.
func (w *world) beginChange(c *Client[increment, counted], change MemberChange) *registry.Task[error] {
	return registry.Fork(w.scope, "change", func(ctx context.Context) (error, error) { return c.ChangeMembers(ctx, change), nil })
}

func (w *world) expectRemovalToWin(members []*testMember, remover *Client[increment, counted], id ID, addition *registry.Task[error]) {
	w.NoError(w.within(5*time.Second, func(ctx context.Context) error { return remover.ChangeMembers(ctx, MemberChange{Remove: []ID{id}}) }))
	err := w.within(20*time.Second, func(ctx context.Context) error { return errors.Join(addition.Wait(ctx)) })
	w.ErrorIs(err, ErrInvalid)
	w.NoError(members[0].Barrier(w.ctx))
	w.Len(members[0].status().Members, len(members))
}

func TestRemovalEndsTheWaitForANewVoter(t *testing.T) {
	for _, c := range []struct {
		name              string
		after             time.Duration
		promote, reversed bool
	}{
		{name: "first attempt", after: 5 * time.Second},
		{name: "second attempt, through other members", after: 35 * time.Second, reversed: true},
		{name: "promotion", after: 5 * time.Second, promote: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			everyShape(t, func(w *world) {
				w.noSnapshots()
				members := w.cluster()
				adder, slow := w.admin(members...), w.laggard(members)
				w.add(adder, 1)
				change := MemberChange{Add: addressesOf(slow)}
				if c.promote {
					w.NoError(adder.ChangeMembers(w.ctx, MemberChange{AddLearners: addressesOf(slow)}))
					change = MemberChange{Promote: []ID{slow.id}}
				}
				addition := w.beginChange(adder, change)
				w.sleep(c.after)
				if c.reversed {
					slices.Reverse(members)
				}
				w.expectRemovalToWin(members, w.admin(members...), slow.id, addition)
			})
		})
	}
}

// A single voter decides alone, so nothing but the removal can end its wait.
func TestOnlyAValidRemovalEndsTheWait(t *testing.T) {
	everyShape(t, func(w *world) {
		w.noSnapshots() // one would take the laggard past the command
		members := []*testMember{w.sole()}
		w.add(members[0].Client, 1)
		slow, remover := w.laggard(members), w.admin(members...)
		addition := w.beginChange(members[0].Client, MemberChange{Add: addressesOf(slow)})
		w.sleep(2 * time.Second)
		w.Error(w.within(2*time.Second, func(ctx context.Context) error {
			return remover.ChangeMembers(ctx, MemberChange{Remove: []ID{slow.id, "nobody"}})
		}))
		w.False(stm.Peek(w.ctx, func(tx *stm.Tx) bool { _, _, done := addition.Poll(tx); return done }))
		w.expectRemovalToWin(members, remover, slow.id, addition)
	})
}

// The answer to an addition is lost, and the member is removed before the client tries again.
func TestRepeatedAdditionBringsNoRemovedMemberBack(t *testing.T) {
	everyShape(t, func(w *world) {
		members := w.cluster()
		adder, adderID := w.client(AdminAccess, ClientConfig{Peers: addressesOf(members...)})
		for _, m := range members {
			g := groupsOf(m.Node()).Load(w.ctx)[0]
			serve := g.serve
			g.serve = func(ctx context.Context, peer ID, request wire.Request) wire.Response {
				response := serve(ctx, peer, request)
				if peer != adderID || request.Op != wire.Change || response.Error != "" {
					return response
				}
				_ = env.Sleep(ctx, 10*time.Second)
				return failure(marked(unavailable("the answer is lost"), ErrUncertain))
			}
		}
		joiner, remover := w.joiner(members...), w.admin(members...)
		change := MemberChange{AddLearners: addressesOf(joiner)}
		addition := w.beginChange(adder, change)
		w.sleep(5 * time.Second)
		w.expectRemovalToWin(members, remover, joiner.id, addition)

		w.add(remover, 1) // a member may return only once the format is active
		w.NoError(remover.ChangeMembers(w.ctx, change), "a new call may add it again")
	})
}
