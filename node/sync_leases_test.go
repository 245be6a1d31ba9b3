package node

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/statesync"
	"github.com/synodkit/synod/stm"
)

func (r *rig) startLeases() *snapshotLeases {
	l := new(snapshotLeases)
	r.scope.Go("leases", l.expire)
	return l
}

// leased returns the blocks that stay on a chain with a tip, which retains 10.
func (r *rig) leased(l *snapshotLeases, tip chain.BlockNo) []chain.BlockNo {
	return stm.Peek(r.ctx, func(tx *stm.Tx) []chain.BlockNo {
		return l.blocks(tx, func(*stm.Tx) chain.Tip { return chain.Tip{BlockNo: tip} }, 10)
	})
}

func TestLeaseEndsIfItsPeerLeavesOrCrawls(t *testing.T) {
	runRig(t, func(r *rig) {
		l, peer := r.startLeases(), &snapshotSession{conn: p2p.Conn{Peer: "peer"}}
		// fetch asks every 10 s, for a snapshot that is replaced after the first request.
		fetch := func(requests, rate uint64) {
			l.renew(r.ctx, peer, 5, 0, true)
			for i := range requests {
				r.sleep(10 * time.Second)
				l.renew(r.ctx, peer, 5, (i+1)*10*rate, false)
			}
		}
		endsAfter := func(d time.Duration) {
			r.sleep(d - time.Second)
			r.Equal([]chain.BlockNo{5}, r.leased(l, 20))
			r.sleep(3 * time.Second)
			r.Empty(r.leased(l, 20))
		}
		fetch(30, partRateMin)
		endsAfter(leaseIdle)

		fetch(3, partRateMin)
		l.linger(r.ctx, peer)
		endsAfter(lingerPerTransfer * 30 * time.Second)

		fetch(100, partRateMin)
		l.linger(r.ctx, peer)
		endsAfter(lingerMax)

		fetch(8, partRateMin/10)
		l.linger(r.ctx, peer)
		r.Empty(r.leased(l, 20), "it crawls")

		l.renew(r.ctx, peer, 5, 0, true)
		for range 200 {
			r.sleep(time.Second)
			l.renew(r.ctx, peer, 5, 0, false)
			r.sleep(time.Second / 2)
			l.linger(r.ctx, peer)
		}
		r.Empty(r.leased(l, 20), "it opens one session after the other")
	})
}

func TestPublicPeersHoldFewSnapshotsAndBlocks(t *testing.T) {
	runRig(t, func(r *rig) {
		l := r.startLeases()
		for i := range chain.BlockNo(2 * readersMax) {
			l.renew(r.ctx, &snapshotSession{conn: p2p.Conn{Peer: p2p.PeerID(fmt.Sprint(i))}}, 10+i, 0, true)
		}
		validator := p2p.Conn{Peer: "validator", Essential: func(context.Context) bool { return true }}
		l.renew(r.ctx, &snapshotSession{conn: validator}, 5, 0, true)
		r.Equal([]chain.BlockNo{10, 11, 12, 13, 5}, r.leased(l, 20))
		r.Equal([]chain.BlockNo{12, 13, 5}, r.leased(l, 12+10+publicLagMax))
	})
}

// statesByTip is a ledger.States that releases nothing.
type statesByTip map[chain.Tip]any

func (m statesByTip) Save(_ context.Context, at chain.Tip, s any) error {
	m[at] = s
	return nil
}

func (m statesByTip) Load(_ context.Context, at chain.Tip) (any, error) { return m[at], nil }

func (statesByTip) Release(context.Context, chain.BlockNo) error { return nil }

// lastingStream is a stream whose peer never leaves.
type lastingStream struct{ p2p.Stream }

func (lastingStream) Gone(*stm.Tx) error { return nil }

func TestOnlyATrustedPeerKeepsReadingAnExportFarBehindTheTip(t *testing.T) {
	const retain = 100
	runRig(t, func(r *rig) {
		n := r.open(func(c *settings) { c.States, c.Retain = statesByTip{}, retain })
		r.grow(n, blockAfter(r.genesis.Tip(), unluckySlot+1, "word"))
		grow := func(blocks int) {
			r.grow(n, branchAfter(rigQuery(r, n.view.Tip), blocks, "")...)
			r.sleep(lagCheckEvery)
		}
		open := func(conn p2p.Conn) chain.Snapshot {
			conn.Stream = lastingStream{}
			offer, err := (&snapshotSession{snapshotServer: n.snapshots, conn: conn, scope: r.scope}).openOffer(r.ctx, 0)
			r.NoError(err)
			return offer
		}
		grow(retain)
		public := open(p2p.Conn{Peer: "public"})
		trusted := open(p2p.Conn{Peer: "validator", Essential: func(context.Context) bool { return true }})
		grow(publicLagMax)
		r.readByte(public.State)

		grow(retain + 1)
		_, err := public.State.Read(make([]byte, 1))
		r.ErrorIs(err, statesync.ErrSlow)
		r.readByte(trusted.State)
		r.NoError(closeState(public))
		r.NoError(closeState(trusted))
	})
}
