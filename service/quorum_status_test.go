package service

import (
	"context"
	"encoding/json"
	"errors"
	"testing"
	"time"

	"github.com/synodkit/synod/service/internal/wire"
)

// answerAlways makes a member give one response to all requests of a kind.
func (m *testMember) answerAlways(op wire.Op, response wire.Response) {
	g := groupsOf(m.Node()).Load(m.world.ctx)[0]
	serve := g.serve
	g.serve = func(ctx context.Context, peer ID, request wire.Request) wire.Response {
		if request.Op == op {
			return response
		}
		return serve(ctx, peer, request)
	}
}

func TestQuorumClientTakesNoMembersWordForTheStatus(t *testing.T) {
	everyByzantine(t, func(w *world) {
		members := w.cluster()
		w.add(members[0].Client, 1)
		w.sleep(time.Second)
		liar, want := members[0], members[1].status()
		lies := []wire.Response{failure(ErrDenied), {Body: []byte("{")}}
		for _, forge := range []func(*Status){
			func(s *Status) { s.Members[1].ID = "accomplice" },
			func(s *Status) { s.Members[1].Learner = true },
			func(s *Status) { s.Version++ },
		} {
			forged := liar.status()
			forge(&forged)
			body, err := json.Marshal(forged)
			w.NoError(err)
			lies = append(lies, wire.Response{Body: body})
		}
		for _, m := range members[1:] { // so that the liar answers first
			w.NoError(w.net.Throttle(w.ctx, m.id, 100_000))
		}
		client, _ := w.quorumClient(ReadAccess, members)
		for _, lie := range lies {
			liar.answerAlways(wire.Status, lie)
			got, err := client.FetchStatus(w.ctx)
			w.NoError(err)
			w.Equal(want.Version, got.Version)
			w.Len(got.Members, len(want.Members))
			w.Equal(want.Members[1].Member, got.Members[1].Member)
		}
	})
}

func TestStatusOfAQuorumClientNeedsNoQuorum(t *testing.T) {
	everyByzantine(t, func(w *world) {
		members := w.cluster()
		stranger, _ := w.quorumClient(NoAccess, members)
		w.ErrorIs(second(stranger.FetchStatus(w.ctx)), ErrDenied)

		client, _ := w.quorumClient(ReadAccess, members)
		fetch := func(ctx context.Context) error { return second(client.FetchStatus(ctx)) }
		faulty, _ := replyQuorum(len(members))
		for _, m := range members[faulty+1:] {
			m.crash()
		}
		w.NoError(w.within(5*time.Second, fetch))
		members[faulty].crash()
		refuses(w.Assertions, w.within(5*time.Second, fetch), ErrUnavailable, "list only that one")
	})
}

// examples/admin does not know the protocol, and so always sets Quorum.
func TestQuorumClientAdministersALogWithABareMajority(t *testing.T) {
	everyLog(t, func(w *world) {
		all := append(w.founders(), w.newMember(), w.newMember())
		w.startWith(all, all...)
		w.awaitFounding(all...)
		all[0].crash()
		all[1].crash()
		admin, _ := w.quorumClient(AdminAccess, all)
		w.NoError(w.within(time.Minute, func(ctx context.Context) error {
			return errors.Join(
				admin.TransferLeadership(ctx, all[2].id),
				admin.ChangeMembers(ctx, MemberChange{Remove: []ID{all[0].id, all[2].id}, Add: addressesOf(w.joiner(all[2:]...))}),
				second(admin.FetchStatus(ctx)))
		}))
	})
}

// With three members none may lie, and the quickest answer must not displace the caller's choice.
func TestSmallQuorumClientAsksForTheStatusInOrder(t *testing.T) {
	everyLog(t, func(w *world) {
		members := w.cluster()
		admin, _ := w.quorumClient(AdminAccess, members)
		w.NoError(admin.ChangeMembers(w.ctx, MemberChange{Remove: []ID{members[2].id}}))
		w.NoError(admin.ChangeMembers(w.ctx, MemberChange{Add: addressesOf(w.joiner(members[:2]...))}))
		for _, m := range members[:2] { // so that the removed member, which has missed the addition, would answer first
			w.NoError(w.net.Throttle(w.ctx, m.id, 100_000))
		}
		status, err := admin.FetchStatus(w.ctx)
		w.NoError(err)
		w.Equal(members[0].id, status.Self)
		w.Len(status.Members, 3)
	})
}
