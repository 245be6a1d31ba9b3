package kvledger_test

import (
	"math"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
	"github.com/synodkit/synod/store"
)

// evidenceAgainst returns evidence that b accepts.
func (b bare) evidenceAgainst(validator int) []byte {
	slashing := b.Ledger.(ledger.Slashing)
	slashing.SetEvidenceVerifier(func(ledger.Evidence) error { return nil })
	return slashing.EvidenceTransaction(ledger.Evidence{Offender: key(validator).Public()})
}

func TestWeightsMayAddUpToTheirLimit(t *testing.T) {
	kvledgertest.New(t, bank(nil), kvledger.Genesis{}).View(func(c *kvledger.Context) {
		const others = 3
		require.ErrorContains(t, c.SetWeight(key(0).Public(), ledger.WeightMax-others+1), "limit is")
		require.NoError(t, c.SetWeight(key(0).Public(), ledger.WeightMax-others))
	})
}

func TestEpochsDelayAndSettleWeights(t *testing.T) {
	const longest = math.MaxInt64 / 1_000_000_000 // the seconds of a time.Duration
	for epochSlots, want := range map[uint64]int64{0: 0, 1: 2, 10: 20, math.MaxUint64: longest} {
		var delay int64
		app := bank(nil)
		app.Begin = func(c *kvledger.Context) error {
			delay = c.WeightDelay()
			return nil
		}
		b := openBare(app, kvledger.Genesis{EpochSlots: epochSlots}, store.NewMemory())
		b.propose(b.Initial, 1)
		require.Equal(t, want, delay)
		_, settled := b.Ledger.(ledger.Staked[kvledger.State]).EpochAt(b.Initial, 1)
		require.Equal(t, epochSlots > 0, settled, "without epochs, any block may change the validators")
	}
}

func TestHeartbeatsAtTheEdgesOfTheirWindow(t *testing.T) {
	b := openBare(beating(10), funded(1), store.NewMemory())
	s := b.Initial
	for slot := chain.Slot(1); slot < 40; slot++ {
		s = must(b.Ledger.Apply(s, b.propose(s, slot)))
	}
	// The next block is number 40, and the time is 39.
	for _, c := range []struct {
		height  uint64
		seconds int64
		refusal string
	}{
		{40 - 16, 20, ""},
		{40 - 17, 20, "stale"},
		{1, 39 - 10, ""},
		{1, 39 - 11, "stale"},
		{40 + 16, 60, ""},
		{40 + 17, 60, "early"},
	} {
		_, err := b.Ledger.Check(s, must(b.Ledger.Parse(heartbeatOf(b.Genesis, 0, c.height, c.seconds))))
		if c.refusal == "" {
			require.NoError(t, err, "%+v", c)
		} else {
			require.ErrorContains(t, err, c.refusal, "%+v", c)
		}
	}
}

func TestHeartbeatIntervalIsAtMostAYear(t *testing.T) {
	const year = 365 * 24 * 60 * 60
	require.NoError(t, openError(t, beating(year)))
	require.ErrorContains(t, openError(t, beating(year+1)), "App.Heartbeat is")
}

func TestChainWithoutHeartbeatsHasSeenNobody(t *testing.T) {
	kvledgertest.New(t, beating(0), kvledger.Genesis{}).View(func(c *kvledger.Context) {
		require.Zero(t, c.LastSeen(key(0).Public()))
	})
}

func TestNodeThatCannotExecuteSendsNoHeartbeat(t *testing.T) {
	app := beating(10)
	l := openBare(app, funded(1), store.NewMemory()).Ledger
	for lacking, s := range map[string]kvledger.State{
		"the version":        openBare(app.Next(), funded(1), store.NewMemory()).Initial,
		"the exported state": openBare(app, kvledger.Genesis{State: chain.Hash{1}}, store.NewMemory()).Initial,
	} {
		raw, err := l.(ledger.Heartbeating[kvledger.State]).Heartbeat(t.Context(), s, key(0))
		require.NoError(t, err, lacking)
		require.Nil(t, raw, lacking)
		require.Empty(t, l.(node.SeatingLedger[kvledger.State]).MissingSeat(s, key(0).Public()), lacking)
	}
}

func TestTransactionsOfNodesHaveNoSequence(t *testing.T) {
	b := openBare(beating(10), funded(1), store.NewMemory())
	sequence := func(raw []byte) (string, uint64) {
		return b.Ledger.(mempool.Sequencer[kvledger.Tx]).Sequence(must(b.Ledger.Parse(raw)))
	}
	sender, nonce := sequence(b.sign(0, 7, 0, pay(1, 1)))
	require.NotEmpty(t, sender)
	require.EqualValues(t, 7, nonce)
	for _, raw := range [][]byte{b.evidenceAgainst(0), heartbeatOf(b.Genesis, 0, 0, 10)} {
		sender, _ := sequence(raw)
		require.Empty(t, sender)
	}
}

func TestRelaunchCanLowerThePunishedWeight(t *testing.T) {
	app := corrected(bank(scripts{"": func(c *kvledger.Context) error { return c.SetWeight(c.Sender, 5) }}))
	app.Punish = func(*kvledger.Context, sign.PublicKey) error { return nil }
	old := openBare(app, funded(1), store.NewMemory())
	block := old.propose(old.Initial, 1, old.sign(0, 0, 0, run("")), old.evidenceAgainst(0))
	old.Initial = must(old.Ledger.Apply(old.Initial, block))
	require.EqualValues(t, 5, weightIn(old.Initial, 0))
	require.EqualValues(t, 1, weightIn(must(relaunchFrom(t, old, app, old.Initial.Root())).Initial, 0))
}

// A large block begins to run once its first 512 transactions are verified, so that other cores can
// verify the rest meanwhile. The verifier of evidence shows when a position is verified.
func TestEvidenceIsVerifiedWithItsBatch(t *testing.T) {
	for position, want := range map[int]string{511: "verified", 512: "executed"} {
		var steps []string
		b := openBare(bank(scripts{"": func(*kvledger.Context) error {
			steps = append(steps, "executed")
			return nil
		}}), funded(1), store.NewMemory())
		raw := b.sign(0, 0, 0, run(""))
		must(b.Ledger.Parse(raw)) // so that its copies need no verification
		raws := append(slices.Repeat([][]byte{raw}, position), b.evidenceAgainst(0))
		b.Ledger.(ledger.Slashing).SetEvidenceVerifier(func(ledger.Evidence) error {
			steps = append(steps, "verified")
			return ledger.ErrEvidence
		})
		_, err := b.Ledger.Apply(b.Initial, b.unchecked(b.Initial, 1, raws...))
		require.ErrorIs(t, err, ledger.ErrEvidence)
		require.Equal(t, want, steps[0])
	}
}
