package abci

import (
	"context"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/store"
)

func TestInvalidConfigIsRefused(t *testing.T) {
	valid := newCluster(t, tendermint.Protocol(), 1).config(0, "unix://unused", store.NewMemory())
	require.NoError(t, errorOf(New(valid)))
	for _, test := range []struct {
		cause string
		edit  func(*Config)
	}{
		{"are required", func(c *Config) { c.Protocol = nil }},
		{"are required", func(c *Config) { c.Key = sign.PrivateKey{} }},
		{"are required", func(c *Config) { c.Store = nil }},
		{"are required", func(c *Config) { c.Network = nil }},
		{"Timeout is -1ns", func(c *Config) { c.Timeout = -1 }},
		{"(--timeout-max) is -1ns", func(c *Config) { c.TimeoutMax = -1 }},
		{"is 1s, want 0 or at least the 2s of Timeout", func(c *Config) { c.Timeout, c.TimeoutMax = 0, time.Second }},
		{" Interval -1ns", func(c *Config) { c.Interval = -1 }},
		{"EmptyInterval -1ns", func(c *Config) { c.EmptyInterval = -1 }},
		{"CommitWait is -1ns", func(c *Config) { c.CommitWait = -1 }},
		{"CommitWait is 2h", func(c *Config) { c.CommitWait = 2 * time.Hour }},
		{"TrustPeriod is -1ns", func(c *Config) { c.TrustPeriod = -1 }},
		{"PublicUploadBytesPerSecond is -1", func(c *Config) { c.PublicUploadBytesPerSecond = -1 }},
		{"has the method Dir", func(c *Config) { c.Store = withDir{store.NewMemory()} }},
		{"GenerationFile", func(c *Config) { c.GenerationFile = filepath.Join(t.TempDir(), "missing", "file") }},
		{"want tcp://HOST:PORT", func(c *Config) { c.App = "tcp://127.0.0.1" }},
		{"{TxsMax:-1", func(c *Config) { c.Mempool.TxsMax = -1 }},
		{"TxBytesMax:1048577", func(c *Config) { c.Mempool.TxBytesMax = blocks.TxBytesMax + 1 }},
		{"BatchMax:-1", func(c *Config) { c.RPC.BatchMax = -1 }},
		{"BroadcastWait:-1ns", func(c *Config) { c.RPC.BroadcastWait = -1 }},
	} {
		c := valid
		test.edit(&c)
		_, err := New(c)
		require.ErrorIs(t, err, ErrConfig, test.cause)
		require.ErrorContains(t, err, test.cause)
	}
	valid.Key = sign.ExternalKey(valid.Key.Public(), struct{ sign.Signer }{})
	require.ErrorIs(t, errorOf(New(valid)), sign.ErrExternal)
}

// described is a protocol that has only traits.
type described struct {
	host.Protocol
	traits host.Traits
}

func (d described) Describe() (string, host.Traits) { return "described", d.traits }

func TestEachUnsuitableTraitIsRefused(t *testing.T) {
	require.NoError(t, CheckProtocol(described{traits: host.Traits{Byzantine: true}}))
	require.ErrorIs(t, CheckProtocol(nil), ErrUnsupported)
	for _, traits := range []host.Traits{
		{}, {Byzantine: true, Log: true}, {Byzantine: true, Merges: true}, {Byzantine: true, Forks: true}, {Byzantine: true, Ticks: true},
	} {
		require.ErrorIs(t, CheckProtocol(described{traits: traits}), ErrUnsupported, "%+v", traits)
	}
}

// paceSpy is a protocol that shows the timeouts of its replica.
type paceSpy[S any] struct {
	host.Family[S]
	pace *consensus.Pacemaker
}

func spyOnPace[S any](f host.Family[S], pace *consensus.Pacemaker) host.Protocol {
	return paceSpy[S]{f, pace}
}

func (s paceSpy[S]) New(c host.Config) (*host.Replica, error) {
	*s.pace = c.Pace
	return s.Family.New(c)
}

func TestTimeoutMaxReachesTheReplica(t *testing.T) {
	var pace consensus.Pacemaker
	c := newCluster(t, spyOnPace(tendermint.Protocol(), &pace), 1)
	c.base.TimeoutMax = time.Minute
	c.start(0, &journal{}).reach(1)
	require.Equal(t, time.Minute, pace.Timeout(1000))
}

func TestGenesisBeyondTheLimitsIsRefused(t *testing.T) {
	c := newCluster(t, tendermint.Protocol(), 1)
	valid := c.base.Genesis
	year := regexp.MustCompile(`"genesis_time":"\d+-\d+-\d+`).FindString(string(valid))
	for cause, edits := range map[string][][2]string{
		"from 1970 to 2200": {{year, `"genesis_time":"2201-01-01`}},
		"initial_height is": {{`"initial_height":"1"`, `"initial_height":"4611686018427387904"`}},
		`a field "novel"`:   {{`"chain_id"`, `"consensus":{"novel":1},"chain_id"`}},
		"set in both": {
			{`"vote_extensions_enable_height":"0"`, `"vote_extensions_enable_height":"3"`},
			{`"block":`, `"abci":{"vote_extensions_enable_height":"2"},"block":`},
		},
	} {
		c.base.Genesis = valid
		for _, edit := range edits {
			c.editGenesis(edit[0], edit[1])
		}
		require.ErrorContains(t, errorOf(blocks.ParseGenesis(c.base.Genesis)), cause)
	}
}

func TestDoubtfulSettingsAreReported(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	reportsOf := func(edit func(*cluster)) error {
		var reports reportLog
		n := unstarted(t, func(c *cluster) {
			c.base.Timeout = 0
			c.base.Report = reports.add
		}, edit)
		require.ErrorIs(t, n.monitor.watchParams(ended), context.Canceled)
		return reports.take()
	}
	require.NoError(t, reportsOf(func(*cluster) {}))
	require.ErrorContains(t, reportsOf(func(c *cluster) { c.base.Timeout = time.Second }), "can take the turns of others")
	require.ErrorContains(t, reportsOf(func(c *cluster) { c.editGenesis(`"block":{`, `"block":{"novel":"1",`) }), "block.novel")
}

func TestNodeRunsOnce(t *testing.T) {
	n := unstarted(t)
	n.config.App = "unix://" + SocketPath(t)
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	require.NotErrorIs(t, n.Run(ended), host.ErrRunning)
	require.ErrorIs(t, n.Run(ended), host.ErrRunning)
}
