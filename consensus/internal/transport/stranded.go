package transport

import (
	"time"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/stm"
)

// strandedAfter is how long the replica must stand at a pruned height, since one peer that keeps it is enough.
const strandedAfter = 5 * time.Second

// strandedWatch tells Config.Stranded when the peers have pruned the decision that the replica needs.
// It sets no alarm, since the requests for repair cause a turn at least every repairMax.
type strandedWatch struct {
	config  *Config
	seen    *replicaState
	clock   *turnClock
	effects *turnEffects
	peers   *peerSet
	catchUp *catchUp

	pruned   uint64 // the replica's next height while that is pruned, or 0
	since    time.Time
	reported uint64
}

func (w *strandedWatch) review() {
	if w.config.Stranded == nil {
		return
	}
	next := w.catchUp.nextHeight()
	fetched := w.catchUp.fetched[next] != nil // the replica is only slow to take it, and has its own reason for that
	if fetched || !w.isPruned(next) {
		w.pruned = 0
	} else if w.pruned != next {
		w.pruned, w.since = next, w.clock.now
	}
	height := w.pruned
	if w.clock.now.Sub(w.since) < strandedAfter {
		height = 0
	}
	if height != w.reported {
		w.reported = height
		w.effects.add(func(tx *stm.Tx) { w.config.Stranded(tx, height) })
	}
}

// isPruned reports whether members with a third of the weight have pruned a height. Without a session to
// any member, it takes the word of all other peers that are not behind. A single faulty peer
// could otherwise hide the true cause of a halt.
func (w *strandedWatch) isPruned(height uint64) bool {
	var pruned, kept bool
	for _, p := range w.peers.all {
		if s := p.source; s != nil && s.heights.last+1 >= height {
			pruned = pruned || s.heights.first > height
			kept = kept || s.heights.first <= height
		}
	}
	if !pruned || w.seen.members == nil {
		return false
	}
	members := consensus.NewTally[bool](w.seen.members)
	for _, p := range w.peers.all {
		if p.source == nil {
			continue
		}
		if i, ok := w.seen.members.Index(p.source.link.id); ok {
			members.Add(i, p.source.heights.first > height)
		}
	}
	if members.Any() == 0 {
		return !kept
	}
	return members.Has(true, consensus.OneThird)
}
