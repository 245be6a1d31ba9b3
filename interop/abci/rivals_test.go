package abci

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	comet "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/interop/abci/internal/blockstore"
	"github.com/synodkit/synod/store"
)

// optimist is a journal that treats proposals as SDK v0.55 does with optimistic execution. Each proposal
// discards the writes of the last accepted one, whose hash stays until another is accepted.
type optimist struct {
	journal
	hash      []byte
	hasWrites bool

	processed, lost atomic.Int64 // calls of ProcessProposal, and blocks that were finalized without their writes
	rejectsAll      atomic.Bool
}

func (o *optimist) PrepareProposal(ctx context.Context, q *comet.PrepareProposalRequest) (*comet.PrepareProposalResponse, error) {
	o.hasWrites = false
	return o.journal.PrepareProposal(ctx, q)
}

func (o *optimist) ProcessProposal(ctx context.Context, q *comet.ProcessProposalRequest) (*comet.ProcessProposalResponse, error) {
	o.processed.Add(1)
	r, err := o.journal.ProcessProposal(ctx, q)
	if o.rejectsAll.Load() {
		r.Status = comet.PROCESS_PROPOSAL_STATUS_REJECT
	}
	o.hasWrites = r.IsAccepted()
	if r.IsAccepted() {
		o.hash = q.Hash
	}
	return r, err
}

func (o *optimist) FinalizeBlock(ctx context.Context, q *comet.FinalizeBlockRequest) (*comet.FinalizeBlockResponse, error) {
	if bytes.Equal(q.Hash, o.hash) && !o.hasWrites {
		o.lost.Add(1)
	}
	return o.journal.FinalizeBlock(ctx, q)
}

// readyToJudge is like caughtUp, and adds a replica that does not run. Proposals need its version of the rules.
func (n *Node) readyToJudge(t *testing.T) *adapter {
	ctx, a := t.Context(), n.caughtUp(t)
	replica, err := n.newReplica(ctx, n.view.Load(ctx))
	require.NoError(t, err)
	set(ctx, n.replica, replica)
	return a
}

func (a *adapter) decide(ctx context.Context, payload []byte) error {
	return errorOf(a.Apply(ctx, consensus.Decided{Height: a.view.Load(ctx).Decision + 1, Payload: payload}))
}

func TestRivalsCostTheDecidedBlockNoWritesAndOneCallAtMost(t *testing.T) {
	for name, test := range map[string]struct {
		steps   []string // before the decision of the block
		repeats int64
	}{
		"learned":                   {nil, 0},
		"learned after a rejection": {[]string{"reject"}, 0},
		"alone":                     {[]string{"block"}, 0},
		"rejection first":           {[]string{"reject", "block"}, 0},
		"accepted rival":            {[]string{"block", "reject", "accept"}, 0},
		"displaced rival":           {[]string{"block", "accept", "reject"}, 0},
		"own rival":                 {[]string{"block", "propose"}, 0},
		"restart":                   {[]string{"block", "restart"}, 0},
		"rejected rival":            {[]string{"block", "reject"}, 1},
		"twenty rivals":             {append([]string{"block"}, slices.Repeat([]string{"reject"}, 20)...), 1},
		"withdrawn rival":           {[]string{"block", "withdraw"}, 1},
		"filler":                    {[]string{"block", "reject", "filler"}, 1},
		"restart after the rival":   {[]string{"block", "reject", "restart"}, 1},
		"restart before the rival":  {[]string{"block", "restart", "reject"}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, app, st := t.Context(), new(optimist), store.NewMemory()
			n := newCluster(t, tendermint.Protocol(), 1).attached(0, app, st)
			a := n.readyToJudge(t)
			require.NoError(t, a.applyNext(ctx))
			block := a.signedBlock(ctx, nil, "pay")
			for i, step := range test.steps {
				switch step {
				case "block":
					require.NoError(t, a.Validate(ctx, 0, block))
				case "accept":
					require.NoError(t, a.Validate(ctx, 0, a.signedBlock(ctx, nil, "rival")))
				case "reject":
					require.ErrorIs(t, a.Validate(ctx, 0, a.signedBlock(ctx, nil, fmt.Sprint("until ", i))), errRejected)
				case "propose":
					require.NotEmpty(t, a.proposeNow(t))
				case "withdraw": // before ProcessProposal: a key without power makes no valid block
					key := a.config.Key
					a.config.Key = testKey(9)
					require.Empty(t, a.proposeNow(t))
					a.config.Key = key
				case "filler":
					require.NoError(t, a.decide(ctx, nil))
				case "restart": // of the node alone
					a = n.newAdapter(ctx)
				}
			}
			before := app.processed.Load()
			require.NoError(t, a.decide(ctx, block))
			require.NoError(t, a.applyNext(ctx))
			require.Zero(t, app.lost.Load())
			require.Equal(t, test.repeats, app.processed.Load()-before)
			require.ErrorIs(t, errorOf(st.Get([]byte(blockstore.DisplacedKey))), store.ErrNotFound)
		})
	}
}

// proposeNow returns what a sole validator proposes once its pause is over.
func (a *adapter) proposeNow(t *testing.T) []byte {
	ctx := t.Context()
	set(ctx, a.committedAt, blocks.TimeOf(0))
	payload, err := a.Prepare(ctx, 0, 0)
	require.NoError(t, err)
	return payload
}

func TestChangedVerdictOnADecidedBlockIsOnlyReported(t *testing.T) {
	var reports reportLog
	ctx, app, st := t.Context(), new(optimist), store.NewMemory()
	c := newCluster(t, tendermint.Protocol(), 1)
	c.base.Report = reports.add
	a := c.attached(0, app, st).readyToJudge(t)

	rejected := a.signedBlock(ctx, nil, "until 9")
	require.Error(t, a.Validate(ctx, 0, rejected))
	note, err := st.Get([]byte("abci/displaced"))
	require.NoError(t, err)
	require.Equal(t, []byte{0xF5}, note, "a stored format")
	require.NoError(t, a.decide(ctx, rejected))
	require.NoError(t, reports.take(), "this verdict has not changed")

	block := a.signedBlock(ctx, nil, "pay")
	require.NoError(t, a.Validate(ctx, 0, block))
	app.rejectsAll.Store(true)
	require.Error(t, a.Validate(ctx, 0, a.signedBlock(ctx, nil, "rival")))
	require.NoError(t, a.decide(ctx, block))
	require.ErrorContains(t, reports.take(), "has accepted block 2, and rejects it now")
	require.EqualValues(t, 2, app.commits.Load())
}

func TestLostNoteOfARivalStopsTheNode(t *testing.T) {
	ctx, st := t.Context(), &batchMeter{Store: store.NewMemory(), left: 1}
	a := newCluster(t, tendermint.Protocol(), 1).attached(0, new(optimist), st).readyToJudge(t)
	err := a.Validate(ctx, 0, a.signedBlock(ctx, nil, "until 9"))
	require.ErrorIs(t, err, host.ErrLocal)
	require.ErrorIs(t, err, errNoBatchLeft)
}

// rivalled has the application reject a rival after each block that it accepts.
type rivalled struct {
	*adapter
	rivals *atomic.Int64
}

func (r rivalled) Validate(ctx context.Context, decision uint64, payload []byte) error {
	return r.addRival(ctx, payload, r.adapter.Validate(ctx, decision, payload))
}

func (r rivalled) ValidateOn(ctx context.Context, pending [][]byte, payload []byte) error {
	return r.addRival(ctx, payload, r.adapter.ValidateOn(ctx, pending, payload))
}

func (r rivalled) addRival(ctx context.Context, payload []byte, verdict error) error {
	b, filler := blocks.DecodeBlock(payload)
	if verdict != nil || filler != nil {
		return verdict
	}
	b.Txs = [][]byte{[]byte("until 0")}
	b.Signature = r.rules.Domain("block").Sign(testKey(indexOf(blocks.AddressOf(b.Proposer))), b.SignedContent())
	if errors.Is(r.adapter.Validate(ctx, 0, blocks.Encode(b)), errRejected) {
		r.rivals.Add(1)
	}
	return nil
}

func TestEveryProtocolKeepsTheWritesOfRivalledBlocks(t *testing.T) {
	onEveryProtocol(t, func(t *testing.T, p host.Protocol) {
		var rivals atomic.Int64
		c := newCluster(t, rigged{p, func(c *host.Config) { c.App = rivalled{c.App.(*adapter), &rivals} }}, 2)
		var apps [3]optimist // the last is that of a full node
		var nodes []*testNode
		for i := range apps {
			nodes = append(nodes, c.start(i, &apps[i]))
		}
		for i, n := range nodes {
			n.reach(4)
			require.Zero(t, apps[i].lost.Load())
		}
		require.Positive(t, rivals.Load())
	})
}

// auction takes transactions only into every tenth block.
type auction struct{ journal }

func (a *auction) PrepareProposal(ctx context.Context, q *comet.PrepareProposalRequest) (*comet.PrepareProposalResponse, error) {
	if q.Height%10 != 2 {
		q.Txs = nil
	}
	return a.journal.PrepareProposal(ctx, q)
}

// Until its next round, the auction answers exactly as an SDK chain that has lost the payment from its mempool.
func TestPaymentOfAnUndecidedBlockWaitsWithoutAWarning(t *testing.T) {
	var reports reportLog
	ctx, c := t.Context(), newCluster(t, tendermint.Protocol(), 1)
	c.base.Report = reports.add
	a := c.attached(0, new(auction), store.NewMemory()).readyToJudge(t)
	require.NoError(t, a.applyNext(ctx))
	_, _, err := a.pool.Add(ctx, []byte("pay"), "")
	require.NoError(t, err)
	for range 10 {
		require.NotEmpty(t, a.proposeNow(t))
		require.NoError(t, a.applyNext(ctx))
	}
	b, err := blocks.DecodeBlock(a.proposeNow(t))
	require.NoError(t, err)
	require.Equal(t, [][]byte{[]byte("pay")}, b.Txs)
	require.NoError(t, reports.take())
}
