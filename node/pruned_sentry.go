package node

import (
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// strandedAsSentry is stranded for a sentry under a protocol without votes. Its private peers share its
// chain, also on a private fork, so their blocks and their weight are its own, and their word does not count.
func (p *pruning) strandedAsSentry(tx *stm.Tx) bool {
	if len(p.private) == 0 || p.cfg.votesFinalize() {
		return false
	}
	isPrivate := func(peer p2p.PeerID) bool { return slices.Contains(p.private, peer) }
	ahead := slices.DeleteFunc(p.ahead(tx), isPrivate)
	if len(ahead) == 0 {
		return false
	}
	epoch := p.view.Epoch(tx)
	var own uint64
	for _, peer := range p.followed(tx) {
		if key, proven := p.members.keyOf(tx, peer); proven && isPrivate(peer) {
			own += epoch.WeightOf(key)
		}
	}
	if 2*max(own, p.recentWeight(tx)) > epoch.Total() { // a majority's chain is no private fork
		return false
	}
	const doubted = true // a sentry is there to keep strangers from its validator
	return p.prevail(tx, ahead, slices.DeleteFunc(p.followedWith(tx, ahead), isPrivate), doubted)
}

// recentWeight returns the weight of the authors of the selected blocks of the last K slots. No peer can have
// pruned the successors of those blocks.
func (p *pruning) recentWeight(tx *stm.Tx) (weight uint64) {
	forks := p.cfg.Engine.Forks
	if forks == nil {
		return 0
	}
	epoch, fragment, counted := p.view.Epoch(tx), p.view.fragment(tx), map[sign.PublicKey]bool{}
	for i := fragment.Len() - 1; i >= 0 && !p.isOld(tx, fragment.At(i).Tip()); i-- {
		if author := forks.Author(fragment.At(i)); !counted[author] {
			counted[author] = true
			weight += epoch.WeightOf(author)
		}
	}
	return weight
}

// oldestFor returns the height that this node names to a peer as that of its oldest block. A stranded
// sentry has no block that leads to the network's chain, so it tells the private peers on its own chain
// that its blocks begin K beyond its tip. They then stop producing if most of their sentries say so, the
// sentry's final block stands still, and it can take a snapshot. The sentry's peers keep K blocks, so a
// validator that follows them through another sentry has about reached that height.
func (p *pruning) oldestFor(tx *stm.Tx, peer p2p.PeerID) chain.BlockNo {
	// A private peer that is far behind can still use our old blocks.
	if slices.Contains(p.private, peer) && !p.disjoint(tx, peer) && p.strandedAsSentry(tx) {
		return p.view.Tip(tx).BlockNo + chain.BlockNo(p.cfg.K)
	}
	return p.view.chain.Base(tx).BlockNo
}

// mayBeSentry reports whether the node has a key under a protocol without votes, and a peer is configured
// and no validator. A sentry adopts the node's private fork, so only its answers show that both lag.
func (p *pruning) mayBeSentry(tx *stm.Tx, peer p2p.PeerID) bool {
	if p.cfg.votesFinalize() || p.cfg.Engine.Key.IsZero() {
		return false
	}
	return p.links.conduct.configured(peer) && p.links.conduct.weightOf(tx, peer) == 0
}
