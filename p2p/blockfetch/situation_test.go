package blockfetch

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

const ms = time.Millisecond

// extended returns base and n more blocks. Their headers name a size, but they have no bodies.
func extended(base []chain.Block, n, bytes int, salt byte) []chain.Block {
	all := slices.Clone(base)
	tip := fragment(base).Tip()
	for range n {
		fields := chain.Fields{Slot: tip.Point.Slot + 1, BlockNo: tip.BlockNo + 1, Prev: tip.Point.Hash, BodySize: uint32(bytes)}
		h := chain.NewHeader(fields, []byte{salt})
		all = append(all, chain.Block{Header: h})
		tip = h.Tip()
	}
	return all
}

// situation is a moment to decide in, written by hand. Its peers are named by their index.
type situation struct {
	ours, here, invalid []chain.Block
	account             Account
	set                 func(*Config)
	peers               []peerState
}

// peerState is a peer of a situation. Its times count back from the decision.
type peerState struct {
	has, owes []chain.Block
	anchor    int           // so many of the oldest blocks are not on its candidate
	asked     time.Duration // for what it owes
	answer    time.Duration
	rate      float64
	measured  time.Duration
	rtt       time.Duration
	score     float64
	opened    time.Duration
	declined  time.Duration
	rests     Reason        // for its present chain
	restLeft  time.Duration // counts forward

	essential, delivered, guilty bool
}

func contains(blocks []chain.Block, hash chain.Hash) bool {
	return slices.ContainsFunc(blocks, func(b chain.Block) bool { return b.Header.Hash() == hash })
}

func (s situation) config() Config {
	cfg := newNode().config()
	peer := func(id p2p.PeerID) peerState { return s.peers[id[0]-'0'] }
	cfg.Selection = func(*stm.Tx) chain.Fragment { return fragment(s.ours) }
	cfg.Candidates = func(*stm.Tx) iter.Seq2[p2p.PeerID, chain.Fragment] {
		return func(yield func(p2p.PeerID, chain.Fragment) bool) {
			for i, p := range s.peers {
				if !yield(p2p.PeerID(fmt.Sprint(i)), fragment(p.has).Trim(len(p.has)-p.anchor)) {
					return
				}
			}
		}
	}
	cfg.Has = func(_ *stm.Tx, hash chain.Hash) bool { return contains(s.here, hash) }
	cfg.Invalid = func(_ *stm.Tx, hash chain.Hash) error {
		if contains(s.invalid, hash) {
			return errInvalid
		}
		return nil
	}
	cfg.RTT = func(_ *stm.Tx, id p2p.PeerID) (time.Duration, bool) { return peer(id).rtt, peer(id).rtt > 0 }
	cfg.Score = func(_ *stm.Tx, id p2p.PeerID) float64 { return peer(id).score }
	cfg.Essential = func(_ *stm.Tx, id p2p.PeerID) bool { return peer(id).essential }
	if s.set != nil {
		s.set(&cfg)
	}
	return cfg
}

// enter opens the peer's session.
func (p peerState) enter(tx *stm.Tx, c *Client, id p2p.PeerID) {
	now := env.Time(tx)
	f := &fetch{client: c, peer: id, opened: now.Add(-p.opened), at: stm.NewVar[*standing](nil)}
	c.enter(tx, f)
	at := standing{
		link: link{answer: p.answer, rate: p.rate, doubt: f.at.Get(tx).link.doubt, at: now.Add(-p.measured)},
		last: lastAnswer{delivered: p.delivered},
	}
	if len(p.owes) > 0 {
		at.asked = &request{since: now.Add(-p.asked)}
		for _, b := range p.owes {
			at.asked.run = append(at.asked.run, b.Header)
		}
	}
	if p.declined > 0 {
		at.last.declinedAt = now.Add(-p.declined)
	}
	if p.rests != 0 {
		at.rest = rest{fragment(p.has).Tip(), now.Add(p.restLeft), p.rests}
	}
	if p.guilty {
		at.guilty = errInvalid
	}
	f.at.Set(tx, &at)
}

// query returns what f says of a client in the situation.
func (s situation) query(t *testing.T, f func(tx *stm.Tx, c *Client) string) (got string) {
	c := client(s.config())
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		return stm.Do(ctx, func(tx *stm.Tx) error {
			c.account.Set(tx, s.account)
			for i, p := range s.peers {
				p.enter(tx, c, p2p.PeerID(fmt.Sprint(i)))
			}
			got = f(tx, c)
			return nil
		})
	}).Err)
	return got
}

// decided describes the client's next decision.
func decided(tx *stm.Tx, c *Client) string {
	d := decision{c: c}
	d.decide(tx)
	d.decide(tx) // Run reuses its memory
	switch {
	case d.to == nil && d.wake.IsZero():
		return "nothing"
	case d.to == nil:
		return fmt.Sprint("wait ", d.wake.Sub(d.now))
	case d.guilty != nil:
		return fmt.Sprint("blame ", d.to.peer)
	case d.ask == nil:
		return fmt.Sprintf("spare %s for %v", d.to.peer, d.rest.until.Sub(d.now))
	}
	text := fmt.Sprintf("ask %s for %d-%d", d.to.peer, d.ask.run[0].BlockNo(), d.ask.run[len(d.ask.run)-1].BlockNo())
	if d.again > 0 {
		text += fmt.Sprintf(", %d bytes again", d.again)
	}
	return text
}

// decisions is a table of situations and what must be decided in them.
type decisions map[string]struct {
	in   situation
	want string
}

func (table decisions) check(t *testing.T) {
	for name, c := range table {
		t.Run(name, func(t *testing.T) { require.Equal(t, c.want, c.in.query(t, decided)) })
	}
}

// among is a situation in which we have only the genesis.
func among(peers ...peerState) situation { return situation{peers: peers} }

// reasons describes what Peers returns.
func reasons(tx *stm.Tx, c *Client) (text string) {
	now := env.Time(tx)
	for _, p := range c.Peers(tx) {
		text += fmt.Sprintf("%s: %v (%v); ", p.ID, p.Why, cmp.Or(p.At, now).Sub(now))
	}
	return text
}
