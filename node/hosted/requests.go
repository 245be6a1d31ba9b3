package hosted

import (
	"context"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
)

var _ host.RequestPool = (*app)(nil)

// requestTimeouts leave a transaction the time for gossip and for the next block.
func (a *adapter) requestTimeouts() host.RequestTimeouts {
	const month = 30 * 24 * time.Hour
	block := min(a.Interval, month) + min(a.Timeout, month)
	return host.RequestTimeouts{Forward: block, Complain: 4 * block}
}

func (a *app) PendingRequests(ctx context.Context, count int) ([]host.Request, error) {
	return a.timed.choose(ctx, a.chain, 2*a.requestTimeouts().Forward, count)
}

func (a *app) AddRequest(ctx context.Context, from consensus.ID, request []byte) error {
	_ = a.chain.OfferTransaction(ctx, fmt.Sprintf("validator %x", string(from)), request) // a failed mempool stops the node itself
	return nil
}

// DropRequest leaves the transaction to the mempool, which has promised to keep it for its AgeMax.
func (*app) DropRequest(context.Context, chain.Hash) error { return nil }
