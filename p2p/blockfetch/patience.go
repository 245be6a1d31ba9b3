package blockfetch

import (
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm"
)

const (
	patienceMin = 100 * time.Millisecond // no answer is late before
	againFree   = 2 << 20                // bytes that may be asked for again before anything has come
	againShare  = 8                      // and of how many that came one more
)

// late asks again for what is missing from i on and owed, if another peer should have brought it twice by now, or, where that would cost too much, once it is late by
// PatienceMax. With each time that a body is asked for patience grows, up to that.
func (d *decision) late(tx *stm.Tx, theirs *offered, i int) {
	by := d.soonest(tx, theirs.At(i))
	if by == nil {
		return
	}
	r, times := d.owes(theirs.At(i))
	ask := d.run(tx, by, theirs, i)
	bytes := ask.bytes()
	patience := min(d.c.cfg.PatienceMax, time.Duration(times)*(patienceMin+2*d.takes(tx, by, bytes)))
	sum := d.c.account.Get(tx)
	if sum.Again+uint64(bytes) > againFree+sum.Brought/againShare {
		patience = d.c.cfg.PatienceMax
	}
	if d.reached(r.since.Add(patience)) {
		d.to, d.ask, d.again = by.fetch, ask, bytes
	}
}

// soonest is who should bring a body first, of those that can be asked and have it; nil if there is nobody. What is known of peers is read only if there is a
// choice, so that a new measurement wakes nobody.
func (d *decision) soonest(tx *stm.Tx, h *chain.Header) (by *offer) {
	var least time.Duration
	_, owed := d.owes(h)
	tip, has := h.Tip(), -1 // the chain last found to hold it
	for i := range d.offers {
		o := &d.offers[i]
		if !o.idle || o.chain != has && !d.holds(o, &tip) {
			continue
		}
		has = o.chain
		if by == nil {
			by = o
			continue
		}
		if least == 0 {
			least = d.takes(tx, by, size(h))
		}
		order := d.compareReliability(o, by, owed)
		if t := d.takes(tx, o, size(h)); order < 0 || order == 0 && t < least {
			by, least = o, t
		}
	}
	return by
}

// spares is how long to wait before a slow peer is asked, if one eight times as quick may tell of the same soon: a quarter of the time that it takes, and once
// for each tip of its chain.
func (d *decision) spares(tx *stm.Tx, by *offer, h *chain.Header) time.Duration {
	if by.link.lately(d.now).answer < 2*patienceMin || by.rest.tip == d.chains[by.chain].tip {
		return 0
	}
	wait := d.takes(tx, by, size(h)) / 4
	for i := range d.offers {
		if o := &d.offers[i]; o.asked == nil && o.guilty == nil && d.takes(tx, o, size(h)) < wait/2 {
			return wait
		}
	}
	return 0
}

// takes is how long a peer should need to bring some bytes: as it did lately, or by its round trip.
func (d *decision) takes(tx *stm.Tx, o *offer, bytes int) time.Duration {
	l := o.link.lately(d.now)
	answer := l.answer
	if answer == 0 {
		answer = answerDefault
		if rtt, known := d.c.cfg.RTT(tx, o.peer); known {
			answer = rtt
		}
	}
	return l.takes(answer, bytes)
}
