package node

import (
	"context"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/blockfetch"
	"github.com/synodkit/synod/p2p/chainsync"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// slowBatches is a store that takes some time for each batch.
type slowBatches struct {
	store.Store
	takes time.Duration
}

func (d *slowBatches) Apply(ctx context.Context, b *store.Batch, level store.Durability) (*store.Ticket, error) {
	if err := env.Sleep(ctx, d.takes); err != nil {
		return nil, err
	}
	return d.Store.Apply(ctx, b, level)
}

// fetchChainOf makes a node follow a peer's headers, and fetch its bodies.
func (r *rig) fetchChainOf(n, source *assembly, peer p2p.PeerID) {
	r.peer(n.cfg, peer, script{
		chainsync.Protocol().ID():  source.forkSync.serveChain,
		blockfetch.Protocol().ID(): source.acceptor.handlers[blockfetch.Protocol().ID()],
	})
	r.beside(n.forkSync.bodies.Run)
	r.beside(func(ctx context.Context) error {
		return n.links.initiate(ctx, peer, chainsync.Protocol(), n.forkSync.followChain)
	})
	r.beside(func(ctx context.Context) error {
		return n.links.initiate(ctx, peer, blockfetch.Protocol(), n.forkSync.bodies.Fetch)
	})
}

func TestFetchedBlocksShareTheirMoves(t *testing.T) {
	const blocks = 600
	runRig(t, func(r *rig) {
		source := r.open(forking)
		r.grow(source, blockAfter(r.genesis.Tip(), unluckySlot+1, "", 0))
		r.grow(source, branchAfter(rigQuery(r, source.view.Tip), blocks-1, "", 0)...)
		disk := &slowBatches{Store: store.NewMemory(), takes: 5 * time.Millisecond}
		n := r.open(forking, withStore(disk), func(c *settings) { c.K = 100 })
		r.fetchChainOf(n, source, "peer")
		r.sleep(20 * time.Second)
		r.Equal(rigQuery(r, source.view.Tip), rigQuery(r, n.view.Tip))
		r.LessOrEqual(rigQuery(r, n.view.chain.Stats).Moves, uint64(blocks/15))
	})
}

func TestSyncGuardOutlastsOurOwnWorkOnFetchedBlocks(t *testing.T) {
	runRig(t, func(r *rig) {
		source := r.open(forking)
		r.grow(source, branchAfter(r.genesis.Tip(), 3, "", 0)...)
		disk := &slowBatches{Store: store.NewMemory()}
		n := r.open(guarded, dialling("peer"), withStore(disk))
		disk.takes = 4 * guardGiveUpAfter
		r.fetchChainOf(n, source, "peer")
		r.beside(n.forkSync.guard.catchUp)
		r.sleep(2 * guardGiveUpAfter)
		r.Equal(chain.BlockNo(0), rigQuery(r, n.view.Tip).BlockNo)
		r.True(rigQuery(r, func(tx *stm.Tx) bool { return n.forkSync.guard.syncing.Get(tx) != nil }), "the guard has given up")
		disk.takes = 0
	})
}
