package transport

import (
	"cmp"
	"context"
	"slices"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/stm"
)

const slowUplink = 1_250_000

func gossipOnly(c *Config) { c.Direct, c.Snapshots = nil, nil }

func TestVotesCrossEachLinkOnceInAFullMesh(t *testing.T) {
	simulate(t, plan{nodes: 7, tune: gossipOnly}, func(w *world) {
		for i := range w.nodes {
			w.vote(i)
		}
		w.within(latency, w.nodes, hasFacts(7))
		w.sleep(20 * time.Second) // a stall must not add copies either
		for _, f := range w.nodes {
			w.check(f.copies.Load(w.ctx) == 6, "%d copies of 6 votes", f.copies.Load(w.ctx))
		}
	})
}

func TestSmallPayloadsNeedNoRoundTrip(t *testing.T) {
	simulate(t, plan{nodes: 4, members: 1, linked: line}, func(w *world) {
		w.within(3*latency, w.nodes, w.propose(0, nil))
		w.within(3*latency, w.nodes, w.propose(0, noise(1, relayInlineBytes)))
		arrived := w.propose(0, noise(2, partBytesMin))
		w.within(latency, w.nodes[:2], arrived)
		w.within(6*latency, w.nodes, arrived)
	})
}

func TestLargePayloadsNeedOneRoundTripOnFastLinks(t *testing.T) {
	simulate(t, plan{nodes: 4, tune: gossipOnly}, func(w *world) {
		w.within(time.Second, w.nodes, w.propose(0, noise(1, 12*partBytesMin))) // measures the links
		w.sleep(time.Second)
		w.within(3*latency, w.nodes, w.propose(0, noise(2, 12*partBytesMin)))
	})
}

// Through relays these payloads would take at least six message delays.
func TestPayloadsComeFromTheOriginWhenThatIsFaster(t *testing.T) {
	const oneWay, uplink, size = 50 * time.Millisecond, 12_500_000, 24 * partBytesMin
	simulate(t, plan{nodes: 4, latency: oneWay, uplink: uplink, tune: gossipOnly}, func(w *world) {
		w.within(time.Second, w.nodes, w.propose(0, noise(1, size))) // measures the origin
		for i := range byte(3) {
			w.sleep(time.Second)
			w.within(3*oneWay+4*size*time.Second/uplink, w.nodes, w.propose(0, noise(2+i, size)))
		}
	})
}

// Here the origin would need half a second for its 15 copies.
func TestPayloadsComeFromRelaysWhenThatIsFaster(t *testing.T) {
	long.SkipUnlessWide(t)
	const oneWay, uplink, size = 50 * time.Millisecond, 12_500_000, 26 * partBytesMin
	simulate(t, plan{nodes: 16, latency: oneWay, uplink: uplink, tune: gossipOnly}, func(w *world) {
		for i := range byte(4) {
			w.within(3*oneWay+11*size*time.Second/uplink, w.nodes, w.propose(0, noise(i, size)))
			w.sleep(time.Second)
		}
	})
}

func TestAddressedFacts(t *testing.T) {
	simulate(t, plan{nodes: 3}, func(w *world) {
		w.do(func(tx *stm.Tx) { w.nodes[1].admit(tx, []byte(idOf(1)), idOf(2)) })
		w.within(latency, w.nodes[2:], hasFacts(1))
		w.sleep(2 * latency)
		w.within(0, w.nodes[:1], hasFacts(0))
	})
	simulate(t, plan{nodes: 3, linked: line}, func(w *world) {
		w.do(func(tx *stm.Tx) { w.nodes[1].admit(tx, []byte(idOf(1)), idOf(2)) })
		w.within(latency, w.nodes, hasFacts(1))
		w.do(func(tx *stm.Tx) { w.nodes[0].admit(tx, []byte(idOf(0)), idOf(2)) })
		w.within(2*latency, w.nodes[2:], hasFacts(2))
	})
}

func TestRepairBringsWhatAnOriginWithholds(t *testing.T) {
	simulate(t, plan{nodes: 4}, func(w *world) {
		must(w.net.Clog(w.ctx, peerOf(0), peerOf(3)))
		w.within(2*repairMax, w.nodes, w.propose(0, noise(1, 100_000)))
	})
}

func TestRepairDoesNotPileUpBehindASlowLink(t *testing.T) {
	const facts, size = 100, 10_000
	simulate(t, plan{nodes: 2, uplink: size, tune: gossipOnly}, func(w *world) {
		before := w.net.TotalBytesSent()
		for i := range facts {
			w.propose(0, noise(byte(i), size))
		}
		w.sleep(30 * time.Minute)
		w.within(0, w.nodes, hasFacts(facts))
		copies := float64(w.net.TotalBytesSent()-before) / (facts * size)
		w.check(copies < 5, "%.1f copies", copies)
		w.Logf("%.1f copies", copies)
	})
}

func TestTheOriginsUplinkIsNotTheLimit(t *testing.T) {
	long.SkipUnlessWide(t)
	for name, c := range map[string]struct {
		plan
		size   int
		copies int // the time for so many is the limit
	}{
		"mesh":        {plan{nodes: 16}, 256 << 10, 5},
		"eight peers": {plan{nodes: 16, linked: func(i, j int) bool { return j-i <= 4 || j-i >= 12 }}, 256 << 10, 5},
		"line":        {plan{nodes: 6, linked: line}, 2 << 20, 2},
		"slow":        {plan{nodes: 4, uplink: slowUplink / 20}, 256 << 10, 3},
	} {
		t.Run(name, func(t *testing.T) {
			c.uplink, c.tune = cmp.Or(c.uplink, slowUplink), gossipOnly
			simulate(t, c.plan, func(w *world) {
				before := w.net.TotalBytesSent()
				w.within(time.Duration(c.copies*c.size)*time.Second/time.Duration(c.uplink), w.nodes, w.propose(0, noise(1, c.size)))
				w.sleep(5 * time.Second)
				copies := float64(w.net.TotalBytesSent()-before) / float64(c.size*(c.nodes-1))
				w.Logf("%.2f copies per node", copies)
				w.check(copies < 1.5, "%.2f copies per node", copies)
				w.blamed()
			})
		})
	}
}

func TestVotesOvertakePayloads(t *testing.T) {
	simulate(t, plan{nodes: 4, uplink: slowUplink}, func(w *world) {
		w.propose(0, noise(1, 4<<20))
		w.sleep(300 * time.Millisecond)
		w.vote(0)
		w.within(4*latency, w.nodes, hasFacts(2))
	})
}

// badServers are ways to answer fetch requests wrongly.
func badServers(f *fake) map[string]func(context.Context, *link) error {
	return map[string]func(context.Context, *link) error{
		"withholds": silent,
		"denies":    func(_ context.Context, l *link) error { return l.answer(func([]byte) error { return nil }) },
		"corrupts": func(_ context.Context, l *link) error {
			return l.answer(func([]byte) error { return l.write(noise(9, partBytesMin)) })
		},
		"trickles": func(ctx context.Context, l *link) error {
			return l.answer(func(raw []byte) error {
				q, err := decodeQuery(raw)
				for n := 0; n < q.items() && err == nil; n++ {
					item, _ := f.gossip.item(ctx, q, n)
					err = cmp.Or(env.Sleep(ctx, jobGrace), l.write(item), l.Flush())
				}
				return err
			})
		},
	}
}

// withBadServer runs a test once for each way in which node 1 may misbehave.
func withBadServer(t *testing.T, p plan, body func(*world)) {
	for name := range badServers(nil) {
		t.Run(name, func(t *testing.T) {
			p.tamper = func(i int, f *fake) {
				if i == 1 {
					f.sides[fetchKind].serve = badServers(f)[name]
				}
			}
			simulate(t, p, func(w *world) {
				body(w)
				if name == "corrupts" {
					w.blamed(peerOf(1))
				} else {
					w.blamed()
				}
			})
		})
	}
}

func TestPayloadsGetPastBadPeers(t *testing.T) {
	withBadServer(t, plan{nodes: 5, uplink: slowUplink}, func(w *world) {
		w.within(3*time.Second, w.nodes[2:], w.propose(0, noise(1, 1<<20)))
	})
}

func TestAPayloadThatNobodyAnnouncesIsFound(t *testing.T) {
	simulate(t, plan{nodes: 5}, func(w *world) {
		payload := noise(1, 200_000)
		h := chain.HashOf(payload)
		w.do(func(tx *stm.Tx) { w.nodes[0].missing.Set(tx, []chain.Hash{h}) })
		before := w.net.TotalBytesSent()
		w.sleep(20 * time.Second)
		w.check(w.net.TotalBytesSent()-before < 10_000, "the search cost %d bytes", w.net.TotalBytesSent()-before)
		w.do(func(tx *stm.Tx) { must(w.nodes[3].ReceivePayload(tx, h, payload)) })
		w.within(3*time.Second, w.nodes[:1], hasPayload(h))
	})
}

// The origin signs a manifest of other parts. Those who relay them are innocent.
func TestAFalseManifestDoesNotHideThePayload(t *testing.T) {
	payload := noise(1, 100_000)
	h := chain.HashOf(payload)
	simulate(t, plan{nodes: 4, linked: line}, func(w *world) {
		w.do(func(tx *stm.Tx) {
			w.nodes[0].payloads.Set(tx, w.nodes[0].payloads.Get(tx).Set(h, noise(2, len(payload))))
			w.nodes[0].admit(tx, append([]byte(idOf(0)), h[:]...), "")
			must(w.nodes[3].ReceivePayload(tx, h, payload))
		})
		w.within(4*time.Second, w.nodes[1:], hasPayload(h))
		w.blamed(peerOf(0))
	})
}

// decide puts all nodes but the first at a height, and returns the condition that a node is there.
func (w *world) decide(height uint64) func(*stm.Tx, *fake) bool {
	for i, f := range w.nodes[1:] {
		w.do(func(tx *stm.Tx) { f.decisions.Set(tx, height) })
		w.vote(i + 1)
	}
	return func(tx *stm.Tx, f *fake) bool { return f.decisions.Get(tx) == height }
}

func TestCatchUpFetchesEachDecisionOnce(t *testing.T) {
	for _, nodes := range []int{2, 5} {
		simulate(t, plan{nodes: nodes, latency: 100 * time.Millisecond}, func(w *world) {
			before := w.net.TotalBytesSent()
			w.within(3500*time.Millisecond, w.nodes, w.decide(300))
			copies := float64(w.net.TotalBytesSent()-before) / (300 * decisionBytes)
			w.check(copies < 1.01, "%.2f copies", copies)
			w.within(3*time.Second, w.nodes, w.decide(301))
		})
	}
}

func TestCatchUpGetsPastBadPeers(t *testing.T) {
	withBadServer(t, plan{nodes: 4}, func(w *world) { w.within(2*time.Second, w.nodes, w.decide(300)) })
}

func TestCatchUpWaitsForASlowReplica(t *testing.T) {
	simulate(t, plan{nodes: 3}, func(w *world) {
		w.do(func(tx *stm.Tx) { w.nodes[0].stalled.Set(tx, true) })
		w.decide(heightMax)
		w.sleep(10 * time.Second)
		held := len(w.nodes[0].gossip.catchUp.fetched)
		w.check(held > 0 && held <= aheadMax, "%d decisions are held", held)
	})
}

func TestASampleWaitsBrieflyForOtherRecords(t *testing.T) {
	for name, release := range map[string]func(w *world){
		"time":    func(w *world) { w.sleep(heightsDelay) },
		"a fact":  func(w *world) { w.propose(0, nil) },
		"heights": func(w *world) { w.do(func(tx *stm.Tx) { w.nodes[0].decisions.Set(tx, postponedHeights) }) },
	} {
		t.Run(name, func(t *testing.T) {
			noRepair := func(_ int, f *fake) { f.sides[subscribeKind].start = silent }
			simulate(t, plan{nodes: 2, tamper: noRepair}, func(w *world) {
				w.do(func(tx *stm.Tx) {
					w.nodes[0].facts.Set(tx, []Fact{{Raw: []byte(idOf(0)), Origin: idOf(0), Sample: true}})
				})
				w.sleep(5 * latency)
				w.within(0, w.nodes[1:], hasFacts(0))
				release(w)
				w.within(latency, w.nodes[1:], func(tx *stm.Tx, f *fake) bool {
					return slices.ContainsFunc(f.facts.Get(tx), func(x Fact) bool { return len(x.Payloads) == 0 })
				})
			})
		})
	}
}
