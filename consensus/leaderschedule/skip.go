package leaderschedule

import (
	"context"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/store"
)

// SkipThrough durably records every slot up to last as used by key, for a store that may have
// forgotten signatures. It never lowers the record. No [Signer] may be open on st.
func SkipThrough(ctx context.Context, s *Schedule, key sign.PrivateKey, st store.Store, last chain.Slot) error {
	if key.IsZero() {
		return ErrNotLeader
	}
	g := &Signer{schedule: s, key: key, store: st}
	recorded, err := g.record()
	if err != nil {
		return err
	}
	return g.durably(ctx, max(recorded, last))
}
