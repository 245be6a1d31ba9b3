package gate

import (
	"cmp"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/internal/wire"
)

// View is host.View.
type View struct{ Height, Round uint64 }

// Compare orders views by height and then by round, as cmp.Compare does.
func (v View) Compare(other View) int {
	return cmp.Or(cmp.Compare(v.Height, other.Height), cmp.Compare(v.Round, other.Round))
}

// Position is a view in an epoch.
type Position struct {
	Epoch uint64
	View
}

// Citation refers to the facts of all authors that have signed one value in one slot. Both are encoded.
type Citation struct{ Pool, Slot, Value string }

// Signed is host.Signed, with a hint for the sessions.
type Signed struct {
	Raw        []byte
	Origin, To consensus.ID
	Bodies     []chain.Hash
	Repeat     bool
	Sample     bool // it only serves to detect equivocation, and is not urgent
}

// Kind describes the facts of a pool, as host.Admission does. View and Step are required.
type Kind struct {
	wire.Pool
	View     func(slot any) View
	Step     func(slot any) string
	Bodies   func(wire.Fact) []chain.Hash
	Lazy     bool
	Conflict func(a, b wire.Fact) bool
	Votes    func(wire.Fact) Citation
	FactsMax func(members, offenders int) int
}

// Fact is a decoded fact. It is immutable once a gate holds it.
type Fact struct {
	wire.Fact
	Kind        *Kind
	View        View
	Signed      Signed
	slot, value string // encoded
}

// Describe returns a fact of this pool with its view and the hashes of its bodies.
func (k *Kind) Describe(w wire.Fact) *Fact {
	b := k.Slot.Append(make([]byte, 0, wire.StatementBytes), w.Slot)
	both := string(k.Value.Append(b, w.Value))
	f := &Fact{Fact: w, Kind: k, View: k.View(w.Slot), slot: both[:len(b)], value: both[len(b):]}
	if k.Bodies != nil {
		f.Signed.Bodies = k.Bodies(w)
	}
	return f
}

// Position returns the fact's epoch and view.
func (f *Fact) Position() Position { return Position{f.Epoch, f.View} }

// Citation refers to this fact and to the same statement by other authors.
func (f *Fact) Citation() Citation { return Citation{f.Kind.Name, f.slot, f.value} }

// Proposes reports whether the fact names bodies that are fetched without a request of the rules.
func (f *Fact) Proposes() bool { return len(f.Signed.Bodies) > 0 && !f.Kind.Lazy }

// Step returns the name of the fact's slot.
func (f *Fact) Step() string { return f.Kind.Step(f.Slot) }

// Place describes the fact's step and position for people.
func (f *Fact) Place() string {
	if f.View.Height == 0 {
		return fmt.Sprintf("%s in epoch %d, round %d", f.Step(), wire.EpochNumber(f.Epoch), f.View.Round)
	}
	return fmt.Sprintf("%s at height %d, round %d", f.Step(), f.View.Height, f.View.Round)
}

// String describes where the fact stands and who signed it.
func (f *Fact) String() string { return fmt.Sprintf("%s by member %d", f.Place(), f.Author) }

// Conflicting reports whether no correct member signs both facts.
func Conflicting(a, b *Fact) bool {
	if a.Author != b.Author || a.Pool != b.Pool || a.Epoch != b.Epoch {
		return false
	}
	if a.slot == b.slot {
		return a.value != b.value
	}
	return a.Kind.Conflict != nil && a.Kind.Conflict(a.Fact, b.Fact)
}
