package client_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/internal/testnet/up"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/client"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// loneApp is giftApp under the rules of a new chain, about which no node warns.
func loneApp() kvledger.App[gift] {
	a := giftApp()
	a.Rules = 2
	return a
}

// loneNetwork is a network with the empty interval of the up command. It runs in virtual time.
type loneNetwork struct {
	protocol         catalog.Entry
	validators, down int
	slot, latency    time.Duration
	withoutPause     bool // as with --empty-interval 0
}

// loneResult is what a loneNetwork has done.
type loneResult struct {
	mean, longest time.Duration // that Send has taken
	blocks, slots int
	conditions    []health.Condition // the first of each kind that any node has reported
}

func (r loneResult) String() string {
	return fmt.Sprintf("mean %v, longest %v, %d blocks in %d slots",
		r.mean.Round(time.Millisecond), r.longest.Round(time.Millisecond), r.blocks, r.slots)
}

func (r loneResult) reported(kind health.Kind) bool {
	return slices.ContainsFunc(r.conditions, func(c health.Condition) bool { return c.Kind == kind })
}

// forEachPausingProtocol runs a subtest with up's default network for each protocol that gets a pause.
func forEachPausingProtocol(t *testing.T, cost long.Cost, test func(*testing.T, loneNetwork)) {
	for _, entry := range must(app.New(loneApp().Spec())).Protocols {
		if up.DefaultEmptyInterval(entry.Traits, time.Second, 0) > 0 && cost.Runs(entry.Name, "tendermint") {
			t.Run(entry.Name, func(t *testing.T) {
				test(t, loneNetwork{protocol: entry, validators: 5, slot: time.Second, latency: time.Millisecond})
			})
		}
	}
}

func (w loneNetwork) start(ctx context.Context, s *registry.Scope) (nodes []*app.Node) {
	a := must(app.New(loneApp().Spec()))
	h := must(home.New(a.Params(home.Params{Nodes: w.validators, Slot: w.slot, Start: time.Now(), Seed: new(uint64(1))}, nil)))
	network := simnet.New(simnet.Config{Latency: w.latency})
	var earlier []string
	for i, keys := range h.Nodes[:w.validators-w.down] {
		name := home.NodeName(i)
		config := app.Config{
			Name: name, Genesis: h.Genesis, Key: keys.Leader, HostKey: keys.Host, Consensus: w.protocol.Name, Store: store.NewMemory(),
		}
		if !w.withoutPause {
			config.EmptyInterval = up.DefaultEmptyInterval(w.protocol.Traits, w.slot, 0)
		}
		join := func(app.Transport) (node.Network, error) {
			return network.Join(ctx, p2p.PeerID(name), simnet.NodeConfig{})
		}
		nodes = append(nodes, must(a.Start(ctx, s, config, join, app.Links{Dial: earlier})))
		earlier = append(earlier, name)
	}
	return nodes
}

// run starts the network, lets it settle, and then observes it while use runs.
func (w loneNetwork) run(t *testing.T, use func(context.Context, *testing.T, *client.Client)) (r loneResult) {
	synctest.Test(t, func(t *testing.T) {
		over := errors.New("the test is over")
		require.ErrorIs(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
			nodes := w.start(ctx, s)
			first := nodes[0]
			ledger := api.JSON("GET /ledger", "", func(r *http.Request) (app.Ledger, error) { return first.Ledger(r.Context()) })
			wallet := clientInMemory(t, api.NewHandler(first, api.Extra{Metrics: http.NotFoundHandler(), Routes: []api.Route{ledger}}))
			defer wallet.Close()
			require.NoError(t, env.Sleep(ctx, 10*w.slot))

			seen := stm.NewVar[[]health.Condition](nil)
			s.Go("health", func(ctx context.Context) error { return collectConditions(ctx, nodes, seen) })
			height, began := stm.Peek(ctx, first.Status).Height, time.Now()
			use(ctx, t, wallet)
			r.blocks, r.slots = int(stm.Peek(ctx, first.Status).Height-height), int(time.Since(began)/w.slot)
			r.conditions = seen.Load(ctx)
			return over
		}), over)
	})
	return r
}

// collectConditions adds the first condition of each kind to seen, until ctx ends.
func collectConditions(ctx context.Context, nodes []*app.Node, seen *stm.Var[[]health.Condition]) error {
	for {
		err := stm.Do(ctx, func(tx *stm.Tx) error {
			known := loneResult{conditions: seen.Get(tx)}
			var all []health.Condition
			for _, n := range nodes {
				all = append(all, n.Core.Health().Conditions(tx)...)
			}
			i := slices.IndexFunc(all, func(c health.Condition) bool { return !known.reported(c.Kind) })
			tx.Check(i >= 0)
			seen.Set(tx, append(slices.Clone(known.conditions), all[i]))
			return nil
		})
		if err != nil {
			return err
		}
	}
}

// pay times lone payments. Their moments are fixed beforehand, and a fraction near the golden ratio spreads
// them evenly over a slot and over the leaders' turns. A wait that began at the end of the previous payment
// would fall into step with those turns, and meet a leader that is down either every other time or never.
func (w loneNetwork) pay(t *testing.T, payments int) loneResult {
	gap := w.slot * 2618 / 1000
	if w.down > 0 {
		gap += 5 * w.slot // so that a payment which waits for a timeout ends before the next
	}
	var sum, longest time.Duration
	r := w.run(t, func(ctx context.Context, t *testing.T, wallet *client.Client) {
		began := time.Now()
		for i := range payments {
			require.NoError(t, env.Sleep(ctx, time.Until(began.Add(time.Duration(i+1)*gap))))
			sent := time.Now()
			_, err := client.Send(ctx, wallet, loneApp(), from(1), one("bob"))
			require.NoError(t, err)
			sum += time.Since(sent)
			longest = max(longest, time.Since(sent))
		}
	})
	r.mean, r.longest = sum/time.Duration(payments), longest
	return r
}

// compare makes the same payments with the pause and without it, and requires that the pause does them no harm.
func (w loneNetwork) compare(t *testing.T, payments int) (paused, plain loneResult) {
	paused = w.pay(t, payments)
	w.withoutPause = true
	plain = w.pay(t, payments)
	t.Logf("slots of %v: %v; without the pause: %v", w.slot, paused, plain)
	require.LessOrEqual(t, paused.mean, plain.mean)
	return paused, plain
}

// requireHealthyPace requires nearly as many blocks as without the pause, and that no node has reported
// anything. The dashboard's verdict follows from those conditions.
func requireHealthyPace(t *testing.T, paused, plain loneResult) {
	require.GreaterOrEqual(t, paused.blocks, plain.blocks*95/100)
	require.Empty(t, paused.conditions)
}

// loneMeanMax returns the mean that a protocol must reach with slots of 1 s.
func loneMeanMax(p catalog.Entry) time.Duration {
	switch {
	case p.Name == "tendermint":
		return 30 * time.Millisecond
	case p.Traits.Merges: // some payments miss the block of their slot
		return 300 * time.Millisecond
	}
	return 100 * time.Millisecond
}

func TestLonePaymentFindsItsSlotUnused(t *testing.T) {
	forEachPausingProtocol(t, long.Slow, func(t *testing.T, w loneNetwork) {
		paused, plain := w.compare(t, 55)
		require.LessOrEqual(t, paused.mean, loneMeanMax(w.protocol))
		require.GreaterOrEqual(t, paused.blocks, paused.slots)
		requireHealthyPace(t, paused, plain)
	})
}

func TestLonePaymentWithOtherSlots(t *testing.T) {
	forEachPausingProtocol(t, long.Slow, func(t *testing.T, w loneNetwork) {
		for _, w.slot = range []time.Duration{100 * time.Millisecond, 10 * time.Second} {
			paused, plain := w.compare(t, 13)
			if w.protocol.Name == "tendermint" {
				require.LessOrEqual(t, paused.mean, loneMeanMax(w.protocol))
			}
			requireHealthyPace(t, paused, plain)
		}
	})
}

func TestLonePaymentWithAValidatorDown(t *testing.T) {
	forEachPausingProtocol(t, long.Slow, func(t *testing.T, w loneNetwork) {
		w.validators, w.down = 4, 1
		if w.protocol.Tolerates(w.validators) == 0 {
			t.Skip("four validators stop without one")
		}
		paused, plain := w.compare(t, 55)
		if !w.protocol.Traits.Keyed { // a lottery gives the absent validator another number of turns in each run
			require.GreaterOrEqual(t, paused.blocks, plain.blocks*95/100)
		}
		for _, c := range paused.conditions {
			require.True(t, c.Warning, c)
		}
		require.Equal(t, plain.reported(health.AbsentValidators), paused.reported(health.AbsentValidators))
	})
}

func TestQuietChainFillsItsSlotsOverASlowLink(t *testing.T) {
	forEachPausingProtocol(t, long.Slow, func(t *testing.T, w loneNetwork) {
		rest := func(ctx context.Context, t *testing.T, _ *client.Client) {
			require.NoError(t, env.Sleep(ctx, 40*w.slot))
		}
		for _, w.latency = range []time.Duration{40 * time.Millisecond, 150 * time.Millisecond} {
			w.withoutPause = false
			paused := w.run(t, rest)
			w.withoutPause = true
			plain := w.run(t, rest)
			t.Logf("%v each way: %d blocks in %d slots, and %d without the pause", w.latency, paused.blocks, paused.slots, plain.blocks)
			requireHealthyPace(t, paused, plain)
		}
	})
}
