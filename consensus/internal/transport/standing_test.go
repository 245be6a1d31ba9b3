package transport

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm"
)

// besideGuests is a line of nodes 0, 1 and 2. Eight public peers of node 2 serve fetch requests in their own way.
func besideGuests(members int, serve func(context.Context, *link) error) plan {
	return plan{
		nodes: 11, members: members, tune: gossipOnly,
		linked: func(i, j int) bool { return i == 2 || j <= 2 && line(i, j) },
		tamper: func(i int, f *fake) {
			if i > 2 {
				f.sides[votesKind].start = silent
				f.sides[votesKind].serve = silent
				f.sides[fetchKind].serve = serve
			}
		},
	}
}

// claim has node 2 receive notices from each of its guests.
func (w *world) claim(notices ...notice) {
	g := w.nodes[2].gossip
	must(g.events.post(w.ctx, func(context.Context) {
		for i := 3; i < len(w.nodes); i++ {
			for _, n := range notices {
				g.peers.find(peerOf(i)).source.note(n)
			}
		}
	}))
}

// claimPayload has the guests announce all of a payload of node 0.
func (w *world) claimPayload(payload []byte) {
	m := newManifest(&w.nodes[0].config, chain.HashOf(payload), payload)
	w.claim(have{payload: m.payload, root: m.root, parts: m.all(), complete: true, compact: true})
}

func TestGuestsDoNotHoldUpPayloads(t *testing.T) {
	for name, c := range map[string]struct {
		members, size int
		late          bool
	}{
		"parts":                    {members: 3, size: 4 * partBytesMin},
		"whole":                    {members: 3, size: partBytesMin},
		"parts from a late member": {members: 3, size: 4 * partBytesMin, late: true},
		"parts from a public peer": {members: 1, size: 4 * partBytesMin},
		"whole from a public peer": {members: 1, size: partBytesMin},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, besideGuests(c.members, silent), func(w *world) {
				w.within(time.Second, w.nodes[:3], w.propose(0, noise(0, c.size)))
				g := w.nodes[2].gossip
				if c.late {
					must(g.events.post(w.ctx, func(context.Context) { g.peers.find(peerOf(1)).fetcher.suspectUntil = g.clock.now.Add(time.Hour) }))
				}
				for i := range byte(3) {
					payload := noise(1+i, c.size)
					w.claimPayload(payload)
					w.within(12*latency, w.nodes[:3], w.propose(0, payload))
				}
			})
		})
	}
}

func TestGuestsDoNotHoldUpASearch(t *testing.T) {
	simulate(t, besideGuests(3, silent), func(w *world) {
		payload := noise(1, 1000)
		h := chain.HashOf(payload)
		w.claimPayload(payload)
		w.do(func(tx *stm.Tx) {
			must(w.nodes[1].ReceivePayload(tx, h, payload))
			w.nodes[2].missing.Set(tx, []chain.Hash{h})
		})
		w.within(searchAfter+3*latency, w.nodes[2:3], hasPayload(h))
	})
}

func TestGuestsDoNotHoldUpDecisions(t *testing.T) {
	simulate(t, besideGuests(3, silent), func(w *world) {
		w.claim(heights{first: 1, last: 1e9})
		w.do(func(tx *stm.Tx) { w.nodes[1].decisions.Set(tx, 10) })
		w.vote(1)
		w.within(5*latency, w.nodes[2:3], func(tx *stm.Tx, f *fake) bool { return f.decisions.Get(tx) == 10 })
	})
}

func TestUnverifiedDecisionsTakeNoPlaceFromMembers(t *testing.T) {
	g := newGossip(new(Config), nil)
	guest := &fetcher{standing: standingUseful}
	g.catchUp.addDecision(&fetchedDecision{height: 2, raw: make([]byte, aheadBytesMax), from: guest})
	require.EqualValues(t, 1, g.catchUp.nextRange(1, 10, tier{standing: standingUseful}).count)
	require.EqualValues(t, 10, g.catchUp.nextRange(1, 10, tier{standing: standingTrusted}).count)
	g.catchUp.addDecision(&fetchedDecision{height: 2, raw: decisionOf(2), from: new(fetcher)})
	g.catchUp.addDecision(&fetchedDecision{height: 2, raw: nil, from: guest})
	require.Equal(t, decisionBytes, g.catchUp.bytes)
}

func TestGuestsDoNotDelayRepair(t *testing.T) {
	simulate(t, besideGuests(3, silent), func(w *world) {
		w.vote(0)
		for range 3 {
			w.within(repairMax+2*latency, w.nodes[:3], hasFacts(1))
			w.sleep(latency)
			g := w.nodes[2].gossip
			must(g.events.post(w.ctx, func(context.Context) { // node 2 loses the vote
				w.nodes[2].facts.Store(w.ctx, nil)
				g.seen.cursor = 0
			}))
			w.sleep(latency)
		}
	})
}

func TestSlowGuestsDoNotStretchDeadlines(t *testing.T) {
	g := newGossip(new(Config), nil)
	before := g.jobs.speedOf(standingTrusted).allowance(partBytesMin)
	for range 20 {
		g.jobs.jobEnded(&fetcher{link: new(link)}, &job{standing: standingUntried, bytes: partBytesMin, started: g.clock.now.Add(-time.Minute)})
	}
	require.Equal(t, before, g.jobs.speedOf(standingTrusted).allowance(partBytesMin))
	require.Less(t, g.jobs.speedOf(standingUseful).allowance(partBytesMin), time.Second)
}

// The recipe is too long to be pushed, so the guests offer theirs before node 1 has the true one.
func TestGuestsDoNotSpoilCompactBlocks(t *testing.T) {
	txs := newPool(12_000, 40)
	payload := txs.block()
	reversed := slices.Clone(txs)
	slices.Reverse(reversed)
	for name, order := range map[string]pool{"false recipe": reversed, "false cells": txs} {
		t.Run(name, func(t *testing.T) {
			lied := false
			p := besideGuests(3, func(_ context.Context, l *link) error {
				return l.answer(func(raw []byte) error {
					switch q, _ := decodeQuery(raw); q.tag {
					case tagRecipe:
						lied = true
						return l.write(newRecipe(q.payload, order.block(), order).record)
					case tagCells:
						return l.write(noise(2, 256))
					}
					return nil
				})
			})
			p.tune = pools(txs, txs.without(300))
			simulate(t, p, func(w *world) {
				w.claimPayload(payload)
				before := w.net.TotalBytesSent()
				w.within(15*latency, w.nodes[:3], w.propose(0, payload))
				copies := float64(w.net.TotalBytesSent()-before) / float64(len(payload))
				w.check(lied && copies < 0.7, "%.2f copies; a guest was asked: %v", copies, lied)
			})
		})
	}
}
