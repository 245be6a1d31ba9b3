package transport

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/stm"
)

// band links each node to the three before and after it, so that paths have several hops.
func band(i, j int) bool { return j-i <= 3 }

// fan links nodes 0 and 1 only through each of the others.
func fan(i, j int) bool { return i < 2 && j >= 2 }

// voteAfresh has all nodes forget their facts, and then one of them vote.
func (w *world) voteAfresh(i int) {
	w.do(func(tx *stm.Tx) {
		for _, f := range w.nodes {
			f.forgotten.Set(tx, len(f.facts.Get(tx)))
			f.copies.Set(tx, 0)
		}
	})
	w.vote(i)
}

// promptCopies returns how often node 1 of a fan gets a vote of node 0 without a repair.
func (w *world) promptCopies() int {
	asked := w.nodes[1].gossip.relay.repairedAt
	for w.nodes[1].gossip.relay.repairedAt.Equal(asked) {
		w.sleep(latency)
	}
	w.sleep(3 * latency)
	w.voteAfresh(0)
	w.sleep(3 * latency)
	return w.nodes[1].copies.Load(w.ctx)
}

// relaysInFan returns the nodes that node 1 has asked for the votes of node 0.
func (w *world) relaysInFan() (asked []int) {
	for i := 2; i < len(w.nodes); i++ {
		g := w.nodes[i].gossip
		if _, muted := g.planner.entry(g.peers.find(peerOf(1)), 0); !muted {
			asked = append(asked, i)
		}
	}
	return asked
}

func TestDistantVotesComeTwiceByShortestPaths(t *testing.T) {
	simulate(t, plan{nodes: 13, linked: band, tune: gossipOnly}, func(w *world) {
		for i := range w.nodes {
			w.vote(i)
		}
		w.within(4*latency, w.nodes, hasFacts(13))
		w.sleep(10 * time.Second)
		for i, f := range w.nodes {
			w.check(f.copies.Load(w.ctx) <= 2*12, "node %d has %d copies of 12 votes", i, f.copies.Load(w.ctx))
		}
	})
}

func TestAPeerStandsInForRelaysThatWithhold(t *testing.T) {
	simulate(t, plan{nodes: 8, linked: fan, tune: gossipOnly}, func(w *world) {
		w.vote(0)
		w.vote(1)
		w.sleep(20 * time.Second)
		w.check(w.promptCopies() == relaysMin, "a pause has changed the number of relays")
		relays := w.relaysInFan()
		for _, i := range relays {
			must(w.net.Clog(w.ctx, peerOf(0), peerOf(i)))
		}
		w.check(w.promptCopies() == 0, "the vote was not withheld")
		w.within(3*repairMax, w.nodes[1:2], func(tx *stm.Tx, f *fake) bool { return len(f.Current(tx)) == 1 })
		w.sleep(time.Second)
		w.check(w.promptCopies() == 1, "no peer stands in")
		for _, i := range relays {
			must(w.net.Unclog(w.ctx, peerOf(0), peerOf(i)))
		}
		w.sleep(widenFor)
		w.check(w.promptCopies() == relaysMin, "the peer still stands in")
	})
}

func TestProposalsComeFromAllPeersExceptInADAG(t *testing.T) {
	for dag, want := range map[bool]int{false: 4, true: relaysMin} {
		simulate(t, plan{nodes: 6, linked: fan, tune: func(c *Config) { c.DAG = dag }}, func(w *world) {
			w.within(time.Second, w.nodes, w.propose(0, noise(1, 4*partBytesMin)))
			copies := w.nodes[1].copies.Load(w.ctx)
			w.check(copies == want, "%d copies, want %d", copies, want)
		})
	}
}

func TestAFetchedDecisionDoublesTheRelays(t *testing.T) {
	simulate(t, plan{nodes: 8, linked: fan, tune: gossipOnly}, func(w *world) {
		w.do(func(tx *stm.Tx) { w.nodes[2].decisions.Set(tx, 1) })
		w.sleep(5 * time.Second)
		w.check(w.promptCopies() == 2*relaysMin, "the relays are %v", w.relaysInFan())
		w.sleep(widenFor)
		w.check(w.promptCopies() == relaysMin, "the relays are still %v", w.relaysInFan())
	})
}

func TestRelaysAreEssentialPeersAndAreReplaced(t *testing.T) {
	simulate(t, plan{nodes: 10, members: 4, linked: fan, tune: gossipOnly}, func(w *world) {
		w.check(slices.Equal(w.relaysInFan(), []int{2, 3}), "the relays are %v", w.relaysInFan())
		must(w.net.Part(w.ctx, peerOf(2), peerOf(3)))
		w.sleep(time.Second)
		w.check(w.promptCopies() == 6, "not all public peers have taken over")
	})
}

func TestPeersWithOtherMembersRelayEverything(t *testing.T) {
	simulate(t, plan{nodes: 6, linked: fan, tune: gossipOnly}, func(w *world) {
		w.do(func(tx *stm.Tx) { w.nodes[1].members.Set(tx, membersOf(0, 1, 2)) })
		w.sleep(time.Second)
		w.check(w.promptCopies() == 4, "the relays are %v", w.relaysInFan())
	})
}

func TestAPeerThatDoesNotAnnouncePlansIsSentNone(t *testing.T) {
	planless := func(i int, f *fake) {
		if i != 1 {
			return
		}
		f.gossip.planner.features &^= featurePlans
		f.sides[subscribeKind].serve = func(_ context.Context, l *link) error {
			for {
				record, err := l.read(summaryBytesMax, nil)
				if err != nil {
					return err
				}
				if _, err := decodeSummary(record); err != nil {
					return l.Invalid(err)
				}
			}
		}
	}
	simulate(t, plan{nodes: 6, linked: fan, tune: gossipOnly, tamper: planless}, func(w *world) {
		w.check(w.promptCopies() == 4, "the relays are %v", w.relaysInFan())
		w.blamed()
	})
}

func FuzzPlan(f *testing.F) {
	f.Add(relayPlan{entries: []byte{1, 2 | muteBit}}.encode()[1:])
	f.Fuzz(func(t *testing.T, body []byte) {
		if p, err := decodePlan(body); err == nil {
			require.Equal(t, body, p.encode()[1:])
		}
	})
}
