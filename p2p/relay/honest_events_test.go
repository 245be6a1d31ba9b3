package relay_test

import (
	"slices"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
)

// launch starts all hosts. One that the others can do without may start late.
func (w *honestWorld) launch() {
	for _, h := range w.hosts {
		h.up = true
	}
	late := oneOf(w.rand, w.hosts...)
	late.up = w.rand.IntN(3) > 0 || !w.isSpare(late)
	for _, h := range w.hosts {
		if h.up {
			w.boot(h)
		}
	}
	w.watch(recoveryTime + within(w.rand, launchTime-recoveryTime))
	if !late.up {
		w.watch(w.drawOutage())
		w.log("%s starts", late.id)
		w.boot(late)
		w.watch(recoveryTime + within(w.rand, 10*time.Second))
	}
}

// disturb causes one fault that the network must survive, and ends it.
func (w *honestWorld) disturb() {
	for range 10 {
		h := oneOf(w.rand, w.hosts...)
		if event := oneOf(w.rand, w.retire, w.restart, w.restart, w.restart, w.partition, w.partition); h.up && event(h) {
			return
		}
	}
}

// retire stops a host for good, if the others can do without it. The events report whether they took place.
func (w *honestWorld) retire(h *host) bool {
	if !w.isSpare(h) || !w.isBackedUp(h) {
		return false
	}
	if w.rand.IntN(3) > 0 {
		w.log("%s loses power", h.id)
		h.vanished = true
		must(0, w.net.Vanish(w.ctx, h.id))
	} else {
		w.log("%s retires", h.id)
	}
	w.kill(h)
	return true
}

func (w *honestWorld) restart(h *host) bool {
	losesStore := w.rand.IntN(3) == 0 && !h.leads() && w.isSpare(h) && !w.hasPruningPeer(h)
	h.up = false
	outage := w.drawOutage()
	h.up = true
	if outage < 0 {
		return false
	}
	w.log("%s is killed", h.id)
	w.kill(h)
	w.watch(outage)
	if losesStore {
		w.log("%s loses its store", h.id)
		h.store = nil
	}
	w.log("%s restarts", h.id)
	w.boot(h)
	if w.rand.IntN(2) == 0 {
		w.interruptCatchUp(h)
	}
	return true
}

// interruptCatchUp retires a peer that a host dials, about when that peer sends its first headers.
func (w *honestWorld) interruptCatchUp(h *host) {
	for _, peer := range slices.Backward(w.hosts) { // the distant one comes first
		if !peer.up || !slices.Contains(h.dial, string(peer.id)) || !w.isSpare(peer) {
			continue
		}
		latency := w.latency
		if peer.distant || h.distant {
			latency = distantLatency
		}
		w.watch(3*latency + within(w.rand, 6*latency))
		w.retire(peer)
		return
	}
}

func (w *honestWorld) partition(first *host) bool {
	var side []p2p.PeerID
	for _, h := range w.hosts {
		h.parted = h == first || w.rand.IntN(4) == 0
		if h.parted {
			side = append(side, h.id)
		}
	}
	outage := w.drawOutage()
	if outage >= 0 {
		w.log("%v are cut off", side)
		must(0, w.net.Part(w.ctx, side...))
		w.watch(outage)
		w.log("the partition heals")
		must(0, w.net.Heal(w.ctx))
		w.calmFrom = env.Now(w.ctx).Add(catchUpTime)
	}
	for _, h := range w.hosts {
		h.parted = false
	}
	return outage >= 0
}

// drawOutage returns for how long the present groups stay apart. It is negative if they must not part at all.
func (w *honestWorld) drawOutage() time.Duration {
	limit := w.outageMax()
	if groups := w.groups(); len(groups) > 1 && leadersOf(groups[1]) > 0 {
		limit = min(limit, w.apartMax(leadersOf(groups[1])))
	}
	if limit < 0 {
		return limit
	}
	return oneOf(w.rand, limit, within(w.rand, limit))
}

// isSpare reports whether the other hosts stay connected without a running one, and keep a leader.
func (w *honestWorld) isSpare(h *host) bool {
	h.up = false
	groups := w.groups()
	h.up = true
	return len(groups) == 1 && len(groups[0]) > 1 && leadersOf(groups[0]) > 0
}

// hasPruningPeer reports whether a peer of a host may lack the oldest blocks, and so rightly turn a new node away.
func (w *honestWorld) hasPruningPeer(h *host) bool {
	return slices.ContainsFunc(w.hosts, func(peer *host) bool { return peer.retain > 0 && areLinked(h, peer) })
}

// isBackedUp reports whether another running host has all but the newest blocks of a host's chain.
func (w *honestWorld) isBackedUp(h *host) bool {
	return slices.ContainsFunc(w.hosts, func(other *host) bool {
		return other != h && other.up && weightOf(w.selection(other))+uint64(w.spread)*lightest >= weightOf(w.selection(h))
	})
}

// groups returns the running hosts that can reach each other, those with the most leaders first.
func (w *honestWorld) groups() (groups [][]*host) {
	placed := map[*host]bool{}
	for _, first := range w.hosts {
		if !first.up || placed[first] {
			continue
		}
		group := []*host{first}
		placed[first] = true
		for i := 0; i < len(group); i++ {
			for _, h := range w.hosts {
				if h.up && !placed[h] && areLinked(h, group[i]) {
					group, placed[h] = append(group, h), true
				}
			}
		}
		groups = append(groups, group)
	}
	slices.SortStableFunc(groups, func(a, b []*host) int { return leadersOf(b) - leadersOf(a) })
	return groups
}

func areLinked(a, b *host) bool {
	return a.parted == b.parted && (slices.Contains(a.dial, string(b.id)) || slices.Contains(b.dial, string(a.id)))
}

func leadersOf(group []*host) (count int) {
	for _, h := range group {
		if h.leads() {
			count++
		}
	}
	return count
}
