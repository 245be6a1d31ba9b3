package bftchain_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/algorand"
	"github.com/synodkit/synod/consensus/bullshark"
	"github.com/synodkit/synod/consensus/gasper"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/icc"
	"github.com/synodkit/synod/consensus/jolteon"
	"github.com/synodkit/synod/consensus/modsmart"
	"github.com/synodkit/synod/consensus/mysticeti"
	"github.com/synodkit/synod/consensus/smartbft"
	"github.com/synodkit/synod/consensus/snowman"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/sim/simnode"
)

// TestCampaign takes honest networks with random settings through expiring backlogs, rests, pruning, slow
// transfers and restarts. After each episode all nodes must have one tip, and each live ticket once.
// Any ten seeds in a row cover all protocols. One seed runs again with -seeds 7-8.
func TestCampaign(t *testing.T) {
	sampling := snowman.Defaults()
	sampling.AlphaConfidence = sampling.AlphaPreference // the default needs all four validators
	snow, err := sampling.Protocol()
	require.NoError(t, err)
	protocols := []host.Protocol{
		tendermint.Protocol(), mysticeti.Protocol(), jolteon.Protocol(), smartbft.Protocol(), modsmart.Protocol(),
		algorand.Protocol(), icc.Protocol(), snow, gasper.Protocol(), bullshark.Protocol(),
	}
	for seed := range long.Seeds(long.Width(2, len(protocols)), 300) {
		p := protocols[seed%uint64(len(protocols))]
		name, _ := p.Describe()
		t.Run(fmt.Sprint(seed, "/", name), func(t *testing.T) {
			report := sim.Run(seed, func(ctx context.Context) error { return runCampaign(ctx, p) }, sim.StepsMax(200_000_000))
			require.NoError(t, report.Err)
		})
	}
}

type campaignSettings struct {
	protocol              host.Protocol
	slot, idle, latency   time.Duration
	snapshotEvery, retain int
	poolMax               int
	checksExpiry          bool
	ballastBytes          int
	bytesPerSecond        int // of each link; 0 is unbounded
}

func campaignPick[T any](random *rand.Rand, choices ...T) T {
	return choices[random.IntN(len(choices))]
}

func drawCampaignSettings(random *rand.Rand, p host.Protocol) campaignSettings {
	s := campaignSettings{
		protocol:      p,
		slot:          campaignPick(random, time.Millisecond, 50*time.Millisecond, time.Second),
		idle:          campaignPick(random, 0, 0, 10*time.Second),
		latency:       campaignPick(random, time.Millisecond, 5*time.Millisecond, 30*time.Millisecond),
		snapshotEvery: campaignPick(random, 2, 5, 8),
		retain:        campaignPick(random, 0, 1, 1, 30),
		poolMax:       campaignPick(random, 16, 64),
		checksExpiry:  random.IntN(2) == 0,
	}
	if _, traits := p.Describe(); traits.Ticks { // it works in each slot
		s.slot = time.Second
	}
	if s.retain > 0 && random.IntN(2) == 0 { // a snapshot takes longer than a busy chain keeps a block
		s.ballastBytes, s.bytesPerSecond, s.snapshotEvery = 300_000, 50_000, 8
	}
	return s
}

func runCampaign(ctx context.Context, p host.Protocol) error {
	r := newCampaignRun(ctx, drawCampaignSettings(env.Rand(ctx), p))
	defer func() {
		for _, m := range r.machines {
			_ = m.Crash(ctx) // it fails only once the run has ended
		}
	}()
	begin := campaignEpisode{"the start", func(r *campaignRun) {
		for i := range r.machines {
			r.start(i)
		}
		r.pass(2 * time.Second) // so that slot 1 is over
		r.submit(campaignOutpost, 0)
	}}
	episodes := campaignEpisodes()
	env.Rand(ctx).Shuffle(len(episodes), func(i, k int) { episodes[i], episodes[k] = episodes[k], episodes[i] })
	for _, e := range append([]campaignEpisode{begin}, episodes...) {
		e.play(r)
		r.converge()
		if r.err != nil {
			settings := r.campaignSettings
			settings.protocol = nil // the test's name has it
			return fmt.Errorf("in %s: %w; settings: %+v", e.name, r.err, settings)
		}
	}
	return nil
}

func newCampaignRun(ctx context.Context, s campaignSettings) *campaignRun {
	r := &campaignRun{
		campaignSettings: s, ctx: ctx,
		genesis: chain.Genesis{Network: "tickets", Start: env.Now(ctx).UTC().Truncate(time.Millisecond), SlotLength: s.slot},
		net:     simnet.New(simnet.Config{Latency: s.latency, Jitter: s.latency / 2, BytesPerSecond: s.bytesPerSecond}),
	}
	keys := make([]sign.PrivateKey, campaignSize)
	var addresses []string
	for i := range campaignValidators {
		keys[i] = sign.KeyFromSeed([32]byte{byte(i + 1)})
		public := keys[i].Public()
		r.genesis.Keys, addresses = append(r.genesis.Keys, public[:]), append(addresses, strconv.Itoa(i))
	}
	ledger := ticketLedger{checksExpiry: s.checksExpiry, ballast: make([]byte, s.ballastBytes)}
	_, _ = rand.NewChaCha8([32]byte{}).Read(ledger.ballast) // it never fails, and no link can compress the result
	for i, key := range keys {
		m := &campaignMachine{
			Node: simnode.New(ctx, strconv.Itoa(i), simnode.Clock{}), dial: addresses,
			disk: simdisk.New(simdisk.Config{WriteTime: 100 * time.Microsecond, SyncTime: time.Millisecond}),
		}
		m.config = campaignConfig{
			Protocol: s.protocol, Genesis: r.genesis, Ledger: ledger, Key: key,
			SnapshotEvery: s.snapshotEvery, Retain: s.retain, Limits: mempool.Limits{CountMax: s.poolMax},
			Evidence: func(context.Context, host.Evidence) {
				r.check(fmt.Errorf("node %d has evidence of a second signature", i))
			},
			Blame: func(_ context.Context, peer string, err error) {
				r.check(fmt.Errorf("node %d blames %s: %w", i, peer, err))
			},
		}
		r.idle = setCampaignIdle(&m.config, s.idle)
		r.machines = append(r.machines, m)
	}
	r.machines[campaignOutpost].dial = []string{strconv.Itoa(campaignFollower)}
	return r
}
