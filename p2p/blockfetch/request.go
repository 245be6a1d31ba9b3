package blockfetch

import (
	"math"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm"
)

// request is a run of bodies that a peer owes.
type request struct {
	run   []*chain.Header // consecutive, at least one
	since time.Time
	tip   chain.Tip // of the peer's candidate
}

// holds is whether a block is one of the run.
func (r *request) holds(h *chain.Header) bool {
	i := int(h.BlockNo()) - int(r.run[0].BlockNo())
	return i >= 0 && i < len(r.run) && r.run[i].Hash() == h.Hash()
}

// rest is how many headers of a chain, from one of the run on, are of the run.
func (r *request) rest(theirs *offered, i int) int {
	last := r.run[len(r.run)-1].Tip()
	if holds(&theirs.Fragment, &last) {
		return int(last.BlockNo-theirs.At(i).BlockNo()) + 1
	}
	return 1 // a fork within it
}

func (r *request) bytes() (n int) {
	for _, h := range r.run {
		n += size(h)
	}
	return n
}

func size(h *chain.Header) int { return int(h.Fields().BodySize) }

// stretch is how long a request should take at most.
const stretch = time.Second

// run is a request to a peer for what is missing of a chain from i on, as far as it is owed as the first of it is: by nobody, or by the same.
func (d *decision) run(tx *stm.Tx, by *offer, theirs *offered, i int) *request {
	r, times := d.owes(theirs.At(i))
	cfg, bytes, has := &d.c.cfg, 0, &d.chains[by.chain]
	most := min(cfg.BytesMax, int(min(by.link.lately(d.now).bytesPerSecond()*stretch.Seconds(), math.MaxInt32)))
	ask := &request{since: d.now, tip: has.tip}
	for ; i < theirs.Len() && len(ask.run) < cfg.RangeMax; i++ {
		h := theirs.At(i)
		tip := h.Tip()
		bytes += size(h)
		if len(ask.run) > 0 {
			owed, n := d.owes(h)
			if bytes > most || owed != r || n != times || has != theirs && !holds(&has.Fragment, &tip) || cfg.Has(tx, h.Hash()) || cfg.Invalid(tx, h.Hash()) != nil {
				break
			}
		}
		ask.run = append(ask.run, h)
	}
	return ask
}

// owes is the newest request for a body, and how many there are.
func (d *decision) owes(h *chain.Header) (newest *request, times int) {
	for _, r := range d.owed {
		if r.holds(h) {
			if times++; newest == nil || r.since.After(newest.since) {
				newest = r
			}
		}
	}
	return newest, times
}

// busy is how many ranges are coming, without those that have come from others meanwhile, and those that nobody waits for any more.
func (d *decision) busy(tx *stm.Tx) (n int) {
	for _, r := range d.owed {
		last := r.run[len(r.run)-1]
		if newest, _ := d.owes(last); newest == r && !d.c.cfg.Has(tx, last.Hash()) && !d.reached(r.since.Add(d.c.cfg.PatienceMax)) {
			n++
		}
	}
	return n
}
