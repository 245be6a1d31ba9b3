package node

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/stm"
)

func (r *rig) pending(n *assembly) (words []string) {
	for e := range rigQuery(r, n.pool.Snapshot).All() {
		words = append(words, string(e.Raw))
	}
	return words
}

func (r *rig) audit(n *assembly) {
	_, err := n.proposer.screenPending(r.ctx, slices.Collect(rigQuery(r, n.pool.Snapshot).All()))
	r.NoError(err)
	r.sleep(time.Second) // the pool's own task removes what is rejected
}

func TestAuditRejectsWhatNoBlockCanHold(t *testing.T) {
	runRig(t, func(r *rig) {
		n := r.open()
		r.NoError(n.pool.Offer(r.ctx, []byte("poison")))
		r.NoError(n.pool.Offer(r.ctx, []byte("good")))
		r.audit(n)
		r.Equal([]string{"good"}, r.pending(n))
	})
}

func TestLongAuditReachesItsLastPart(t *testing.T) {
	runRig(t, func(r *rig) {
		n := r.open()
		for i := range auditCount {
			r.NoError(n.pool.Offer(r.ctx, fmt.Append(nil, "good", i)))
		}
		r.NoError(n.pool.Offer(r.ctx, []byte("poison")))
		r.audit(n)
		r.Len(r.pending(n), auditCount)
		r.NotContains(r.pending(n), "poison")
	})
}

func TestOnlyATransactionThatPassesAnAuditIsOwedABlock(t *testing.T) {
	runRig(t, func(r *rig) {
		n := r.open(func(c *settings) { c.Engine.Idle = time.Hour })
		for _, word := range []string{"poison", "later", "good"} {
			r.NoError(n.pool.Offer(r.ctx, []byte(word)))
			r.False(rigQuery(r, n.proposer.owesBlock), word)
			r.audit(n)
			r.Equal(word == "good", rigQuery(r, n.proposer.owesBlock), word)
		}
	})
}

func TestOmittedTransactionsKeepAQuarterOfThePool(t *testing.T) {
	runRig(t, func(r *rig) {
		for _, limits := range []mempool.Limits{{CountMax: 8}, {BytesMax: 48, TxBytesMax: 6}} {
			n := r.open(func(c *settings) { c.Mempool = limits })
			for i := range 3 {
				r.NoError(n.pool.Offer(r.ctx, fmt.Append(nil, "later", i)))
			}
			r.audit(n)
			r.audit(n)
			r.Len(r.pending(n), 3, "one height proves nothing")
			r.NoError(n.appender.Append(r.ctx, blockAfter(r.genesis.Tip(), 1, "")))
			r.audit(n)
			r.Equal([]string{"later0", "later1"}, r.pending(n))
		}
	})
}

func TestProducerSignsNoOversizedBody(t *testing.T) {
	runRig(t, func(r *rig) {
		n := r.open(forking)
		body := func() []byte {
			return rigQuery(r, func(tx *stm.Tx) func() []byte { return n.proposer.body(tx, 1) })()
		}
		r.NoError(n.pool.Offer(r.ctx, []byte("good")))
		r.Equal("good", string(body()))
		r.NoError(n.pool.Offer(r.ctx, []byte("huge")))
		r.Zero(len(body()))
		r.Equal("good", string(body()))
	})
}

func TestSessionThatIsHeldUpAsksForThePeersBest(t *testing.T) {
	runRig(t, func(r *rig) {
		n := r.open()
		r.peer(n.cfg, "peer", answering(bestProtocol(), func(bestQuestion) bestAnswer { return bestAnswer{Txs: [][]byte{[]byte("best")}} }))
		sink := &rankedSink{peerSink: peerSink{n.pool.Lane("peer"), n.alerts, "peer"}, links: n.links}
		for i := range slowRefusals {
			r.Empty(r.pending(n))
			r.ErrorIs(sink.Offer(r.ctx, fmt.Append(nil, "bad", i)), mempool.ErrRefused)
		}
		r.Equal([]string{"best"}, r.pending(n))
	})
}
