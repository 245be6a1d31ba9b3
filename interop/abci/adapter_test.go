package abci

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// idleAdapter returns the adapter of a node without a quorum, for a test that takes the host's place.
func idleAdapter(t *testing.T, app application) *adapter {
	return idleAdapterOn(t, serveApp(t, app))
}

func idleAdapterOn(t *testing.T, app string) *adapter {
	n := newCluster(t, tendermint.Protocol(), 3).startOn(3, app, store.NewMemory())
	n.reach(0)
	return n.newAdapter(t.Context())
}

func (a *adapter) testBlock(ctx context.Context, edit func(*blocks.Block), txs ...string) []byte {
	s := a.view.Load(ctx)
	b := blocks.Block{Height: s.Height + 1, Time: s.Time + 1, Previous: s.Hash, Proposer: testKey(0).Public()}
	for _, tx := range txs {
		b.Txs = append(b.Txs, []byte(tx))
	}
	if edit != nil {
		edit(&b)
	}
	b.Signature = a.rules.Domain("block").Sign(testKey(0), b.SignedContent())
	return blocks.Encode(b)
}

func TestInvalidProposalsGetNoVote(t *testing.T) {
	a, ctx := idleAdapter(t, &journal{}), t.Context()
	valid := a.testBlock(ctx, nil)
	require.NoError(t, a.Validate(ctx, 1, valid))
	require.ErrorAs(t, a.ValidateOn(ctx, [][]byte{valid, nil}, valid), new(*host.Later))
	for size := 1; size < len(valid); size++ {
		require.Error(t, a.Validate(ctx, 1, valid[:size]))
	}
	for cause, edit := range map[string]func(*blocks.Block){
		"does not follow": func(b *blocks.Block) { b.Height++ },
		"is not after":    func(b *blocks.Block) { b.Time-- },
		"validate again":  func(b *blocks.Block) { b.Time += int64(time.Hour) },
		"not a validator": func(b *blocks.Block) { b.Proposer = testKey(9).Public() },
		"signature":       func(b *blocks.Block) { b.Proposer = testKey(1).Public() },
		"limits are":      func(b *blocks.Block) { b.Txs = [][]byte{make([]byte, 4<<20+1)} },
		"ProcessProposal": func(b *blocks.Block) { b.Txs = [][]byte{[]byte("until 1")} },
	} {
		err := a.Validate(ctx, 1, a.testBlock(ctx, edit))
		require.ErrorContains(t, err, cause)
		require.NotErrorIs(t, err, host.ErrLocal)
	}
	s := a.view.Load(ctx)
	s.Height++ // the journal fails on a gap
	a.view.Publish(ctx, s)
	require.ErrorIs(t, a.Validate(ctx, 1, a.testBlock(ctx, nil)), host.ErrLocal)
}

func TestStaleBlockIsHeldBack(t *testing.T) {
	c, ctx := newCluster(t, tendermint.Protocol(), 3), t.Context()
	c.base.Timeout = time.Hour
	c.base.EmptyInterval = time.Hour
	c.editGenesis(fmt.Sprintf(`"genesis_time":"%d`, time.Now().UTC().Year()), `"genesis_time":"2000`)
	n := c.start(1, &journal{})
	n.reach(0)
	require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error { tx.Check(n.replica.Get(tx).Status(tx).Voting); return nil }))
	a := n.newAdapter(ctx)
	aged := func(age time.Duration) []byte {
		return a.testBlock(ctx, func(b *blocks.Block) { b.Time = time.Now().Add(-age).UnixNano() })
	}
	require.NoError(t, a.Validate(ctx, 1, aged(time.Minute)))
	set(ctx, a.committedAt, time.Now().Add(-time.Minute))
	due := func() bool {
		due, err := stm.Query(ctx, a.blockDue)
		require.NoError(t, err)
		return due
	}
	require.False(t, due())
	stale, later := aged(2*time.Hour), new(host.Later)
	for range 2 {
		require.ErrorAs(t, a.Validate(ctx, 1, stale), &later)
		require.Greater(t, later.Wait, c.base.Timeout, "the round must end first")
	}
	require.True(t, due(), "the stale block needs a rival")
	for id := range a.held { // a quorum may be locked on the block, so the wait has an end
		a.held[id] = a.held[id].Add(-2 * c.base.Timeout)
	}
	require.NoError(t, a.Validate(ctx, 1, stale))
}

func TestEvidenceReachesTheApplication(t *testing.T) {
	a, ctx := idleAdapterOn(t, serveKVStore(t)), t.Context()
	apply := func(payload []byte, faulty ...consensus.Member) {
		_, err := a.Apply(ctx, consensus.Decided{Height: a.view.Load(ctx).Decision + 1, Payload: payload, Faulty: faulty})
		require.NoError(t, err)
	}
	apply(nil, blocks.Validators{{Key: testKey(1).Public(), Power: 10}, {Key: testKey(2).Public(), Power: 10}}.Members()...)
	apply(a.testBlock(ctx, nil, powerTx(2, 0)))
	apply(a.testBlock(ctx, nil))
	require.Equal(t, blocks.Validators{{Key: testKey(0).Public(), Power: 10}, {Key: testKey(1).Public(), Power: 9}}, a.view.Load(ctx).Next)
	require.Empty(t, a.view.Load(ctx).Offences)
}

func TestFullMempoolPushesBack(t *testing.T) {
	ctx := t.Context()
	n := newCluster(t, tendermint.Protocol(), 3).startKVStore(3)
	n.reach(0)
	a := n.newAdapter(ctx)
	for i := range poolTxsMax - 1 {
		_, _, err := a.pool.Add(ctx, fmt.Append(nil, "k=", i), "")
		require.NoError(t, err)
	}
	taken, err := n.txRelay.receiveTxs(ctx, "peer", [][]byte{[]byte("k=0"), []byte("a=1"), []byte("b=2")})
	require.NoError(t, err)
	require.Equal(t, 2, taken)
	_, err = a.Apply(ctx, consensus.Decided{Height: 1, Payload: a.testBlock(ctx, nil, "a=1")})
	require.NoError(t, err)
	require.Len(t, a.pool.Load(ctx), poolTxsMax-1)
}
