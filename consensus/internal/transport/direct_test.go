package transport

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/stm"
)

func logOnly(c *Config)   { c.Gossip = nil }
func byzantine(c *Config) { c.Byzantine = true }

func TestDirectMessagesTakeTheShortestPath(t *testing.T) {
	ring := func(i, j int) bool { return j == i+1 || j-i == 5 }
	for _, tune := range []func(*Config){nil, byzantine} {
		simulate(t, plan{nodes: 6, linked: ring, tune: tune}, func(w *world) {
			for _, text := range []string{"first", "no credit needed", strings.Repeat("x", 2*chunkBytes-1)} {
				w.tell(w.nodes[0], 1, text)
				w.within(latency, w.nodes[1:2], hasMessage(0, text))
				w.tell(w.nodes[0], 2, text)
				w.within(2*latency, w.nodes[2:3], hasMessage(0, text))
			}
			must(w.net.Part(w.ctx, peerOf(1)))
			w.sleep(time.Second)
			w.tell(w.nodes[0], 2, "detour")
			w.within(4*latency, w.nodes[2:3], hasMessage(0, "detour"))
			must(w.net.Heal(w.ctx))
			w.sleep(2 * retryMax)
			w.tell(w.nodes[0], 2, "healed")
			w.within(2*latency, w.nodes[2:3], hasMessage(0, "healed"))
			w.blamed()
		})
	}
}

func TestMessagesForAnUnreachableMemberExpire(t *testing.T) {
	simulate(t, plan{nodes: 3}, func(w *world) {
		waiting := func() (ok bool) {
			w.do(func(tx *stm.Tx) { _, ok = w.nodes[0].outgoing.Get(tx).Get(idOf(1)) })
			return ok
		}
		must(w.net.Part(w.ctx, peerOf(1)))
		w.sleep(time.Second)
		w.tell(w.nodes[0], 1, "short outage")
		must(w.net.Heal(w.ctx))
		w.within(discardEvery, w.nodes[1:2], hasMessage(0, "short outage"))

		w.sleep(2 * discardEvery)
		must(w.net.Part(w.ctx, peerOf(1)))
		w.sleep(time.Second)
		w.tell(w.nodes[0], 1, "long outage")
		w.sleep(discardEvery / 2)
		w.check(waiting(), "the message was dropped early")
		w.sleep(discardEvery)
		w.check(!waiting(), "the message still waits")
	})
}

func TestRoutesAvoidARelayThatHangs(t *testing.T) {
	ring := func(i, j int) bool { return j == i+1 || j-i == 6 }
	for _, tune := range []func(*Config){nil, byzantine} {
		simulate(t, plan{nodes: 7, linked: ring, tune: tune}, func(w *world) {
			w.sleep(time.Minute)
			w.tell(w.nodes[0], 3, "idle")
			w.within(3*latency, w.nodes[3:4], hasMessage(0, "idle"))
			must(w.net.Clog(w.ctx, peerOf(2), peerOf(1)))
			must(w.net.Clog(w.ctx, peerOf(2), peerOf(3)))
			w.sleep((missedMax + 2) * probeEvery)
			w.tell(w.nodes[0], 3, "detour")
			w.within(4*latency, w.nodes[3:4], hasMessage(0, "detour"))
			w.tell(w.nodes[0], 2, "no other path")
			w.within(2*latency, w.nodes[2:3], hasMessage(0, "no other path"))
			must(w.net.Unclog(w.ctx, peerOf(2), peerOf(1)))
			must(w.net.Unclog(w.ctx, peerOf(2), peerOf(3)))
			w.sleep(probeEvery)
			w.tell(w.nodes[0], 3, "resumed")
			w.within(3*latency, w.nodes[3:4], hasMessage(0, "resumed"))
			w.blamed()
		})
	}
}

func TestAnIdleFullMeshSendsNothing(t *testing.T) {
	simulate(t, plan{nodes: 4, tune: logOnly}, func(w *world) {
		before := w.net.TotalBytesSent()
		w.sleep(time.Minute)
		w.check(w.net.TotalBytesSent() == before, "%d bytes in a minute", w.net.TotalBytesSent()-before)
	})
}

func TestAuthenticationFollowsTheMembership(t *testing.T) {
	simulate(t, plan{nodes: 2, members: 1, tune: logOnly}, func(w *world) {
		first, second := w.nodes[0], w.nodes[1]
		excluded := func(text string) {
			w.tell(second, 0, text)
			w.tell(first, 1, text)
			w.sleep(time.Minute)
			w.do(func(tx *stm.Tx) {
				w.check(!hasMessage(1, text)(tx, first) && !hasMessage(0, text)(tx, second), "%q got through", text)
			})
			stream, err := second.network.Open(w.ctx, peerOf(0), snapshotKind.protocol().ID())
			must(err)
			l := newLink(w.ctx, snapshotKind, table.Initiator, p2p.Conn{Peer: peerOf(0), Stream: stream})
			defer l.abort()
			must(second.greet(w.ctx, l))
			_, err = l.Recv()
			must(err)
			answer, err := exchange(l, envelope{from: idOf(1), to: idOf(0), message: []byte{1}})
			w.check(answer == nil && err == nil, "a stranger got %d bytes of a snapshot, error %v", len(answer), err)
		}
		excluded("not yet")
		w.sleep(time.Second)
		w.do(func(tx *stm.Tx) { first.members.Set(tx, membersOf(0, 1)) })
		w.tell(second, 0, "added")
		w.within(2*latency, w.nodes[:1], hasMessage(1, "added"))
		w.do(func(tx *stm.Tx) { first.members.Set(tx, membersOf(0)) })
		excluded("removed")
		w.blamed()
	})
}

func TestALaggingMemberHearsOneThatItDoesNotKnow(t *testing.T) {
	simulate(t, plan{nodes: 3}, func(w *world) {
		w.do(func(tx *stm.Tx) { w.nodes[0].members.Set(tx, membersOf(0, 1)) })
		w.sleep(time.Second)
		w.tell(w.nodes[2], 0, "append")
		w.within(2*latency, w.nodes[:1], hasMessage(2, "append"))
		w.tell(w.nodes[0], 2, "ack")
		w.within(2*latency, w.nodes[2:], hasMessage(0, "ack"))
	})
}

func TestAStalledReplicaStillForwards(t *testing.T) {
	simulate(t, plan{nodes: 3, linked: line}, func(w *world) {
		w.do(func(tx *stm.Tx) { w.nodes[1].stalled.Set(tx, true) })
		w.tell(w.nodes[0], 1, slices.Repeat([]string{"lost"}, 1000)...)
		w.tell(w.nodes[0], 2, "through")
		w.within(deliverLimit+2*latency, w.nodes[2:], hasMessage(0, "through"))
	})
}

func TestSnapshotsCrossHopsBesideMessages(t *testing.T) {
	simulate(t, plan{nodes: 3, linked: line, uplink: slowUplink, tune: logOnly}, func(w *world) {
		ask := func(ctx context.Context) ([]byte, error) { return w.nodes[0].AskSnapshot(ctx, idOf(2), []byte{1}) }
		var cut error
		w.scope.Go("ask", func(ctx context.Context) error { _, cut = ask(ctx); return nil })
		w.sleep(200 * time.Millisecond)
		w.tell(w.nodes[2], 0, "heartbeat")
		w.within(3*latency, w.nodes[:1], hasMessage(2, "heartbeat"))
		must(w.net.Cut(w.ctx, peerOf(1), peerOf(2)))
		w.sleep(time.Second)
		w.check(errors.Is(cut, ErrUnreachable), "an interrupted request returned %v", cut)
		answer, err := ask(w.ctx)
		w.check(bytes.Equal(answer, noise(2, 1<<20)), "%d bytes, error %v", len(answer), err)
		answer, err = w.nodes[0].AskSnapshot(w.ctx, idOf(2), nil)
		w.check(len(answer) == 0 && err == nil, "an empty answer came as %d bytes, error %v", len(answer), err)
	})
}

func TestASentryServesSnapshotsInAValidatorsPlace(t *testing.T) {
	simulate(t, plan{nodes: 3, members: 1, linked: line}, func(w *world) {
		answer, err := w.nodes[2].AskSnapshot(w.ctx, idOf(0), []byte{1})
		w.check(bytes.Equal(answer, noise(1, 1<<20)), "%d bytes, error %v", len(answer), err)
	})
}

func TestOnlyAdmittedPeersHaveSessions(t *testing.T) {
	var open *stm.Var[bool]
	private := func(i int, f *fake) {
		if i == 0 {
			open = stm.NewVar(false)
			f.welcome = func(tx *stm.Tx, _ p2p.PeerID) bool { return open.Get(tx) }
		}
	}
	simulate(t, plan{nodes: 2, tamper: private}, func(w *world) {
		for round := range 2 {
			w.propose(0, []byte{byte(round)})
			w.propose(1, []byte{byte(round)})
			w.sleep(time.Minute)
			w.within(0, w.nodes, hasFacts(2*round+1))
			w.do(func(tx *stm.Tx) { open.Set(tx, true) })
			w.within(200*time.Millisecond, w.nodes, hasFacts(2*round+2))
			w.do(func(tx *stm.Tx) { open.Set(tx, false) })
			w.sleep(time.Millisecond)
		}
		w.blamed()
	})
}

func TestGroupsShareANetwork(t *testing.T) {
	simulate(t, plan{nodes: 3}, func(w *world) {
		var others []*fake
		for i, f := range w.nodes[:2] {
			others = append(others, newFake(i, membersOf(0, 1), func(c *Config) { c.Group[0] = 1 }))
			w.serve(f.router, others[i])
		}
		w.tell(others[0], 1, "second group")
		w.tell(w.nodes[0], 1, "first group")
		w.sleep(time.Second)
		w.within(0, others[1:], hasMessage(0, "second group"))
		w.within(0, w.nodes[1:2], hasMessage(0, "first group"))
		w.check(errors.Is(errors.Join(w.nodes[0].reports...), ErrGroup), "reports: %v", w.nodes[0].reports)
		err := w.nodes[0].router.Serve(w.ctx, others[0].Transport, nil)
		w.check(strings.Contains(err.Error(), "already has a replica"), "a second replica of a group: %v", err)
		w.blamed()
	})
}

func TestSmallSnapshotRequestsHaveARateLimit(t *testing.T) {
	simulate(t, plan{nodes: 2, members: 1, latency: time.Millisecond}, func(w *world) {
		for i := range 2 * smallAnswerBurst {
			began := env.Now(w.ctx)
			_, err := w.nodes[1].AskSnapshot(w.ctx, idOf(0), nil)
			must(err)
			took := env.Since(w.ctx, began)
			w.check(i >= smallAnswerBurst || took < smallAnswerEvery/2, "request %d of a burst took %v", i, took)
			w.check(i < smallAnswerBurst*3/2 || took > smallAnswerEvery/2, "request %d took only %v", i, took)
		}
	})
}

func TestPublicPeersStandInOnlyIfEssentialOnesHaveNothing(t *testing.T) {
	star := func(i, j int) bool { return i == 2 && j > 2 || i < 2 && j == i+1 } // 2 dials 1, and 3 and 4 dial 2
	simulate(t, plan{nodes: 5, members: 1, linked: star}, func(w *world) {
		fromSentry := func() bool {
			_, _ = w.nodes[2].AskSnapshot(w.ctx, idOf(0), nil) // a miss moves on to another substitute
			answer, err := w.nodes[2].AskSnapshot(w.ctx, idOf(0), []byte{1})
			must(err)
			return bytes.HasPrefix(answer, noise(1, 8))
		}
		for range 3 {
			w.check(fromSentry(), "a public peer was asked first")
		}
		askedPublic := false
		for turn := 0; turn < 3 && !askedPublic; turn++ {
			w.sleep(substituteTurn + time.Second)
			askedPublic = !fromSentry()
		}
		w.check(askedPublic, "no public peer was ever asked")
	})
}

type refusingReplica struct{ *fake }

func (refusingReplica) Deliver(*stm.Tx, consensus.ID, [][]byte) error { return ErrInvalid }

func TestANeighbourIsBlamedOnlyForItsOwnMessages(t *testing.T) {
	refusing := func(_ int, f *fake) { f.config.Direct = refusingReplica{f} }
	simulate(t, plan{nodes: 3, linked: line, tune: logOnly, tamper: refusing}, func(w *world) {
		w.tell(w.nodes[0], 2, "carried")
		w.sleep(time.Second)
		w.blamed()
		w.tell(w.nodes[1], 2, "its own")
		w.sleep(time.Second)
		w.blamed(peerOf(1))
	})
}
