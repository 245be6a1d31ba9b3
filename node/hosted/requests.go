package hosted

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/internal/blockapp"
	"github.com/synodkit/synod/stm"
)

var _ host.RequestPool = (*app)(nil)

func (a *app) PendingRequests(ctx context.Context, count int) ([]host.Request, error) {
	now, err := stm.Query(ctx, a.Now)
	if err != nil {
		return nil, err
	}
	if now.Before(a.Genesis.Start) { // the leader must wait, and one that replaced it would propose at once
		return nil, nil
	}
	return a.timed.Choose(ctx, a.chain, 2*blockapp.RequestTimeouts(a.Interval, a.Timeout).Forward, count)
}

func (a *app) AddRequest(ctx context.Context, from consensus.ID, request []byte) error {
	_ = a.chain.OfferTransaction(ctx, fmt.Sprintf("validator %x", string(from)), request) // a failed mempool stops the node itself
	return nil
}

// DropRequest leaves the transaction to the mempool, which has promised to keep it for its AgeMax.
func (*app) DropRequest(context.Context, chain.Hash) error { return nil }
