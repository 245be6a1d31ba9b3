package node

import (
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/internal/bootstrap"
	"github.com/synodkit/synod/stm"
)

const (
	// blocksPerSlotMax of one author are fetched. The second carries the evidence to other nodes, and
	// lets the owner of a stolen Praos key outbid the thief.
	blocksPerSlotMax = 2

	slotHeadersAhead = 8 // of the tip; higher ones are not remembered
	slotHeadersMax   = 256
)

// slotHeaders remembers the first headers of each author and slot near the tip. A leader can sign any
// number, each better than the last, and every node would execute and pass on all of them. Further ones
// are fetched only once a block extends them, which also unites nodes that hold different ones.
type slotHeaders struct {
	view  *chainView
	first *stm.Var[[]*chain.Header]
}

func newSlotHeaders(view *chainView) slotHeaders {
	return slotHeaders{view, stm.NewVar[[]*chain.Header](nil).Label("node.slotHeaders")}
}

func (s slotHeaders) author(h *chain.Header) sign.PublicKey { return s.view.cfg.Engine.Forks.Author(h) }

// note records a checked header.
func (s slotHeaders) note(tx *stm.Tx, h *chain.Header) {
	first := s.first.Get(tx)
	if slices.ContainsFunc(first, func(other *chain.Header) bool { return other.Hash() == h.Hash() }) {
		return
	}
	height := s.view.Tip(tx).BlockNo
	if h.BlockNo() < height || h.BlockNo() > height+slotHeadersAhead || s.surplus(tx, h) {
		return
	}
	first = slices.DeleteFunc(slices.Clone(first), func(old *chain.Header) bool { return old.BlockNo() < height })
	s.first.Set(tx, append(first[max(0, len(first)+1-slotHeadersMax):], h))
}

// surplus reports whether enough other headers of the same author and slot came before h.
func (s slotHeaders) surplus(tx *stm.Tx, h *chain.Header) bool {
	others := 0
	for _, other := range s.first.Get(tx) {
		if other.Slot() == h.Slot() && other.Hash() != h.Hash() && s.author(other) == s.author(h) {
			others++
		}
	}
	return others >= blocksPerSlotMax
}

// trim returns a chain without the surplus headers at its end.
func (s slotHeaders) trim(tx *stm.Tx, f chain.Fragment) chain.Fragment {
	for f.Len() > 0 && s.surplus(tx, f.At(f.Len()-1)) {
		f = bootstrap.UpTo(f, f.Tip().BlockNo-1)
	}
	return f
}
