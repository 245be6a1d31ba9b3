package host

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/internal/bodies"
	"github.com/synodkit/synod/consensus/host/internal/decisions"
	"github.com/synodkit/synod/consensus/host/internal/gate"
	"github.com/synodkit/synod/consensus/internal/wire"
)

// Links is the place of a fact in a DAG. See Admission.Links.
type Links struct {
	ID      chain.Hash   `json:"id"`
	Parents []chain.Hash `json:"parents"` // the IDs of facts in earlier rounds
	Leader  bool         `json:"leader"`  // its author leads the round
}

// Vertex is a fact of a DAG in [Status].
type Vertex struct {
	Links
	Round  uint64     `json:"round"`
	Member int        `json:"member"`
	Body   chain.Hash `json:"body"`
	Height uint64     `json:"height"` // of the decision that has ordered it, or 0
}

// Status.DAG has about so many rounds, and at most so many vertices.
const (
	shownRounds      = 16
	shownVerticesMax = 1024
)

func (v *Vertex) markOrdered(d *decisions.Decision) {
	if v.Height == 0 && slices.ContainsFunc(d.Decoded, func(b *bodies.Body) bool { return b.Hash == v.Body }) {
		v.Height = d.Height
	}
}

// dagShape is a batchShape whose bodies belong to vertices. Each is stamped with its builder's state.
type dagShape struct{ batchShape }

// stamp is the state in the envelope of a vertex's body, which has no height of its own.
func stamp(height uint64, state chain.Hash) chain.Hash {
	binary.BigEndian.PutUint64(state[:], height)
	return state
}

func (dagShape) commit(envelope *wire.Body, _ int, at decisions.Tip) {
	envelope.State = stamp(at.Height, at.State)
}

func (dagShape) checkOrigin(b *bodies.Body, v Validate) error {
	if author := int(v.Token >> 48); b.Token != v.Token || b.Author != author {
		return fmt.Errorf("the body has token %d and author %d instead of %d and %d", b.Token, b.Author, v.Token, author)
	}
	return nil
}

func (dagShape) dissent(proposals []*gate.Fact, held *bodies.Set, log *decisions.Log) consensus.Weight {
	dissent := consensus.NewTally[bool](log.Tip().Members())
	for _, f := range proposals {
		b := held.Get(f.Signed.Bodies[0])
		if b == nil || b.Malformed != nil {
			continue
		}
		height := binary.BigEndian.Uint64(b.State[:])
		if state, known := log.Digests().At(height); known && b.State != stamp(height, state) {
			dissent.Add(f.Author, true)
		}
	}
	return dissent.Any()
}

// retain keeps the undecided bodies that vertices name. They are fetched only upon Validate.
func (dagShape) retain(proposals []*gate.Fact, held *bodies.Set, self int) ([]*gate.Fact, map[chain.Hash]bool) {
	wanted := make(map[chain.Hash]bool, len(proposals))
	for _, f := range proposals {
		for _, hash := range f.Signed.Bodies {
			b := held.Get(hash)
			wanted[hash] = b == nil || !b.Decided()
			if b == nil || b.Decided() {
				continue
			}
			held.Need(hash)
			if b.Author != self || f.Author == self {
				held.MarkNamed(b)
			}
		}
	}
	return nil, wanted
}

// tickOf returns the Tick of Built and Validated.
func (a *application) tickOf(b *bodies.Body) uint64 {
	if slots, ok := a.App.(SlotMerger); ok {
		return slots.BatchSlot(b.Payload) + 1
	}
	return 0
}
