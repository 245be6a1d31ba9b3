package abci

import (
	"cmp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/algorand"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/icc"
	"github.com/synodkit/synod/consensus/jolteon"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/stm"
)

func TestOneValidatorCannotRaiseThePace(t *testing.T) {
	onBothShapes(t, func(t *testing.T, p host.Protocol) {
		c := newCluster(t, p, 2)
		hasty := c.start(0, &journal{})
		warned := stm.NewVar(false)
		c.base.Interval = time.Hour
		c.base.EnforceInterval = true
		c.base.Report = func(err error) {
			if strings.Contains(err.Error(), "the same interval") {
				set(t.Context(), warned, true)
			}
		}
		n := c.start(1, &journal{})
		require.NoError(t, stm.Do(t.Context(), func(tx *stm.Tx) error {
			tx.Check(warned.Get(tx) || n.Status(tx).Height > 1)
			return nil
		}))
		require.EqualValues(t, 1, n.height())

		n.stop()
		c.base.Interval = 200 * time.Millisecond
		c.startOn(1, serveApp(t, &journal{}), n.config.Store)
		hasty.reach(3) // different intervals halt nothing
	})
}

func TestRestartKeepsThePace(t *testing.T) {
	c := newCluster(t, tendermint.Protocol(), 1)
	c.base.Interval = time.Hour
	c.base.EnforceInterval = true
	n := c.start(0, &journal{})
	n.reach(1)
	due, err := stm.Query(t.Context(), n.newAdapter(t.Context()).blockDue)
	require.NoError(t, err)
	require.False(t, due)
}

// The timeout is so long that a single lost round fails the test.
func TestLoweredIntervalKeepsItsTurns(t *testing.T) {
	t.Parallel()
	c := newCluster(t, tendermint.Protocol(), 4)
	c.base.Timeout = 2 * patience
	c.base.EnforceInterval = true
	var n *testNode
	for i, interval := range []time.Duration{50, 300, 300, 300} {
		c.base.Interval = interval * time.Millisecond
		n = c.start(i, &journal{})
	}
	require.Equal(t, 2, n.madeBy(0, 2, 9))
}

func TestPauseAfterAnEarlyBlockIsWhole(t *testing.T) {
	ctx := t.Context()
	c := newCluster(t, tendermint.Protocol(), 3)
	c.base.Interval = time.Hour
	c.base.EnforceInterval = true
	n := c.start(0, &journal{})
	n.reach(0)
	a := n.newAdapter(ctx)
	s := blocks.State{Version: 2, Height: 1, Time: time.Now().Add(-90 * time.Minute).UnixNano(), Validators: n.genesis.State.Validators}
	next := func(date int64) blocks.Block {
		return blocks.Block{Height: s.Height + 1, Time: date, Proposer: testKey(1).Public()}
	}
	require.NoError(t, a.checkPace(ctx, s, next(s.Time+1)), "it is early by its date, but has been due for 30 minutes")

	s.Height++
	s.Time++
	set(ctx, a.committedAt, time.Now())
	for _, date := range []int64{s.Time + 1, time.Now().UnixNano()} {
		var later *host.Later
		require.ErrorAs(t, a.checkPace(ctx, s, next(date)), &later)
		require.Equal(t, 30*time.Minute, later.Wait.Round(10*time.Minute))
	}
	require.NoError(t, a.checkPace(ctx, s, next(time.Now().Add(time.Hour).UnixNano())))
}

func TestShortTimeoutIsReported(t *testing.T) {
	const s = time.Second
	for name, test := range map[string]struct {
		config Config
		want   string
	}{
		"defaults":            {Config{}, ""},
		"pipelined defaults":  {Config{Protocol: jolteon.Protocol()}, ""},
		"the SDK's pace":      {Config{Timeout: 10 * s, Interval: 5 * s, EnforceInterval: true}, ""},
		"rare empty blocks":   {Config{EmptyInterval: time.Hour}, ""},
		"both":                {Config{Timeout: 10 * s, Interval: 5 * s, EnforceInterval: true, EmptyInterval: time.Hour}, ""},
		"timeout_propose":     {Config{Timeout: 9 * s, Interval: 5 * s, EnforceInterval: true}, "is 9s, want at least twice the 5s of Interval"},
		"skip_timeout_commit": {Config{Timeout: 3 * s, CommitWait: 5 * s}, "is 3s, want at least 10s for the 5s of CommitWait"},
		"a long wait":         {Config{CommitWait: 5 * s}, ""},
		"a long pause":        {Config{Interval: 5 * s, EnforceInterval: true}, ""},
		"a pipeline":          {Config{Protocol: jolteon.Protocol(), EmptyInterval: 5 * s}, "is 2s, want at least twice the 5s of EmptyInterval"},
		"a keyed pipeline":    {Config{Protocol: icc.Protocol()}, ""},
		"a lottery":           {Config{Protocol: algorand.Protocol()}, ""},
		"a hasty lottery":     {Config{Protocol: algorand.Protocol(), Timeout: 2 * s}, "is 2s, want at least 4s for the 1s of CommitWait"},
		"a capped lottery":    {Config{Protocol: algorand.Protocol(), TimeoutMax: 3 * s}, "is 3s, want at least 4s"},
		"a patient lottery":   {Config{Protocol: algorand.Protocol(), Timeout: 4 * s}, ""},
		"a paced lottery":     {Config{Protocol: algorand.Protocol(), Timeout: 4 * s, Interval: 5 * s, EnforceInterval: true}, "twice the 5s of Interval"},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, tendermint.Protocol(), 1)
			config := test.config
			config.Protocol = cmp.Or(config.Protocol, c.base.Protocol)
			config.Genesis = c.base.Genesis
			var report atomic.Value
			report.Store("")
			config.Report = func(err error) {
				if strings.Contains(err.Error(), "the turns of others") {
					report.Store(err.Error())
				}
			}
			c.base = config
			c.editGenesis(`["ed25519"]`, `["ed25519","secp256k1"]`)
			c.start(0, &journal{}).awaitKind(paramsKind) // which follows the report
			require.Contains(t, report.Load(), test.want)
			require.Equal(t, test.want == "", report.Load() == "")
		})
	}
}
