package transport

import (
	"context"
	"testing"
	"time"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/p2p/account"
	"github.com/synodkit/synod/stm"
)

// withLight returns a set in which the members from heavy on have the least weight.
func withLight(heavy, all int) *consensus.Set {
	var members []consensus.Member
	for i := range all {
		members = append(members, consensus.Member{ID: idOf(i), Weight: 1000})
		if i >= heavy {
			members[i].Weight = 1
		}
	}
	s, err := consensus.NewSet(members...)
	must(err)
	return s
}

func (w *world) setMembers(s *consensus.Set) {
	w.do(func(tx *stm.Tx) {
		for _, f := range w.nodes {
			f.members.Set(tx, s)
		}
	})
	w.sleep(time.Second)
}

func TestLightMembersDoNotHoldUpPayloads(t *testing.T) {
	simulate(t, besideGuests(11, silent), func(w *world) {
		w.setMembers(withLight(3, 11))
		for i := range byte(3) {
			payload := noise(i, 4*partBytesMin)
			w.claimPayload(payload)
			w.within(12*latency, w.nodes[:3], w.propose(0, payload))
		}
	})
}

func TestALightMemberIsEssentialButNotTrusted(t *testing.T) {
	simulate(t, plan{nodes: 3}, func(w *world) {
		c := w.nodes[0].router.conn(peerOf(2), nil)
		w.check(c.IsTrusted(w.ctx), "a member of equal weight is not trusted")
		w.setMembers(withLight(2, 3))
		w.check(c.IsEssential(w.ctx) && !c.IsTrusted(w.ctx), "essential: %v, trusted: %v", c.IsEssential(w.ctx), c.IsTrusted(w.ctx))
		w.check(w.nodes[0].router.conn(peerOf(1), nil).IsTrusted(w.ctx), "a heavy member is not trusted")
	})
}

func TestOnlyTrustedPeersSendVotesUnmetered(t *testing.T) {
	const rate = 100 << 10
	record := inline{data: noise(1, 8<<10)}.encode()
	for name, c := range map[string]struct {
		members *consensus.Set
		metered bool
	}{
		"public": {withLight(1, 1), true},
		"light":  {withLight(1, 2), true},
		"heavy":  {withLight(2, 2), false},
	} {
		t.Run(name, func(t *testing.T) {
			tamper := func(i int, f *fake) {
				f.members = stm.NewVar(c.members)
				f.config.Members = f.members.Get
				if i == 0 {
					f.router.config.Accounts = account.New(account.Config{BytesPerSecond: rate})
					return
				}
				f.sides[votesKind].serve = func(ctx context.Context, l *link) error {
					for range 1000 {
						if err := l.write(record); err != nil {
							return err
						}
					}
					return silent(ctx, l)
				}
			}
			simulate(t, plan{nodes: 2, tune: gossipOnly, tamper: tamper}, func(w *world) {
				w.sleep(3 * time.Second)
				sent := w.net.BytesSent(peerOf(1))
				w.check((sent < 20*rate) == c.metered, "%d bytes in 5 s", sent)
				w.blamed()
			})
		})
	}
}

// Node 2 is the only essential path between nodes 0 and 1, until it stops following.
func TestALaggingPeerIsNoRelay(t *testing.T) {
	stuck := func(i int, f *fake) { f.stalled = stm.NewVar(i == 2) }
	simulate(t, plan{nodes: 7, members: 3, linked: fan, tune: gossipOnly, tamper: stuck}, func(w *world) {
		w.check(len(w.relaysInFan()) == relaysMin, "the relays are %v", w.relaysInFan())
		w.do(func(tx *stm.Tx) {
			for i, f := range w.nodes {
				if i != 2 {
					f.decisions.Set(tx, 1)
				}
			}
		})
		w.sleep(10 * time.Second)
		w.check(len(w.relaysInFan()) == 5, "the relays are still %v", w.relaysInFan())
		w.nodes[2].stalled.Store(w.ctx, false)
		w.sleep(10 * time.Second)
		relays := w.relaysInFan()
		w.check(len(relays) == relaysMin && relays[0] == 2, "the relays have not returned: %v", relays)
	})
}
