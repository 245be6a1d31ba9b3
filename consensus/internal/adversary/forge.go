package adversary

import (
	"bytes"
	"reflect"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/internal/harness/alter"
)

// signed returns a statement with the signature of a member.
func (w *network) signed(f wire.Fact, member int) wire.Fact {
	f.Author = member
	if w.nodes[member].config.Sign != nil {
		f.Signature = w.nodes[member].config.Sign(w.format.Content(f))
	}
	return f
}

// forge has every faulty member sign a statement. It returns nothing if that cannot be encoded.
func (w *network) forge(f wire.Fact) (forged []*message) {
	for _, member := range w.faulty.List() {
		if m := w.parse(w.format.EncodeFact(w.signed(f, member))); m != nil {
			w.keep(m, w.now)
			forged = append(forged, m)
		}
	}
	return forged
}

// attributed returns a statement in the name of each member but one, without valid signatures. Only
// the replicas of faulty members accept those.
func (w *network) attributed(f wire.Fact, except int) (facts []wire.Fact) {
	f.Signature = make([]byte, len(f.Signature))
	for f.Author = range w.members {
		if f.Author != except {
			facts = append(facts, f)
		}
	}
	return facts
}

// withoutSigner replaces a faulty member's votes in a decision, so that its replicas can learn that.
func (w *network) withoutSigner(raw []byte, member int) []byte {
	d, err := w.format.DecodeDecision(raw)
	i := slices.IndexFunc(d.Facts, func(f wire.Fact) bool { return f.Author == member })
	if err != nil || i < 0 {
		return raw
	}
	d.Facts = w.attributed(d.Facts[i], member)
	return w.format.EncodeDecision(d)
}

// withBody returns a fact that names another body. Its signature is no longer valid.
func (w *network) withBody(f wire.Fact, old, other chain.Hash) wire.Fact {
	if changed, err := w.format.DecodeFact(bytes.ReplaceAll(w.format.EncodeFact(f), old[:], other[:])); err == nil {
		return changed
	}
	return f
}

// imitation returns a proposal as the first faulty member would make it in the author's place, knowing
// only what the author knew so many rounds earlier.
func (w *network) imitation(m *message, staleBy uint64) wire.Fact {
	b, err := w.format.DecodeBody(w.bodies[m.Bodies[0]])
	if err != nil {
		return m.Fact
	}
	b.Author = w.faulty.List()[0]
	if w.traits.Merges { // see host.Admission.Links
		b.Token = uint64(b.Author)<<48 | b.Token&(1<<48-1)
	}
	body, _ := w.sibling(w.keepBody(b), 0, w.oneIn(16))
	model := m
	for _, old := range w.messages {
		if old.Author == m.Author && old.Step == m.Step && old.proposes() && old.Round+staleBy == m.Round {
			model = old
		}
	}
	f := m.Fact
	f.Value = model.Value
	return w.withBody(f, model.Bodies[0], body)
}

// altered returns a message with a stale value, or with one field changed.
func (w *network) altered(m *message) wire.Fact {
	f, donors := m.Fact, []*message{m}
	for _, other := range w.recent() {
		if other.Height == m.Height && reflect.TypeOf(other.Value) == reflect.TypeOf(m.Value) {
			donors = append(donors, other)
		}
	}
	switch donor := pick(w.rand, donors...); w.rand.IntN(6) {
	case 0:
		f.Value = donor.Value
	case 1:
		f.Slot = alter.Mutate(w.rand, f.Slot, f.Slot)
	case 2:
		f.Value = alter.Mutate(w.rand, donor.Value, f.Value)
	default:
		f.Value = alter.Mutate(w.rand, f.Value, donor.Value)
	}
	return f
}
