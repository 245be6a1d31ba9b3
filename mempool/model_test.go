package mempool

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm"
)

// model is the pool as its package comment says it, without any thought of cost or concurrency.
type model struct {
	k       int
	limits  Limits
	state   *book // of the tip
	path    []chain.Block
	pending []*known
	locals  []*known            // the journal, in its order
	horizon chain.BlockNo       // blocks up to this one were not read
	reads   bool                // a transaction for which there is no room, since it might be worth it
	bridges bool                // the pool has Config.BlockAt
	unsure  map[chain.Hash]bool // refused after blocks that were not read

	receipts   map[chain.Hash]bool // entries that have ended after they ran, or in doubt
	takenAt    chain.Tip           // the tip at which the journal last took a pending transaction
	spareTaken bool                // one of those found it full
	lates      int                 // transactions that have become local in their blocks
}

// known is a transaction that the model has.
type known struct {
	op
	local bool
	stage Stage
	at    chain.Tip
	since chain.BlockNo // of a refused one: the height at which it first was
	late  int           // of an included one that became local in its block: the model's lates then
}

func (m *model) find(id chain.Hash) *known {
	for _, k := range slices.Concat(m.pending, m.locals) {
		if k.id() == id {
			return k
		}
	}
	return nil
}

func (m *model) tip() chain.Tip {
	if len(m.path) == 0 {
		return genesis
	}
	return m.path[len(m.path)-1].Header.Tip()
}

// included finds a transaction on the chain.
func (m *model) included(id chain.Hash) (chain.Tip, bool) {
	for _, b := range m.path {
		if slices.ContainsFunc(opsOf(b), func(o op) bool { return o.id() == id }) {
			return b.Header.Tip(), true
		}
	}
	return chain.Tip{}, false
}

func opsOf(b chain.Block) (out []op) {
	raws, _ := bank{}.Transactions(b)
	for _, raw := range raws {
		o, _ := bank{}.Parse(raw)
		out = append(out, o)
	}
	return out
}

// valid keeps what is valid in order, and gives the rest to refused.
func (m *model) valid(ks []*known, refused func(*known)) (*book, []*known) {
	s, out := m.state, []*known(nil)
	for _, k := range ks {
		if next, err := (bank{}).Check(s, k.op); err == nil {
			s, out = next, append(out, k)
		} else {
			refused(k)
		}
	}
	return s, out
}

func bytesOf(ks []*known) (n int) {
	for _, k := range ks {
		n += len(k.raw())
	}
	return n
}

// add is Submit or Offer.
func (m *model) add(o op, own bool) error {
	err := m.admit(o, own)
	if err == nil {
		delete(m.unsure, o.id())
	}
	if own && err == ErrRefused && (m.unsure[o.id()] || m.receipts[o.id()]) {
		return ErrUnsure
	}
	return err
}

func (m *model) admit(o op, own bool) error {
	id := o.id()
	k := m.find(id)
	at, on := m.included(id)
	on = on && at.BlockNo > m.horizon
	switch {
	case k != nil && k.stage == Refused:
		return ErrRefused
	case !own && (k != nil || on):
		return ErrKnown
	case k != nil && k.local, k == nil && on && int(m.tip().BlockNo-at.BlockNo) >= m.k:
		return nil
	}
	fits := len(m.locals) < m.limits.LocalMax && bytesOf(m.locals)+len(o.raw()) <= m.limits.BytesMax
	if k == nil && !on {
		spare := !fits && (m.takenAt != m.tip() || len(m.pending) == 0 && !m.spareTaken)
		fits = fits || spare
		if o.Bad && m.reads && (!own || fits) {
			return ErrMalformed
		}
		if len(m.pending) >= m.limits.CountMax || bytesOf(m.pending)+len(o.raw()) > m.limits.BytesMax || own && !fits {
			return ErrFull
		}
		if o.Bad {
			return ErrMalformed
		}
		s, _ := m.valid(m.pending, nil)
		if _, err := (bank{}).Check(s, o); err != nil {
			return ErrRefused
		}
		k = &known{op: o, stage: Pending}
		m.pending = append(m.pending, k)
		if own {
			m.takenAt, m.spareTaken = m.tip(), spare || m.spareTaken && m.takenAt == m.tip()
		}
	} else if own && !fits {
		return ErrFull
	}
	if own {
		if k == nil {
			m.lates++
			k = &known{op: o, stage: Included, at: at, late: m.lates}
		}
		k.local = true
		m.locals = append(m.locals, k)
	}
	return nil
}

// move is the selection's. Of removed blocks that are hidden only local transactions return.
func (m *model) move(path []chain.Block, state *book, hidden bool) {
	n := 0
	for n < len(path) && n < len(m.path) && path[n].Point() == m.path[n].Point() {
		n++
	}
	if n == len(path) && n == len(m.path) {
		return
	}
	removed, added := m.path[n:], path[n:]
	m.path, m.state = path, state
	rollback := len(removed) > 0
	anchor := max(len(path)-m.k, 0)
	blind := n < anchor && !m.bridges // what both chains hold is not in sight
	if blind {
		removed, added, rollback = nil, path[anchor:], true
		m.horizon = chain.BlockNo(anchor)
	}
	var all []*known
	for _, b := range removed {
		for _, k := range m.locals {
			if hidden && k.stage == Included && k.at == b.Header.Tip() {
				all = append(all, k)
			}
		}
		for _, o := range opsOf(b) {
			if k := m.find(o.id()); k != nil && !hidden {
				all = append(all, k)
			} else if !hidden {
				all = append(all, &known{op: o, stage: Included})
			}
		}
	}
	all = append(all, m.pending...)
	for _, k := range m.locals {
		if k.stage == Refused || blind && k.stage == Included {
			all = append(all, k)
		}
	}
	in := map[chain.Hash]chain.Tip{}
	for _, b := range added {
		for _, o := range opsOf(b) {
			in[o.id()] = b.Header.Tip()
			delete(m.unsure, o.id())
		}
	}
	all = slices.DeleteFunc(all, func(k *known) bool {
		at, ok := in[k.id()]
		if ok {
			k.stage, k.at = Included, at
		}
		return ok
	})
	for _, k := range m.locals { // one that an earlier move found included may be in another block now
		if at, ok := in[k.id()]; ok {
			k.stage, k.at, k.late = Included, at, 0
		}
	}
	m.settle(all, rollback, blind)
}

// settle makes the new content of what may stay.
func (m *model) settle(all []*known, rollback, missed bool) {
	for _, k := range all {
		m.unsure[k.id()] = m.unsure[k.id()] || missed
	}
	refuse := func(k *known) {
		if k.stage != Refused { // no fork begins its K blocks again
			k.since = m.tip().BlockNo
		}
		if k.stage != Refused || rollback {
			k.at = m.tip()
		}
		k.stage = Refused
	}
	for fits := false; !fits; {
		_, m.pending = m.valid(all, refuse)
		fits = true
		for _, spare := range []bool{m.reads, false} { // who knows the parts spares what local ones need
			for i := len(m.pending) - 1; i >= 0 && (len(m.pending) > m.limits.CountMax || bytesOf(m.pending) > m.limits.BytesMax); i-- {
				k := m.pending[i]
				needed := slices.ContainsFunc(m.pending[i:], func(o *known) bool { return o.local && o.Account == k.Account })
				if !k.local && !(spare && needed) {
					m.pending, fits = slices.Delete(m.pending, i, i+1), false
					all = slices.DeleteFunc(all, func(o *known) bool { return o == k })
					k.stage, k.at = Refused, m.tip()
				}
			}
		}
	}
	for _, k := range m.pending {
		k.stage, k.at = Pending, chain.Tip{}
		delete(m.unsure, k.id())
	}
	m.locals = slices.DeleteFunc(m.locals, func(k *known) bool {
		from := k.at.BlockNo
		if k.stage == Refused {
			from = k.since
		}
		ends := k.stage != Pending && m.tip().BlockNo >= from+chain.BlockNo(m.k)
		if ends && (k.stage == Included || m.unsure[k.id()]) {
			m.receipts[k.id()] = true
		}
		return ends
	})
}

// restart is a crash: what is not in the journal is gone.
func (m *model) restart() {
	m.pending, m.takenAt, m.spareTaken = nil, chain.Tip{}, false
	m.horizon = chain.BlockNo(max(int(m.tip().BlockNo)-m.k, 0))
	if m.bridges && len(m.locals) > 0 {
		m.horizon = 0
	}
	// The chain has stood still, so only the journal's earlier doubts remain, while blocks are unread.
	maps.DeleteFunc(m.unsure, func(id chain.Hash, _ bool) bool { return m.find(id) == nil || m.horizon == 0 })
	var all []*known
	for _, k := range m.locals {
		if at, on := m.included(k.id()); on && at.BlockNo > m.horizon {
			k.stage, k.at, k.late = Included, at, 0
			continue
		}
		k.stage = Pending
		all = append(all, k)
	}
	m.settle(all, true, false)
}

// preview is what a Snapshot holds on a selection to which the pool has not moved yet.
func (m *model) preview(path []chain.Block, state *book) []chain.Hash {
	var all []*known
	for n, b := range m.path {
		if n < len(path) && path[n].Point() == b.Point() {
			continue
		}
		var block []*known
		for _, o := range opsOf(b) {
			if k := m.find(o.id()); k != nil && k.stage == Included {
				block = append(block, k)
			}
		}
		slices.SortStableFunc(block, func(a, b *known) int { return a.late - b.late })
		all = append(all, block...)
	}
	_, valid := (&model{state: state}).valid(append(all, m.pending...), func(*known) {})
	out := []chain.Hash{}
	for _, k := range valid {
		out = append(out, k.id())
	}
	return out
}

// same compares the pool with the model.
func (m *model) same(tx *stm.Tx, p *testPool) error {
	var want []chain.Hash
	for _, k := range m.pending {
		want = append(want, k.id())
	}
	s := p.Snapshot(tx)
	if got := ids(s); !slices.Equal(got, want) {
		var about []string
		for _, k := range slices.Concat(m.pending, m.locals) {
			about = append(about, fmt.Sprintf("%+v: %+v", k, p.Status(tx, k.id())))
		}
		return fmt.Errorf("content %d of %v: %q", len(got), m.tip(), about)
	}
	st := p.Stats(tx)
	if s.SizeBytes != bytesOf(m.pending) || s.Len != len(want) || st.Count != s.Len || st.SizeBytes != s.SizeBytes || st.Local != len(m.locals) {
		return fmt.Errorf("%d pending, %d bytes, %+v instead of %d local", s.Len, s.SizeBytes, st, len(m.locals))
	}
	ticket := uint64(0)
	for _, id := range want {
		next, got, _, ok := p.After(tx, ticket)
		if !ok || got != id || next <= ticket {
			return fmt.Errorf("after ticket %d: %v, ticket %d instead of %v", ticket, got, next, id)
		}
		ticket = next
	}
	if _, _, _, more := p.After(tx, ticket); more {
		return errors.New("a ticket after the last")
	}
	for _, k := range slices.Concat(m.pending, m.locals) {
		want := Status{Stage: k.stage, At: k.at}
		if m.unsure[k.id()] {
			want = Status{}
		}
		if st := p.Status(tx, k.id()); st.Stage != want.Stage || st.At != want.At || (st.Err != nil) != (k.stage == Refused) || !p.Has(tx, k.id()) {
			return fmt.Errorf("%+v: %+v", k, st)
		}
	}
	return nil
}
