package host

import (
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host/internal/bodies"
	"github.com/synodkit/synod/consensus/host/internal/decisions"
)

// HeldBody describes a valid, undecided body in Epoch.Undecided.
type HeldBody struct {
	Height            uint64
	Body, Parent      chain.Hash
	Bytes             int
	Ends, Placeholder bool // as in Validated
}

// endsEpoch reports whether a valid body is known to change the members.
func (a *application) endsEpoch(b *bodies.Body) bool {
	return a.ender != nil && !b.Void && a.ender.EndsEpoch(b.Payload)
}

// handsOver reports whether the descendants of a decision are for the next members to adopt.
func (a *application) handsOver(d *decisions.Decision) bool {
	return a.adopts && a.endsEpoch(d.Decoded[0])
}

// mayContinue reports whether a payload may follow pending, even if one of those ends the epoch.
func (a *application) mayContinue(pending []*bodies.Body) bool {
	return a.adopts && (len(pending) == 0 || !pending[len(pending)-1].Void)
}

// describe completes a verdict for a protocol with Traits.Adopts.
func (a *application) describe(v Validated, b *bodies.Body) Validated {
	if a.adopts && v.Valid {
		v.Bytes, v.Ends, v.Placeholder = len(b.Raw), a.endsEpoch(b), b.Void
	}
	return v
}

// undecided returns Epoch.Undecided.
func (a *application) undecided(set *bodies.Set) (held []HeldBody) {
	if !a.adopts {
		return nil
	}
	for _, b := range set.Undecided() {
		held = append(held, HeldBody{b.Height, b.Hash, b.Parent, len(b.Raw), a.endsEpoch(b), b.Void})
	}
	return held
}

// signaturesOf returns Epoch.HandoverSignatures.
func signaturesOf(d *decisions.Decision) map[int][]byte {
	signatures := map[int][]byte{}
	for _, f := range d.Facts {
		signatures[f.Author] = f.Signature
	}
	return signatures
}
