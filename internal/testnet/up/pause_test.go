package up

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/cluster"
	"github.com/synodkit/synod/internal/testnet/cointest"
	"github.com/synodkit/synod/internal/testnet/home"
)

func defaultOptions(protocol string) Options {
	o := given(Options{Nodes: 5, Slot: time.Second, Transport: "tcp"})
	o.Consensus = protocol
	return o
}

// pauseOf opens the network in dir, and returns the empty interval with which its nodes run.
func pauseOf(t *testing.T, o Options, dir string) time.Duration {
	r := &run{app: cointest.App(), options: o}
	require.NoError(t, r.open(t.Context(), dir))
	require.Empty(t, app.PauseWarning(r.options.Tuning, r.options.Slot))
	return r.emptyInterval
}

func TestNewNetworksPauseWhereTheProtocolGains(t *testing.T) {
	for _, entry := range cointest.App().Protocols {
		want := 900 * time.Millisecond
		if entry.Traits.Forks || entry.Name == "algorand" {
			want = 0
		}
		require.Equal(t, want, pauseOf(t, defaultOptions(entry.Name), ""), entry.Name)
	}
}

func TestDefaultPauseFollowsTheSlot(t *testing.T) {
	const ms = time.Millisecond
	for slot, want := range map[time.Duration]time.Duration{
		slotMin: 10 * ms, 100 * ms: 90 * ms, 255 * ms: 229 * ms, 5000 * ms: 4900 * ms,
		pausingSlotMax: 9900 * ms, pausingSlotMax + ms: 0, slotMax: 0,
	} {
		o := defaultOptions("tendermint")
		o.Slot = slot
		require.Equal(t, want, pauseOf(t, o, ""), slot)
	}
}

func TestDefaultPauseYieldsToTheUser(t *testing.T) {
	o := defaultOptions("tendermint")
	o.EmptyInterval = home.Duration(5 * time.Second)
	require.Equal(t, 5*time.Second, pauseOf(t, o, ""))

	o = defaultOptions("tendermint")
	o.Explicit = func(name string) bool { return name == "empty-interval" }
	require.Zero(t, pauseOf(t, o, ""), "the flag is given as 0")

	o = defaultOptions("tendermint")
	o.Interval = home.Duration(1500 * time.Millisecond)
	require.Zero(t, pauseOf(t, o, ""), "the blocks have a pace of their own")

	r := &run{app: cointest.App(), options: defaultOptions("tendermint")}
	r.options.Scenario = new(cluster.Scenario)
	require.NoError(t, r.pauseByDefault())
	require.Zero(t, r.options.EmptyInterval, "a scenario keeps its timing")
}

func TestStoredNetworksKeepTheirPause(t *testing.T) {
	o := defaultOptions("tendermint")
	without := filepath.Join(t.TempDir(), "net")
	_, err := openHome(t.Context(), cointest.App(), o, without, time.Now())
	require.NoError(t, err)
	require.Zero(t, pauseOf(t, o, without))

	with := filepath.Join(t.TempDir(), "net")
	short := o
	short.Slot = 200 * time.Millisecond
	require.Equal(t, 180*time.Millisecond, pauseOf(t, short, with))
	require.Equal(t, 180*time.Millisecond, pauseOf(t, o, with), "the next run reads it from the folders")
}
