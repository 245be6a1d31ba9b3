package transport

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

const (
	floodPeers       = 12
	floodRecordBytes = 2 << 20
	floodBudget      = 3 * floodRecordBytes
)

// flooded links node 0, the only member, with public peers that claim decisions. All but the last serve them with answer.
func flooded(answer func(*link) error) plan {
	p := plan{nodes: 1 + floodPeers, members: 1, latency: time.Millisecond}
	p.linked = func(i, _ int) bool { return i == 0 }
	p.tune = func(c *Config) {
		gossipOnly(c)
		c.Gossip = longDecisions{c.Gossip.(*fake), floodRecordBytes}
		c.DecisionBytes = floodRecordBytes
	}
	p.tamper = func(i int, f *fake) {
		f.long.budget = floodBudget
		if i > 0 && i < floodPeers {
			f.sides[fetchKind].serve = func(_ context.Context, l *link) error {
				return l.answer(func([]byte) error { return answer(l) })
			}
		}
	}
	return p
}

// longDecisions is a replica whose decisions are padded to a size.
type longDecisions struct {
	*fake
	size int
}

func (d longDecisions) Decision(ctx context.Context, height uint64) ([]byte, error) {
	raw, err := d.fake.Decision(ctx, height)
	if raw == nil {
		return nil, err
	}
	return append(raw, make([]byte, d.size-len(raw))...), nil
}

func (d longDecisions) Learn(ctx context.Context, peer p2p.PeerID, id consensus.ID, height uint64, raw []byte, _ [][]byte) error {
	return d.fake.Learn(ctx, peer, id, height, raw[:decisionBytes], nil)
}

func TestUnfinishedRecordsOfPublicPeersAreBounded(t *testing.T) {
	var unfinished, sent int
	chunk := &msgChunk{opaque{make([]byte, chunkBytes)}}
	var stall func(*link) error
	answer := func(l *link) error {
		if sent == floodPeers-1 {
			return stall(l)
		}
		sent++
		for range floodRecordBytes / chunkBytes {
			if err := l.Send(chunk); err != nil {
				return err
			}
		}
		unfinished += floodRecordBytes
		defer func() { unfinished -= floodRecordBytes }()
		return stall(l)
	}
	simulate(t, flooded(answer), func(w *world) {
		unfinished, sent = 0, 0
		stall = func(l *link) error { return awaitReset(w.ctx, l) }
		w.do(func(tx *stm.Tx) {
			for _, f := range w.nodes[1:floodPeers] {
				f.decisions.Set(tx, aheadMax)
			}
		})
		w.sleep(10 * time.Second)
		w.check(sent == floodPeers-1 && unfinished > 0, "%d peers were asked, and %d bytes are unfinished", sent, unfinished)
		w.check(unfinished <= floodBudget, "node 0 holds %d MiB of unfinished records", unfinished>>20)
		w.do(func(tx *stm.Tx) { w.nodes[floodPeers].decisions.Set(tx, 1) })
		w.within(10*time.Second, w.nodes[:1], func(tx *stm.Tx, f *fake) bool { return f.decisions.Get(tx) == 1 })
		w.blamed()
	})
}

func TestCorrectPublicPeersDoNotEvictEachOtherForEver(t *testing.T) {
	const size = 6 << 20
	p := flooded(nil)
	p.uplink = 1 << 20
	p.tamper = func(_ int, f *fake) { f.long.budget = 3 * size }
	p.tune = func(c *Config) {
		gossipOnly(c)
		c.Gossip = longDecisions{c.Gossip.(*fake), size}
		c.DecisionBytes = size
	}
	simulate(t, p, func(w *world) {
		w.do(func(tx *stm.Tx) {
			for _, f := range w.nodes[1:] {
				f.decisions.Set(tx, aheadMax)
			}
		})
		w.within(55*time.Second, w.nodes[:1], func(tx *stm.Tx, f *fake) bool { return f.decisions.Get(tx) >= 2 })
		w.blamed()
	})
}

func awaitReset(ctx context.Context, l *link) error {
	if err := l.Flush(); err != nil {
		return err
	}
	_, err := p2p.Wait(ctx, l.Session, stm.Retry[bool])
	return err
}

func TestUnverifiedDecisionsOfPublicPeersAreBounded(t *testing.T) {
	g := newGossip(new(Config), nil)
	junk := make([]byte, aheadBytesMax/2)
	add := func(height uint64, s standing) bool {
		g.catchUp.addDecision(&fetchedDecision{height: height, raw: junk, from: &fetcher{standing: s}})
		return g.catchUp.has(height, s)
	}
	for height := range uint64(floodPeers) { // all were asked before the first has answered
		add(height+2, standingUntried)
	}
	require.LessOrEqual(t, g.catchUp.bytes, 2*aheadBytesMax)
	require.True(t, add(1, standingUntried), "the next decision always has room")
	require.True(t, add(aheadMax, standingTrusted))
}
