package node

import (
	"context"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/chainsync"
	"github.com/synodkit/synod/stm"
)

// pathThrough returns the path that ends at the last of some consecutive blocks.
func pathThrough(blocks ...chain.Block) pinPath {
	path := pinPath{after: blocks[0].Header.BlockNo() - 1}
	for _, b := range blocks {
		path.hashes = append(path.hashes, b.Header.Hash())
	}
	return path
}

// longBranch returns empty blocks on the genesis that all come after unluckySlot.
func (r *rig) longBranch(count int) []chain.Block {
	before := r.genesis.Tip()
	before.Point.Slot = unluckySlot
	return branchAfter(before, count, "")
}

// followChainOf begins chain-sync with a new peer that serves the chain of source.
func (r *rig) followChainOf(n, source *assembly, peer p2p.PeerID) {
	r.peer(n.cfg, peer, script{chainsync.Protocol().ID(): source.forkSync.serveChain})
	r.beside(func(ctx context.Context) error {
		return n.links.initiate(ctx, peer, chainsync.Protocol(), n.forkSync.followChain)
	})
}

func TestPathBindsOnlyTheBlocksUpToThePin(t *testing.T) {
	runRig(t, func(r *rig) {
		blocks := branchAfter(r.genesis.Tip(), 4, "true")
		other := branchAfter(r.genesis.Tip(), 4, "false")
		var gate pinGate
		gate.closed.Store(r.ctx, true)
		gate.path.Store(r.ctx, pathThrough(blocks[1:3]...))
		for i, want := range []error{nil, ErrNotNext, ErrNotNext, nil} {
			r.NoError(gate.checkHeader(r.ctx, blocks[i].Header))
			r.ErrorIs(gate.checkHeader(r.ctx, other[i].Header), want, "block %d", i+1)
			held := rigQuery(r, func(tx *stm.Tx) bool { return gate.holdsProducer(tx, blocks[i].Header.Tip()) })
			r.Equal(i+1 < 3, held, "a producer at block %d", i+1)
		}

		cause := func(final chain.Block) string {
			return rigQuery(r, func(tx *stm.Tx) string { return gate.condition(tx, final.Header.Tip()).Cause })
		}
		gate.strayed.Store(r.ctx, 2)
		r.Contains(cause(blocks[0]), "needs a snapshot")
		r.Contains(cause(blocks[1]), "it is at block 2 of 3")
	})
}

func TestGateClosesUnlessATrustPeriodCoversTheFinalBlock(t *testing.T) {
	runRig(t, func(r *rig) {
		const age = presentSlot * time.Second
		for _, c := range []struct {
			period          time.Duration
			expired, closed bool
		}{{0, false, true}, {age, false, false}, {age - 1, true, true}} {
			n := r.open(pinBlock(blockAfter(r.genesis.Tip(), 1, "")), trustPeriod(c.period))
			r.Equal(c.expired, rigQuery(r, n.pinGuard.expired), c.period)
			r.Equal(c.closed, n.view.pin.closed.Load(r.ctx), c.period)
		}
	})
}

func TestPinBeyondTheHeadersThatAreVerifiedCallsForASnapshot(t *testing.T) {
	runRig(t, func(r *rig) {
		needs := func(slots time.Duration, options ...option) bool {
			aged := func(c *settings) { c.Genesis.Start = env.Now(r.ctx).Add(-slots * time.Second).UTC() }
			return rigQuery(r, r.open(append(options, aged)...).pinGuard.needsSnapshot)
		}
		pin := pinBlock(blockAfter(r.genesis.Tip(), 1, ""))
		expired := trustPeriod(time.Hour)
		r.True(needs(linkMax+1, pin, expired, retaining))
		r.False(needs(linkMax, pin, expired, retaining))
		r.False(needs(linkMax+1, expired, retaining), "there is no pin")
		r.False(needs(linkMax+1, pin, retaining), "there is no trust period")
		r.False(needs(linkMax+1, pin, expired), "an archive keeps its blocks")
	})
}

func TestPinIsMetOnceTheChainHasItsBlock(t *testing.T) {
	runRig(t, func(r *rig) {
		blocks := branchAfter(r.genesis.Tip(), 7, "", 0)
		arrived := func(n *assembly) bool { return rigQuery(r, n.pinGuard.arrived) }
		n := r.open(forking)
		r.False(arrived(n), "the path is unknown")
		n.view.pin.path.Store(r.ctx, pathThrough(blocks[:2]...))
		for _, b := range blocks {
			r.grow(n, b)
			r.Equal(b.Header.BlockNo() >= 2, arrived(n), b.Header.BlockNo())
		}

		n = r.open(forking, externalFinality)
		n.view.pin.path.Store(r.ctx, pathThrough(blocks[0]))
		r.grow(n, blocks[0])
		r.False(arrived(n), "the block is not final")
		r.NoError(n.appender.Append(r.ctx, blocks[0]))
		r.True(arrived(n))

		for _, period := range []time.Duration{time.Hour, time.Minute} {
			n = r.open(trustPeriod(period))
			n.pruning.jumpedTo.Store(r.ctx, 1)
			r.Equal(period > presentSlot*time.Second, arrived(n), "after a snapshot, with a trust period of %v", period)
		}
	})
}

func TestOwnChainIsSearchedForAFixedPin(t *testing.T) {
	runRig(t, func(r *rig) {
		blocks := branchAfter(r.genesis.Tip(), 3, "")
		first := blocks[0].Header.Hash()
		n := r.open(pinBlock(blocks[0]))
		r.grow(n, blocks...)
		r.True(n.pinGuard.stores(r.ctx, first, 1))
		r.False(n.pinGuard.stores(r.ctx, first, 2))
		met, err := n.pinGuard.inOwnChain(r.ctx)
		r.NoError(err)
		r.True(met)

		pinFrom(chain.Hash{1})(n.cfg)
		met, err = n.pinGuard.inOwnChain(r.ctx)
		r.NoError(err)
		r.False(met, "JoinBlockFrom replaces JoinBlock")
	})
}

func TestTipOfATrustedNodeThatLagsTooFarIsNoPin(t *testing.T) {
	long.SkipUnlessWide(t)
	runRig(t, func(r *rig) {
		blocks := r.longBranch(trustedLagMax + 2)
		n := r.open(pinFrom(blocks[0].Header.Hash()))
		r.grow(n, blocks[:trustedLagMax+1]...)
		r.ErrorIs(r.pinSearch(n).askTrusted(r.ctx), errPinMet)
		r.grow(n, blocks[trustedLagMax+1])
		r.NoError(r.pinSearch(n).askTrusted(r.ctx))
	})
}

func TestPinIsNotGivenUpEarly(t *testing.T) {
	runRig(t, func(r *rig) {
		// The search pauses until the first trusted peer appears, and that one cannot be reached.
		search := func(appears time.Duration) error {
			n := r.open(forking, pinBlock(blockAfter(r.genesis.Tip(), 1, "", 0)), func(c *settings) { c.RetryMin = time.Hour })
			follows(n, "member")
			r.after(appears, func(context.Context) { r.prove(n, "member", 0) })
			return r.within(2*pinPatience, r.pinSearch(n).run)
		}
		r.ErrorIs(search(pinPatience-1), context.DeadlineExceeded)
		r.ErrorIs(search(pinPatience), errPinNotFound)
	})
}

func TestPinIsKeptWhileHalfOfTheTrustedPeersHavePruned(t *testing.T) {
	runRig(t, func(r *rig) {
		n := r.open(forking, dialling("a", "b", "c"))
		r.pruned(n, "a")
		follows(n, "a", "b", "public")
		r.False(r.pinSearch(n).mayGiveUp(r.ctx))
		follows(n, "a", "b", "c")
		r.True(r.pinSearch(n).mayGiveUp(r.ctx))
	})
}

func TestSourcesOfASnapshotAreNotAskedForThePin(t *testing.T) {
	runRig(t, func(r *rig) {
		asked := func(change func(*assembly)) []p2p.PeerID {
			n := r.open()
			follows(n, "a", "b")
			change(n)
			return rigQuery(r, r.pinSearch(n).peers)
		}
		r.Equal([]p2p.PeerID{"b"}, asked(func(n *assembly) { r.pruned(n, "a") }))
		r.Empty(asked(r.stray))
		r.Empty(asked(func(n *assembly) { n.view.uncertified.Store(r.ctx, true) }))
	})
}

func TestPeerThatSendsNoHeadersIsNoGuide(t *testing.T) {
	runRig(t, func(r *rig) {
		n := r.open(forking)
		r.peer(n.cfg, "peer")
		r.Error(r.pinSearch(n).confirm(r.ctx, "peer", pathThrough(blockAfter(r.genesis.Tip(), 1, "", 0))))
	})
}

func TestNoMoreHeadersAreTakenThanWereAskedFor(t *testing.T) {
	runRig(t, func(r *rig) {
		n := r.open()
		blocks, _ := r.handover()
		r.peer(n.cfg, "peer", showing(blocks...))
		headers, err := n.links.headers(r.ctx, "peer", 2, 2)
		r.NoError(err)
		r.Equal([][]byte{blocks[1].Header.Bytes(), blocks[2].Header.Bytes()}, headers)
	})
}
