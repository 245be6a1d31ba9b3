package authority

import (
	"context"
	"fmt"
	"maps"
	"math"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/sim/simnode"
	"github.com/synodkit/synod/stm"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func keyOf(i int) sign.PrivateKey { return sign.KeyFromSeed([32]byte{byte(i)}) }

func newGenesis(start time.Time, leaders ...sign.PublicKey) chain.Genesis {
	genesis := chain.Genesis{Network: "payments", Start: start.UTC().Truncate(time.Millisecond), SlotLength: time.Second}
	for _, key := range leaders {
		genesis.Keys = append(genesis.Keys, key[:])
	}
	return genesis
}

// network has three leaders, each of which begins with 100 coins.
type network struct {
	t        *testing.T
	genesis  chain.Genesis
	initial  State
	net      *simnet.Net
	machines [3]*simnode.Node
	disks    [3]*simdisk.Disk
	nodes    [3]*Node
}

func simulate(t *testing.T, script func(context.Context, *network)) {
	report := sim.Run(1, func(ctx context.Context) error {
		w := &network{t: t, net: simnet.New(simnet.Config{Latency: 20 * time.Millisecond})}
		w.genesis = newGenesis(env.Now(ctx), keyOf(0).Public(), keyOf(1).Public(), keyOf(2).Public())
		for i := range w.machines {
			w.initial = w.initial.Set(keyOf(i).Public(), Account{Balance: 100})
			w.machines[i], w.disks[i] = simnode.New(ctx, fmt.Sprint("n", i), simnode.Clock{}), simdisk.New(simdisk.Config{})
			w.machines[i].UseMonotonicClock()
		}
		for i := range w.machines {
			w.start(ctx, i)
		}
		w.wait(ctx, 5*time.Second)
		script(ctx, w)
		for _, m := range w.machines {
			assert.NoError(t, m.Crash(ctx))
		}
		return nil
	})
	assert.NoError(t, report.Err)
}

func (w *network) start(ctx context.Context, i int) {
	run := func(ctx context.Context, s *registry.Scope) error {
		n, key := must(Start(ctx, s, must(w.disks[i].Open(ctx)), w.genesis, w.initial)), keyOf(i)
		w.nodes[i] = n
		s.Go("forge", func(ctx context.Context) error { return n.Forge(ctx, key, nil) })
		host := must(w.net.Join(ctx, p2p.PeerID(w.machines[i].Name()), simnet.NodeConfig{Protocols: []string{}}))
		return mesh.Run(ctx, mesh.Config{Network: host, Sessions: n.Sessions, Dial: []string{"n0", "n1"}[:i], Scores: peers.NewLedger(peers.Config{})})
	}
	assert.NoError(w.t, w.machines[i].Start(ctx, func(ctx context.Context) error { return registry.Run(ctx, run) }))
}

func (w *network) wait(ctx context.Context, d time.Duration) { assert.NoError(w.t, env.Sleep(ctx, d)) }

// pay makes a leader's first payment, at its own node.
func (w *network) pay(ctx context.Context, from, to int, amount uint64) {
	p := Payment{From: keyOf(from).Public(), To: keyOf(to).Public(), Amount: amount}
	must(w.nodes[from].Pool.Submit(ctx, must(Sign(w.genesis, keyOf(from), p))))
}

func TestPaymentsSurviveAPartitionAndAPowerLoss(t *testing.T) {
	simulate(t, func(ctx context.Context, w *network) {
		assert.NoError(t, w.net.Part(ctx, "n2"))
		w.pay(ctx, 0, 1, 10)
		w.pay(ctx, 2, 1, 5) // its block will be rolled back
		w.wait(ctx, 20*time.Second)
		assert.NoError(t, w.machines[2].Crash(ctx))
		assert.NoError(t, w.net.Drop(ctx, "n2"))
		assert.NoError(t, w.disks[2].PowerLoss(ctx))
		w.start(ctx, 2)
		assert.NoError(t, w.net.Heal(ctx))
		w.wait(ctx, 30*time.Second)
		want := map[sign.PublicKey]Account{keyOf(0).Public(): {90, 1}, keyOf(1).Public(): {115, 0}, keyOf(2).Public(): {95, 1}}
		for _, n := range w.nodes {
			assert.Equal(t, want, maps.Collect(must(stm.Query(ctx, n.Chain.Selection)).State.All()))
		}
	})
}

func TestOneWrongClockDoesNotHaltTheOthers(t *testing.T) {
	simulate(t, func(ctx context.Context, w *network) {
		w.machines[2].StepClock(time.Hour)
		w.wait(ctx, 5*time.Second)
		w.machines[2].StepClock(-time.Hour)
		before := must(stm.Query(ctx, w.nodes[0].Chain.Tip))
		w.wait(ctx, 30*time.Second)
		after := must(stm.Query(ctx, w.nodes[0].Chain.Tip))
		assert.GreaterOrEqual(t, after.BlockNo-before.BlockNo, chain.BlockNo(19), "two of three slots")
	})
}

func TestBlockWithABadPaymentIsInvalid(t *testing.T) {
	owner, other := keyOf(0).Public(), keyOf(1).Public()
	genesis, state := newGenesis(time.Unix(0, 0), owner), State{}.Set(owner, Account{Balance: 100})
	apply := func(raws ...[]byte) (State, error) {
		return newLedger(genesis).Apply(state, chain.Block{Body: must(chain.Marshal(raws))})
	}
	toItself := must(Sign(genesis, keyOf(0), Payment{From: owner, To: owner, Amount: 100}))
	assert.Equal(t, map[sign.PublicKey]Account{owner: {100, 1}}, maps.Collect(must(apply(toItself)).All()))
	for name, raws := range map[string][][]byte{
		"repeated":           {toItself, toItself},
		"overdrawn":          {must(Sign(genesis, keyOf(0), Payment{From: owner, To: other, Amount: 101}))},
		"fee is not covered": {must(Sign(genesis, keyOf(0), Payment{From: owner, To: other, Amount: 100, Fee: math.MaxUint64}))},
		"forged":             {must(Sign(genesis, keyOf(1), Payment{From: owner, To: other, Amount: 1}))},
		"of another network": {must(Sign(newGenesis(time.Unix(1, 0), owner), keyOf(0), Payment{From: owner, To: other, Amount: 1}))},
		"free":               {must(Sign(genesis, keyOf(1), Payment{From: other, To: owner}))},
		"malformed":          {toItself[1:]},
	} {
		_, err := apply(raws...)
		assert.Error(t, err, name)
	}
}

func TestAPaymentDoesNotCopyAllAccounts(t *testing.T) {
	owner := keyOf(0).Public()
	state := State{}.Set(owner, Account{Balance: 100})
	for i := range 10_000 {
		state = state.Set(sign.PublicKey(chain.HashOf(fmt.Append(nil, i))), Account{Balance: 1})
	}
	p := Payment{From: owner, To: keyOf(1).Public(), Amount: 1}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	must(ledger{}.Check(state, p))
	runtime.ReadMemStats(&after)
	assert.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(100_000), "a copy takes 48 bytes for each account")
}
