package hosted

import (
	"context"
	"slices"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/signing"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/stm"
)

// These tasks get signatures from an external signer, so that nothing else has to wait for it.

const signerRetry = 250 * time.Millisecond

// identifyLate signs the replica's identity once the signer answers, and has the node reconnect.
func (a *adapter) identifyLate(ctx context.Context, t *node.Tree) error {
	for a.replica.SetPeerID(ctx, t.Self()) != nil {
		if err := env.Sleep(ctx, signerRetry); err != nil {
			return err
		}
	}
	signing.GuardOf(a.Key).Anonymous.Store(ctx, true)
	return nil
}

// signLate adds this validator's attestation to the blocks that still need it, oldest first.
func (a *attester) signLate(ctx context.Context) error {
	for ctx.Err() == nil {
		due, err := stm.Query(ctx, func(tx *stm.Tx) proofWindow {
			w := a.window.Get(tx)
			i := slices.IndexFunc(w.open, func(b openBlock) bool { return w.by.Wants(b.attested, a.Key.Public()) })
			tx.Check(i >= 0)
			return proofWindow{by: w.by, open: w.open[i:]}
		})
		if err != nil {
			return err
		}
		hash := due.open[0].hash
		own, err := due.by.AttestExternally(ctx, a.Key, hash)
		if err != nil {
			_ = env.Sleep(ctx, signerRetry) // the loop checks ctx
			continue
		}
		err = a.update(ctx, func(w proofWindow) proofWindow {
			if i := slices.IndexFunc(w.open, func(b openBlock) bool { return b.hash == hash }); i >= 0 {
				w.open = slices.Clone(w.open)
				w.open[i].attested = slices.Concat(w.open[i].attested, w.by.Missing(w.open[i].attested, own))
			}
			return w
		})
		if err != nil {
			return err
		}
	}
	return ctx.Err()
}
