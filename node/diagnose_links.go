package node

import (
	"context"
	"slices"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/guards"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// newDials returns the record of Config.Dial, with the addresses as the governor spells them.
func newDials(cfg *settings) *process.Dials {
	addresses := slices.Clone(cfg.Dial)
	if rank := guards.Of(cfg.Network).Ranker(); rank != nil {
		for i := range addresses {
			if spelled := rank([]string{addresses[i]}); len(spelled) > 0 {
				addresses[i] = spelled[0]
			}
		}
	}
	return process.NewDials(cfg.Network.Self(), addresses, 0)
}

// noteEnded is a tracer of the node's events.
func (n *assembly) noteEnded(ctx context.Context, e PeerEvent) {
	if e.Kind == Ended {
		n.dials.Note(ctx, "", e.Peer, e.Err)
	}
}

// reviewDials leaves out the peers of another genesis, version or history, which have conditions of their own.
func (d *diagnoser) reviewDials(tx *stm.Tx, now time.Duration) (current, lasting []process.Failure) {
	explained := append(d.follower.Peers(tx), d.origins.Refused(tx, now)...)
	refusals := d.mismatches.latest.Get(tx)
	for _, peer := range sorted(refusals) {
		if d.mismatches.recent(refusals[peer], now) {
			explained = append(explained, peer)
		}
	}
	return d.dials.Review(tx, now, explained, d.cfg.Peers.Refused)
}

// noQuorum returns the condition of a stalled node, with the remedy that its connections suggest.
func (d *diagnoser) noQuorum(tx *stm.Tx, now diagnosis) health.Condition {
	c := process.NoQuorum(d.explainWait(tx))
	if process.WaitsForApplication(now.status) || d.view.exec.Busy() {
		c.Remedy = process.SlowBlockRemedy
	}
	if now.isolated {
		c.Remedy = process.NoPeers().Remedy
	}
	c = process.BlameFailures(c, now.failures)
	for _, m := range d.mismatches.conditions(tx, now.at, d.follower.Peers(tx), false) {
		c.Remedy = "a configured peer is incompatible (" + string(m.Kind) + "): " + m.Remedy
	}
	fullNode := func(peer p2p.PeerID) bool {
		key, _ := d.members.keyOf(tx, peer)
		return d.view.validators.Get(tx).WeightOf(key) == 0
	}
	if d.cfg.Engine.NeedsMemberLinks && slices.ContainsFunc(d.follower.Peers(tx), fullNode) {
		return process.BlameSentries(c, now.status, now.failures)
	}
	return c
}

// untilGenesis returns how long the chain's first slot is still away, or 0.
func (v *chainView) untilGenesis(tx *stm.Tx) time.Duration {
	if v.Tip(tx).BlockNo > 0 {
		return 0
	}
	return max(0, v.cfg.Genesis.Start.Sub(env.Time(tx)))
}
