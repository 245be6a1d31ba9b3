package host

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/internal/wire"
)

// body is a body in memory.
type body struct {
	wire.Body
	hash      chain.Hash
	raw       []byte // nil if it is over the limit
	malformed error

	// These belong to the host's task.
	valid   bool
	decided bool
	named   bool   // by a vertex of a DAG, with which it is dropped
	key     []byte // in the store, or nil
	since   uint64 // the applied height when it came
}

const (
	// pendingMax bounds the undecided ancestors of a body. Requests beyond it wait for a decision.
	pendingMax = 4096
	// patienceHeights is for how many decisions a request or a valid body without a position is kept.
	patienceHeights = 256
)

func (p *family) decodeBody(hash chain.Hash, raw []byte) *body {
	w, err := p.Format.DecodeBody(raw)
	if err != nil {
		return &body{hash: hash, raw: raw, malformed: malformed(err)}
	}
	return &body{Body: w, hash: hash, raw: raw}
}

func payloadsOf(bodies []*body) [][]byte {
	payloads := make([][]byte, len(bodies))
	for i, b := range bodies {
		payloads[i] = b.Payload
	}
	return payloads
}

// need returns a body and keeps it until the next plan. If it returns nil, the body is fetched.
func (h *runner) need(hash chain.Hash) *body {
	b := h.bodies[hash]
	if b == nil && !h.needed[hash] {
		h.missing = append(h.missing, hash)
	}
	h.needed[hash] = true
	return b
}

func (h *runner) lacks(hash chain.Hash) bool { return h.needed[hash] && h.bodies[hash] == nil }

// offerBody takes a peer's body if it is missing. checked is trusted: it must be the hash of raw, or nil.
func (h *runner) offerBody(raw []byte, checked *chain.Hash) {
	if len(h.missing) == 0 || len(raw) > BodyBytesMax {
		h.status.Stats.Dropped++
		return
	}
	if checked == nil {
		checked = new(chain.HashOf(raw))
	}
	switch hash, limit := *checked, h.config.Limits.BodyBytes; {
	case !h.lacks(hash):
		h.status.Stats.Dropped++
	case len(raw) > limit: // if it is decided, it comes again with its certificate
		h.addBody(&body{hash: hash, malformed: fmt.Errorf("body of %d bytes, limit is %d", len(raw), limit)})
	default:
		h.addBody(h.family.decodeBody(hash, raw))
	}
}

// addBody returns the one copy of b that the host holds.
func (h *runner) addBody(b *body) *body {
	if known := h.bodies[b.hash]; known != nil {
		return known
	}
	b.since, h.bodies[b.hash] = h.tip.height, b
	h.changed.bodies, h.replan = true, true
	return b
}

// markValid keeps a body and its ancestors until a decision rules them out.
func (h *runner) markValid(pending []*body, b *body) {
	for _, ancestor := range pending {
		h.growTree(h.addBody(ancestor))
		h.storeBody(h.addBody(ancestor))
	}
	if b = h.addBody(b); !b.valid && h.gate.epoch.Voting() {
		h.unstoreBody(b)
	}
	b.valid = true
	h.growTree(b)
	h.storeBody(b)
}

func (h *runner) growTree(b *body) {
	if height, ok := h.tree.Height(b.Parent); ok && height+1 == b.Height && !h.tree.Has(b.hash) {
		_ = h.tree.Add(b.hash, b.Parent) // its conditions hold
	}
}

func (h *runner) storeBody(b *body) {
	if b.key == nil && b.raw != nil && h.gate.epoch.Voting() {
		b.key = h.keys.body(b)
		h.journal.put(b.key, b.raw)
	}
}

func (h *runner) unstoreBody(b *body) {
	if b.key != nil {
		h.journal.delete(b.key)
		b.key = nil
	}
}

func (h *runner) useless(b *body) bool {
	if h.traits.Merges && b.valid && !b.decided && !b.named && h.tip.height-b.since < patienceHeights {
		return false
	}
	return !h.needed[b.hash] && (!h.tree.Has(b.hash) || b.hash == h.tree.Root())
}

func (h *runner) dropBodies(ctx context.Context, useless func(*body) bool) {
	var dropped []*body
	for _, b := range h.bodies {
		if useless(b) {
			dropped = append(dropped, b)
		}
	}
	slices.SortFunc(dropped, compareBodies)
	for _, b := range dropped {
		delete(h.bodies, b.hash)
		h.unstoreBody(b)
		h.changed.bodies = true
		if b.valid && !b.decided {
			h.status.Stats.Discarded++
			h.emit(ctx, b.event(EventDiscarded))
		}
	}
}

func compareBodies(a, b *body) int {
	return cmp.Or(cmp.Compare(a.Height, b.Height), bytes.Compare(a.hash[:], b.hash[:]))
}

func (b *body) event(kind EventKind) Event {
	return Event{Kind: kind, Height: b.Height, Body: b.hash, Parent: b.Parent}
}

func (h *runner) servedBodies() map[chain.Hash][]byte {
	served := make(map[chain.Hash][]byte, len(h.bodies))
	for hash, b := range h.bodies {
		if b.raw != nil {
			served[hash] = b.raw
		}
	}
	return served
}

// recallBodies reads the undecided bodies from the store.
func (h *runner) recallBodies() error {
	var all []*body
	for _, section := range []string{validBodyKeys, otherBodyKeys} {
		for e, err := range h.config.Store.Scan(h.keys.section(section)) {
			if err != nil {
				return err
			}
			b := h.addBody(h.family.decodeBody(chain.HashOf(e.Value), e.Value))
			if b.key != nil {
				h.journal.delete(e.Key)
				continue
			}
			// A verdict on placeholders and evidence may be of an epoch that has ended.
			b.valid = section == validBodyKeys && !b.Void && (len(b.Evidence) == 0 || b.Evidence[0][0].Epoch == h.tip.epoch)
			b.key, b.decided, all = e.Key, b.Height != 0 && b.Height <= h.tip.height, append(all, b)
		}
	}
	slices.SortFunc(all, compareBodies)
	for _, b := range all {
		h.growTree(b)
	}
	return nil
}

// outlook says whether the application can work at a position.
type outlook uint8

const (
	positionReady    outlook = iota
	positionWaits            // for a body or a decision
	positionRuledOut         // it does not extend the tip
)

// locate returns the undecided ancestors of a position, given as in Build, oldest first.
func (h *runner) locate(height uint64, parent chain.Hash) (pending []*body, _ outlook) {
	next := h.tip.height + 1
	if h.traits.Merges {
		return nil, positionReady
	}
	if parent == (chain.Hash{}) {
		if height = cmp.Or(height, h.tip.start); height > next {
			return nil, positionWaits
		}
		parent = h.tip.value
	}
	for parent != h.tip.value { // height is that of parent's child, or 0 if it is not known
		if height != 0 && height <= next {
			return nil, positionRuledOut
		}
		if height > next+pendingMax {
			return nil, positionWaits
		}
		b := h.need(parent)
		if b == nil {
			return nil, positionWaits
		}
		if b.malformed != nil || b.Height < next || height != 0 && b.Height != height-1 {
			return nil, positionRuledOut
		}
		pending, height, parent = append(pending, b), b.Height, b.Parent
	}
	switch {
	case height != 0 && height != next:
		return nil, positionRuledOut
	case len(pending) > 0 && !h.traits.Speculates:
		return nil, positionWaits
	}
	slices.Reverse(pending)
	return pending, positionReady
}

// positionAfter returns the height and the parent of a body on top of pending.
func (h *runner) positionAfter(pending []*body) (uint64, chain.Hash) {
	switch n := len(pending); {
	case h.traits.Merges:
		return 0, chain.Hash{}
	case n > 0:
		return pending[n-1].Height + 1, pending[n-1].hash
	}
	return h.tip.height + 1, h.tip.value
}
