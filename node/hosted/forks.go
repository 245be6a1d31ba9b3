package hosted

import (
	"context"
	"errors"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/stm"
)

// forkApp is the application of a protocol with Traits.Forks. The node's tip follows the head.
type forkApp struct {
	*app
	adopts bool // Traits.Adopts
}

// pendingMin is how many blocks may await finality even if K is less. The node keeps their states.
const pendingMin = 48

// PrepareOn makes no block that the tip could not follow. Rules of version 0 need payloads to regain
// finality, so they always get one.
func (a forkApp) PrepareOn(ctx context.Context, pending [][]byte, bytes int) ([]byte, error) {
	if a.adopts && len(pending) >= max(a.chain.K(), pendingMin) {
		if s, err := stm.Query(ctx, a.replica.Status); err == nil && s.Rules != nil && s.Rules.Running > 0 {
			return nil, &host.Later{Wait: a.Timeout}
		}
	}
	return a.app.PrepareOn(ctx, pending, bytes)
}

// Prefer implements host.HeadFollower. A head that is in the selected chain changes nothing: after a
// restart the rules pass through old heads, and the node should not roll back for those.
func (a forkApp) Prefer(ctx context.Context, pending [][]byte) error {
	selected, err := stm.Query(ctx, a.chain.Headers)
	if err != nil {
		return err
	}
	var branch []chain.Block
	for _, payload := range slices.Backward(pending) {
		b, err := a.Decode(payload)
		if err != nil {
			return nil // this node could not build on its parent; the others refuse it
		}
		if _, known := selected.Index(b.Header.Point()); known {
			break
		}
		branch = append(branch, b)
	}
	slices.Reverse(branch)
	if len(branch) == 0 {
		return nil
	}
	switch err := a.chain.Prefer(ctx, branch); {
	case errors.Is(err, chainsel.ErrLimit): // finality lags by K blocks
	case errors.Is(err, chainsel.ErrConflict): // a crash has left the chain's finality ahead of the host's
	case errors.Is(err, chainsel.ErrInvalid): // the ledger refuses this node's own block
	default:
		return err
	}
	return nil
}
