package relay

import (
	"sort"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p/chainsync"
	"github.com/synodkit/synod/stm"
)

// To the producers behind a node, each of its waits is a partition. So the waits are short and rare.
const (
	// outOfTouch is the time without a header after which the next one begins a wait for latecomers.
	outOfTouch = time.Minute

	// latecomerWait is how long a chain that is over K blocks ahead is held. The first chain to arrive
	// could otherwise be final before the next peer has connected.
	latecomerWait = 10 * time.Second

	// openingWait is how long after the first header all public chains are held while a dialled peer is
	// missing. A public peer that announces one block at a time is never far ahead, and could otherwise
	// make its chain final before any rival is there.
	openingWait = 2 * time.Second
)

// waits says until when further peers are awaited. It is zero before the first header.
type waits struct {
	latecomersUntil time.Time
	openingUntil    time.Time
	dialled         int // the opening ends early once there are so many rivals
}

// lastHeaders says when the latest headers arrived. Trusted peers have their own time, or a public
// peer could use up the wait for them and prevent every later one.
type lastHeaders struct{ ofAll, ofTrusted time.Time }

// noteHeader records a header's arrival, and begins the waits that it calls for. A node that has stayed
// in touch waits for no latecomer, since a small K and quick slots can put it over K blocks behind at any time.
func (b *blocks) noteHeader(tx *stm.Tx, trusted bool, dialled int) {
	now, last, w := env.Time(tx), b.lastHeaders.Get(tx), b.waits.Get(tx)
	previous := last.ofAll
	last.ofAll = now
	if trusted {
		previous, last.ofTrusted = last.ofTrusted, now
	}
	b.lastHeaders.Set(tx, last)

	wasInTouch := !previous.IsZero() && now.Sub(previous) <= outOfTouch
	hasOnlyPublicPeers := !trusted && dialled == 0 // no rival can come, so a wait would decide nothing
	if wasInTouch || hasOnlyPublicPeers {
		return
	}
	if w.openingUntil.IsZero() {
		w.openingUntil, w.dialled = now.Add(openingWait), dialled
	}
	w.latecomersUntil = now.Add(latecomerWait)
	b.waits.Set(tx, w)
}

func (b *blocks) awaitsLatecomers(tx *stm.Tx) bool {
	return !env.Reached(tx, b.waits.Get(tx).latecomersUntil)
}

func (b *blocks) isOpening(tx *stm.Tx) bool {
	w := b.waits.Get(tx)
	return !env.Reached(tx, w.openingUntil) && len(b.rivals.Get(tx)) < w.dialled
}

// heightWhileWaiting returns how far the waits for further peers let a candidate be fetched.
//
// Even blocks that are not final yet are held. One block of our own could make them final, and they could
// bring our tip so close to a stray's that its chain would no longer be far ahead.
func (b *blocks) heightWhileWaiting(tx *stm.Tx, c *chainsync.Candidate) chain.BlockNo {
	switch {
	case b.isOpening(tx) && !b.isEssential(tx, c.Peer()):
		return 0
	case b.awaitsLatecomers(tx) && b.isFarAhead(tx, c):
		return b.heightToLeaveFork(c.Fragment(tx), b.selection(tx))
	}
	return c.Fragment(tx).Tip().BlockNo
}

// heightToLeaveFork returns how much of a held chain this node needs to switch to it, or 0 if our tip is on it.
// The producers behind a waiting node go on, and would otherwise make its fork final.
func (b *blocks) heightToLeaveFork(held, ours chain.Fragment) chain.BlockNo {
	if _, shared := held.Index(ours.Tip().Point); shared {
		return 0
	}
	// If blocks have weights, one block more than ours may not be enough.
	least := ours.Tip().BlockNo + 1
	further := sort.Search(int(max(held.Tip().BlockNo, least)-least), func(i int) bool {
		return b.chain.BetterChain(upTo(held, least+chain.BlockNo(i)), ours)
	})
	height := least + chain.BlockNo(further)
	if b.forksDeep(held, ours) {
		return height
	}
	// Our fork is far from final, so it is no reason to make a long chain of light blocks final.
	return min(height, b.heightPastFork(held, ours))
}
