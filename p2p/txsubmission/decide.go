package txsubmission

import (
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/gate"
)

// plan is what a session has decided: to ask for run, which it has leased (nil: for nothing), whereupon the oldest done pending ids are settled.
type plan struct {
	done  int
	known int         // of those done, what the sink has
	vain  bool        // one of those done will never be asked for
	run   []Announced // in the server's order
	lease *gate.Lease[chain.Hash]

	blocked bool // only another session's lease keeps it from the oldest pending id
}

// decide finds and leases what to ask of this session's peer next; it retries while the session pauses or the oldest pending id finds no room.
func (p *pull) decide(tx *stm.Tx) plan {
	tx.Check(env.Reached(tx, p.conduct.until))
	c := p.client
	leased := p.heededLeases(tx)
	out := plan{run: p.draft.run[:0]}
	p.draft.reset()
	bytes := 0
scan:
	for _, a := range p.pending {
		switch {
		case p.sink.Has(tx, a.ID):
			out.known++
		case int(a.Bytes) > c.cfg.TxBytesMax:
			out.vain = true
		case !p.fits(tx, a, bytes+int(a.Bytes)):
			break scan // those behind may depend on it
		case leased(a.ID):
			out.blocked = out.done == 0
			break scan
		default:
			out.run = append(out.run, a)
			p.draft.add(a.ID)
			bytes += int(a.Bytes)
		}
		out.done++
	}
	tx.Check(out.done > 0 || out.blocked)
	if len(out.run) > 0 {
		out.lease = p.ownLeases().Take(tx, c.cfg.LeaseFor, p.draft.ids...)
	}
	return out
}

// fits says whether a may join the request, which then asks for bytes. The first is measured by itself, so that one always may.
func (p *pull) fits(tx *stm.Tx, a Announced, bytes int) bool {
	cfg := &p.client.cfg
	return !p.draft.mayHave(a.ID) && (len(p.draft.ids) == 0 || bytes <= cfg.BytesMax) && p.sink.Room(tx, min(bytes, cfg.TxBytesMax))
}

// draft is the memory in which decide builds a request. Each run of decide starts it anew.
type draft struct {
	run      []Announced // of the last request, for reuse
	ids      []chain.Hash
	prefixes map[[8]byte]struct{} // of ids
}

func (d *draft) reset() {
	d.ids = d.ids[:0]
	clear(d.prefixes)
}

func (d *draft) add(id chain.Hash) {
	if d.prefixes == nil {
		d.prefixes = map[[8]byte]struct{}{}
	}
	d.ids, d.prefixes[[8]byte(id[:])] = append(d.ids, id), struct{}{}
}

// mayHave reports whether an ID was added. A false positive only moves it to the next request.
func (d *draft) mayHave(id chain.Hash) bool {
	_, ok := d.prefixes[[8]byte(id[:])]
	return ok
}
