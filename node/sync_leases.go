package node

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/trust"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

const (
	// leaseIdle is how long a lease outlasts the last request of an open session.
	leaseIdle = time.Minute

	// After its session a peer installs the state, and replays the blocks that have come meanwhile. For that it
	// gets lingerPerTransfer times as long as the transfer took, and at most lingerMax.
	lingerPerTransfer = 2
	lingerMax         = 10 * time.Minute

	// publicLagMax is how many blocks beyond Config.Retain a peer that is not trusted can keep.
	publicLagMax = 4096
)

// snapshotLeases keeps a snapshot that a peer is fetching, and the blocks after it. On a busy chain the
// peer would otherwise find both pruned, and begin again for ever.
//
// Invariants:
//
//   - A peer that has left or crawls loses its lease: leaseIdle and transferLimit in renew
//     (TestLeaseEndsIfItsPeerLeavesOrCrawls).
//   - Asking again does not restart the clock: renew keeps began, and grants a new lease only for a
//     snapshot that the chain would keep anyway (the same test).
//   - Public peers take no lease from trusted ones, and keep few snapshots and blocks: readersMax in
//     renew, and publicLagMax in mayKeep (TestPublicPeersHoldFewSnapshotsAndBlocks).
type snapshotLeases struct{ all stm.Var[[]snapshotLease] }

// snapshotLease is one peer's. Its times are those of the monotonic clock.
type snapshotLease struct {
	peer         p2p.PeerID
	session      *snapshotSession // that has last renewed it
	class        trust.Class
	block        chain.BlockNo
	began, until time.Duration
}

// renew notes that a peer fetches the snapshot of a block, and has come to an offset. current says that the
// chain offers that snapshot to any peer. Without a free place the transfer goes on unprotected.
func (l *snapshotLeases) renew(ctx context.Context, s *snapshotSession, block chain.BlockNo, offset uint64, current bool) {
	now := env.ClockOf(ctx).Elapsed()
	lease := snapshotLease{peer: s.conn.Peer, session: s, class: trust.OfConn(ctx, s.conn), block: block, began: now}
	stm.Commit(ctx, func(tx *stm.Tx) {
		var others []snapshotLease
		lease, held, equals := lease, false, 0
		for _, old := range l.all.Get(tx) {
			switch {
			case old.until <= now:
			case old.peer != lease.peer:
				others = append(others, old)
				if old.class == lease.class {
					equals++
				}
			case old.block == block:
				lease.began, held = old.began, true
			}
		}
		if held || current && equals < readersMax {
			lease.until = min(now+leaseIdle, lease.began+transferLimit(offset))
			l.all.Set(tx, append(others, lease))
		}
	})
}

// linger notes that a session has ended. That changes nothing if another has taken its lease over.
func (l *snapshotLeases) linger(ctx context.Context, s *snapshotSession) {
	now := env.ClockOf(ctx).Elapsed()
	stm.Commit(ctx, func(tx *stm.Tx) {
		all := slices.Clone(l.all.Get(tx))
		if i := slices.IndexFunc(all, func(o snapshotLease) bool { return o.session == s && o.until > now }); i >= 0 {
			all[i].until = now + min(lingerPerTransfer*(now-all[i].began), lingerMax)
			l.all.Set(tx, all)
		}
	})
}

// expire removes the leases that have ended, until ctx ends.
func (l *snapshotLeases) expire(ctx context.Context) error {
	for {
		if err := stm.Await(ctx, func(tx *stm.Tx) bool { return len(l.all.Get(tx)) > 0 }); err != nil {
			return err
		}
		if err := env.Sleep(ctx, time.Second); err != nil {
			return err
		}
		now := env.ClockOf(ctx).Elapsed()
		stm.Commit(ctx, func(tx *stm.Tx) {
			l.all.Set(tx, slices.DeleteFunc(slices.Clone(l.all.Get(tx)), func(o snapshotLease) bool { return o.until <= now }))
		})
	}
}

// blocks returns the blocks whose snapshots are leased. It calls tip only if there are any, since the chain
// asks already while it opens.
func (l *snapshotLeases) blocks(tx *stm.Tx, tip func(*stm.Tx) chain.Tip, retain int) (leased []chain.BlockNo) {
	for _, lease := range l.all.Get(tx) {
		if mayKeep(lease.class, lease.block, tip(tx).BlockNo, retain) {
			leased = append(leased, lease.block)
		}
	}
	return leased
}

// mayKeep reports whether a peer of a class may keep the snapshot of a block, and the blocks from there to the tip.
func mayKeep(class trust.Class, block, tip chain.BlockNo, retain int) bool {
	return class == trust.Trusted || block+chain.BlockNo(retain)+publicLagMax >= tip
}

// leasedSnapshots is chainsel.Config.KeepSnapshots.
func (v *chainView) leasedSnapshots(tx *stm.Tx) []chain.BlockNo {
	return v.leases.blocks(tx, v.Tip, v.cfg.Retain)
}

// keepFrom is chainsel.Config.KeepFrom.
func (v *chainView) keepFrom(tx *stm.Tx) chain.BlockNo {
	from := chain.BlockNo(math.MaxUint64)
	if keep := v.cfg.Engine.KeepFrom; keep != nil {
		from = keep(tx)
	}
	return slices.Min(append(v.leasedSnapshots(tx), from))
}
