package node

import (
	"context"
	"slices"

	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/trust"
	"github.com/synodkit/synod/node/internal/gap"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// runsLog reports whether the engine replicates a log, whose members trust each other completely.
func (c *settings) runsLog() bool {
	return slices.ContainsFunc(c.Engine.Sessions, func(s Session) bool { return s.Protocol.Name == gap.FeedName })
}

// heavyKeys returns the validators whose word counts.
func (c *settings) heavyKeys(e ledger.Epoch) map[sign.PublicKey]bool {
	least := trust.HeavyMin(e.Validators, func(v ledger.Validator) uint64 { return v.Weight })
	if c.runsLog() {
		least = 1
	}
	keys := map[sign.PublicKey]bool{}
	for _, v := range e.Validators {
		if v.Weight >= least {
			keys[v.Key] = true
		}
	}
	return keys
}

// trusted reports whether a peer is a heavy validator or one of Config.Dial. The node believes and
// waits for other peers, even essential ones, only as it does for public peers.
func (c *conduct) trusted(ctx context.Context, peer p2p.PeerID) bool {
	key, proven := c.members.loadKey(ctx, peer)
	return proven && c.view.heavy.Load(ctx)[key] || c.configured(peer)
}

// light reports whether a peer is essential, but not trusted.
func (c *conduct) light(ctx context.Context, peer p2p.PeerID) bool {
	key, proven := c.members.loadKey(ctx, peer)
	return proven && !c.view.heavy.Load(ctx)[key] && !c.configured(peer)
}

// trustedIn is like trusted, within a transaction.
func (c *conduct) trustedIn(tx *stm.Tx, peer p2p.PeerID) bool {
	key, proven := c.members.keyOf(tx, peer)
	return proven && c.view.heavy.Get(tx)[key] || c.configured(peer)
}

// onlyTrusted returns a copy without the other peers.
func (c *conduct) onlyTrusted(tx *stm.Tx, peers []p2p.PeerID) []p2p.PeerID {
	return slices.DeleteFunc(slices.Clone(peers), func(p p2p.PeerID) bool { return !c.trustedIn(tx, p) })
}

// weightOf returns the present weight of the key that a peer has proved, or 0.
func (c *conduct) weightOf(tx *stm.Tx, peer p2p.PeerID) uint64 {
	key, _ := c.members.keyOf(tx, peer)
	return c.view.validators.Get(tx).WeightOf(key)
}

// votesOf returns how much a peer's word counts among trusted peers. A configured peer has one vote,
// like the heaviest validator, and other validators have theirs in proportion.
func (c *conduct) votesOf(tx *stm.Tx, peer p2p.PeerID) float64 {
	if c.configured(peer) {
		return 1
	}
	heaviest := uint64(1)
	for _, v := range c.view.validators.Get(tx).Validators {
		heaviest = max(heaviest, v.Weight)
	}
	return float64(c.weightOf(tx, peer)) / float64(heaviest)
}

// mostVotes reports whether some trusted peers have over half of the votes of all.
func (c *conduct) mostVotes(tx *stm.Tx, some, all []p2p.PeerID) bool {
	var with, against float64
	for _, peer := range all {
		if slices.Contains(some, peer) {
			with += c.votesOf(tx, peer)
		} else {
			against += c.votesOf(tx, peer)
		}
	}
	return with > against
}
