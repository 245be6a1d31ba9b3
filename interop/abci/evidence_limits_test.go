package abci

import (
	"testing"

	typespb "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/interop/abci/internal/blockstore"
	"github.com/synodkit/synod/store"
)

func TestOffenceMustLieInTheChain(t *testing.T) {
	a := newCluster(t, tendermint.Protocol(), 1).attached(0, &journal{}, store.NewMemory()).caughtUp(t)
	require.NoError(t, a.applyNext(t.Context()))
	s := a.view.Load(t.Context())
	key := testKey(0).Public()
	judge := func(c blocks.Charge, height, time int64) error {
		return errorOf(a.evidence.offenceOf(s, c, blocks.Date{Height: height, Time: time}))
	}
	require.NoError(t, judge(blocks.Charge{Key: key}, 1, s.Time))
	require.ErrorContains(t, judge(blocks.Charge{Key: key, Epoch: 1}, 1, s.Time), "outside the chain")
	require.ErrorContains(t, judge(blocks.Charge{Key: key}, 0, s.Time), "outside the chain")
	require.ErrorContains(t, judge(blocks.Charge{Key: key}, 1, s.Time+1), "outside the chain")
	require.ErrorContains(t, judge(blocks.Charge{Key: testKey(1).Public()}, 1, s.Time), "was no validator")
}

// State sync leaves gaps between the stored dates.
func TestOnlyAStoredDateGivesACharge(t *testing.T) {
	stored := blockstore.Store{Store: store.NewMemory()}
	w := stored.Writer()
	w.PutEpoch(t.Context(), 0, blocks.Epoch{First: 1}, nil)
	for _, n := range []uint64{1, 5} {
		w.PutDate(t.Context(), blocks.DatedBlock{From: n, Decision: n, Date: blocks.Date{Height: int64(n)}})
	}
	require.NoError(t, w.Flush(t.Context(), store.Visible))
	s := blocks.State{Height: 5, Decision: 5}
	for height, want := range map[int64]error{1: nil, 3: blocks.ErrStaleEvidence, 5: nil, 6: blockstore.ErrNoDateYet} {
		require.ErrorIs(t, errorOf(stored.ChargeAt(s, testKey(0).Public(), height)), want, "height %d", height)
	}
	require.ErrorIs(t, errorOf(stored.DateOf(s, blocks.Charge{Epoch: 1})), blockstore.ErrNoDateYet)

	// An abandoned state sync has stored the date of block 5, and this node is at block 1.
	s = blocks.State{Height: 1, Decision: 1, Extra: blocks.StateExtra{Dated: blocks.DatedBlock{Decision: 1}}}
	require.ErrorIs(t, errorOf(stored.DateOf(s, blocks.Charge{Decision: 5})), blockstore.ErrNoDateYet)
}

func TestHeadersAreNoEvidenceUntilABlockStatesTheNewEra(t *testing.T) {
	n := newCluster(t, tendermint.Protocol(), 1).start(0, &journal{})
	n.reach(1)
	n.stop()
	s := n.view.Load(t.Context())
	d := twoHeaders(n.rules, 1, s.Time)
	require.NoError(t, n.evidence.verifyDoubleHeader(s, d))
	n.config.Era = 1
	require.NoError(t, errorOf(n.guard.beginEra(t.Context())))
	require.ErrorIs(t, n.evidence.verifyDoubleHeader(s, d), blocks.ErrStaleEvidence)
}

func TestWaitingAccusationsAreBounded(t *testing.T) {
	ctx := t.Context()
	a := newCluster(t, tendermint.Protocol(), 1).attached(0, &journal{}, store.NewMemory()).caughtUp(t)
	d := twoHeaders(a.rules, 1, 1)

	var second typespb.Vote
	require.NoError(t, second.Unmarshal(d.Second))
	second.Extension = make([]byte, blocks.PrecommitBytesMax) // no signature covers it
	padded := d
	padded.Second = blocks.NewDoubleHeader(d.Key, &second, &second).Second
	require.ErrorContains(t, a.evidence.accuse(ctx, padded), "limit is 512")

	full := accusations{}
	for i := range consensus.MembersMax {
		full[sign.PublicKey{byte(i), byte(i >> 8)}] = d
	}
	a.evidence.accused.Store(ctx, full)
	require.ErrorContains(t, a.evidence.accuse(ctx, d), "against 4096 validators")
	a.evidence.accused.Store(ctx, nil)
	require.NoError(t, a.evidence.accuse(ctx, d))
}

func TestOnlyReportedDoubleVotesAreDropped(t *testing.T) {
	named := blocks.Validators{{Key: testKey(0).Public(), Power: 1}}.Members()
	other := blocks.Validators{{Key: testKey(1).Public(), Power: 1}}.Members()
	convicted := afterEmptyBlock(t, blocks.State{}, blocks.DoubleVote{Charge: blocks.Charge{Key: testKey(0).Public(), Decision: 1}})
	for name, test := range map[string]struct {
		state  blocks.State
		faulty []consensus.Member
		kept   int
	}{
		"named by the host":      {blocks.State{Version: 1}, named, 0},
		"another is named":       {blocks.State{Version: 1}, other, 1},
		"blocks report it alone": {blocks.State{Version: 2}, named, 1},
		"reported by a block":    {convicted, nil, 0},
	} {
		n := unstarted(t)
		n.evidence.keepDoubleVote(t.Context(), n.evidenceAgainst(0, 0, 1))
		require.NoError(t, n.evidence.dropReported(t.Context(), test.state, test.faulty))
		require.Equal(t, test.kept, countKeys(t, n.blocks, doubleVoteKeys), name)
	}
}

func TestProtocolWithoutSignaturesChargesNobody(t *testing.T) {
	n := unstarted(t)
	require.ErrorIs(t, errorOf(blocks.NewRules(n.genesis, raft.Protocol()).ChargeOf(n.evidenceAgainst(0, 0, 1))), host.ErrUnprovable)
}
