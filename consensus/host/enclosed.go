package host

import (
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/consensus/rule"
)

// Authentic reports whether the Proof of each fact is its author's signature in this pool and epoch.
// It is for facts that travel inside others, such as votes in a block, and does not call
// Admission.Check. e must be the epoch that Family.Table was given, or a copy with the Number and
// Members of an earlier one. A model has no signatures, so there every fact of a member is authentic.
func (k *FactKind[S, V]) Authentic(e Epoch, facts ...rule.Fact[S, V]) bool {
	erased := make([]wire.Fact, 0, 4)
	for _, f := range facts {
		if f.Author >= rule.Peer(e.Members.Len()) {
			return false
		}
		if e.signatures != nil {
			erased = append(erased, wire.Fact{Author: int(f.Author), Slot: f.Slot, Value: f.Value, Signature: f.Proof})
		}
	}
	return len(erased) == 0 || authentic(&e, k.name, erased)
}

func authentic(e *Epoch, pool string, facts []wire.Fact) bool {
	epoch := e.signed()
	if e.Handover != nil && e.Number == wire.EpochNumber(e.handoverEpoch) {
		epoch = e.handoverEpoch // a restart of all members may lie between
	}
	var claims []consensus.Claim
	p := verifierFamily(e.signatures)
	for _, w := range facts {
		w.Pool, w.Epoch = p.poolNumber(pool), epoch
		claims = append(claims, p.claim(e.Members.At(w.Author).ID, w))
	}
	return len(e.signatures.verify(claims)) == 0
}
