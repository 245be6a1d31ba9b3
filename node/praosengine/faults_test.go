package praosengine_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/babe"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node/babeengine"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

// Periods of random faults alternate with repairs. The run stays within the assumptions of Praos:
// epochs have 10k/f slots, clocks agree to a fifth of a slot, and the faults end when both branches
// of a fork have k/2 blocks. They also end before a block is pruned that no other node has.
func TestRandomFaults(t *testing.T) {
	long.SkipUnlessWide(t)
	for seed := range long.Seeds(2, 200) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			s := setup{
				seed: seed, k: 12, machines: 3 + int(seed%7), epochSlots: 240,
				links: simnet.Config{Latency: between(r, 5, 60), Jitter: between(r, 0, 40), Loss: r.Float64() / 100, IdleTimeout: 30 * time.Second},
				disks: simdisk.Config{WriteTime: time.Millisecond, SyncTime: between(r, 1, 30)},
			}
			s.validators = max(3, s.machines-r.IntN(3))
			v := variant{babe: seed%4 == 1, twin: seed%3 == 0}
			if v.twin {
				s.machines++
			}
			s.run(t, func(c *cluster) { newFaultRun(t, c, r, v).play(3 + int(seed%5)) })
		})
	}
}

type variant struct {
	babe bool // BABE makes the blocks, with primary slots only and without a finality gadget
	twin bool // the last machine signs with the key of the validator that leaves, so that key equivocates
}

func between(r *rand.Rand, fromMs, toMs int) time.Duration {
	return time.Duration(fromMs+r.IntN(toMs-fromMs+1)) * time.Millisecond
}

// weighted multiplies the stakes of coin, whose genesis gives the same to all validators.
type weighted struct {
	coin.Ledger
	factors map[sign.PublicKey]uint64
}

func (l weighted) EpochAt(s coin.State, slot chain.Slot) (ledger.Epoch, bool) {
	e, settled := l.Ledger.EpochAt(s, slot)
	e.Validators = slices.Clone(e.Validators)
	for i, v := range e.Validators {
		e.Validators[i].Weight *= l.factors[v.Key]
	}
	return e, settled
}

type faultRun struct {
	*cluster
	variant
	t       *testing.T
	rand    *rand.Rand
	history *history
	members []int          // have started once and will return
	late    []int          // have not started yet
	doomed  int            // the validator that leaves for ever
	dials   [][]int        // by machine
	retain  []int          // by machine; 0 keeps all blocks
	paused  map[int]bool   // by machine
	undo    []func() error // ends the faults of the network
	nonces  []uint64       // accepted transfers, by sender
}

func newFaultRun(t *testing.T, c *cluster, r *rand.Rand, v variant) *faultRun {
	n := len(c.At)
	x := &faultRun{
		cluster: c, variant: v, t: t, rand: r, history: newHistory(c), doomed: 2,
		dials: make([][]int, n), retain: make([]int, n), paused: map[int]bool{}, nonces: make([]uint64, n),
	}
	factors := map[sign.PublicKey]uint64{}
	if v.twin {
		c.engines[n-1].Key = key(x.doomed)
	}
	for i := range c.At {
		if i > 0 && r.IntN(2) == 0 {
			x.retain[i] = 2*c.k + r.IntN(c.k)
		}
		factors[key(i).Public()] = 1 << r.IntN(4)
		c.At[i].StepClock(between(r, -100, 100))
		// By default a peer that stalls in the handshake is banned for 83 s, which is longer than k blocks.
		c.At[i].Scores.HalfLife = 10 * time.Second
		c.changes[i] = func(cfg *config) {
			cfg.Ledger, cfg.Mempool = weighted{cfg.Ledger.(coin.Ledger), factors}, mempool.Limits{CountMax: 512, HistoryMax: 512}
			cfg.Retain = x.retain[i]
			if v.babe {
				x.useBABE(i, cfg)
			}
			if x.isTwin(i) {
				cfg.Engine.Key = sign.PrivateKey{} // poses as a full node
			}
		}
		if i > x.doomed && r.IntN(3) == 0 {
			x.late, c.At[i].Join, c.At[i].OrReplay = append(x.late, i), !v.babe && r.IntN(2) == 0, true
		} else {
			x.members = append(x.members, i)
		}
	}
	factors[key(x.doomed).Public()] = min(factors[key(0).Public()], factors[key(1).Public()])
	// Each machine dials up to three earlier ones. One of those stays and has the chain from the genesis.
	order := slices.Concat(x.members, x.late)
	for at, i := range order[1:] {
		for !slices.ContainsFunc(x.dials[i], func(j int) bool { return j != x.doomed && !c.At[j].Join && x.retain[j] == 0 }) {
			x.dials[i] = x.some(order[:at+1], 1+r.IntN(3))
		}
	}
	t.Logf("%+v, members %v, late %v, dials %v, retain %v", v, x.members, x.late, x.dials, x.retain)
	return x
}

func (x *faultRun) isTwin(i int) bool { return x.twin && i == len(x.At)-1 }

func (x *faultRun) useBABE(i int, cfg *config) {
	var err error
	params := babe.Params{PrimaryPerMille: 1000 * f, PrimaryOnly: true}
	cfg.Engine, err = babeengine.New(babeengine.Config{Genesis: x.Genesis, Params: params, Key: x.engines[i].Key, Store: cfg.Store})
	x.NoError(err)
}

// some returns up to n of the machines, in random order.
func (x *faultRun) some(of []int, n int) []int {
	of = slices.Clone(of)
	x.rand.Shuffle(len(of), func(i, j int) { of[i], of[j] = of[j], of[i] })
	return of[:min(n, len(of))]
}

func (x *faultRun) logf(format string, args ...any) {
	x.t.Helper()
	x.t.Logf("slot %d: %s", x.Genesis.SlotAt(env.Now(x.Ctx)), fmt.Sprintf(format, args...))
}

// play ends when every accepted transfer, and a block made after the last repair, is final on all nodes.
func (x *faultRun) play(periods int) {
	x.repair()
	leaves := 1 + x.rand.IntN(periods)
	for period := range periods {
		if period == leaves {
			x.logf("%d leaves", x.doomed)
			x.Crash(x.doomed)
			x.members = slices.DeleteFunc(x.members, func(i int) bool { return i == x.doomed })
		}
		for steps := 10 + x.rand.IntN(60); steps > 0 && !x.history.forked(x.members, x.k/2) && x.archiveLag() < x.k; steps-- {
			if x.rand.IntN(3) == 0 {
				x.inject()
			}
			x.transfer()
			x.step()
		}
		x.repair()
	}
	x.members = append(x.members, x.late...)
	x.repair()
	before := x.height(0)
	x.await("finality", 20*x.k, func() bool {
		return !slices.ContainsFunc(x.members, func(i int) bool { return int(x.history.final[i].BlockNo) <= before || !x.transfersFinal(i) })
	})
	x.history.checkOnChainOf(0)
	for _, i := range x.members {
		if x.retain[i] > 0 && x.height(i) > x.retain[i]+x.k {
			x.Greater(nodetest.Query(x, x.Node(i).Chain().Base).BlockNo, chain.BlockNo(1), "node %d has not pruned", i)
		}
	}
	for _, stake := range nodetest.Query(x, x.Node(0).Selection).State.Stakes() {
		if stake.Slashed {
			x.logf("%v was slashed", stake.Key)
			x.True(x.twin && stake.Key == key(x.doomed).Public(), "an honest validator was slashed")
		}
	}
}

// archiveLag returns by how many blocks the highest member leads all that will stay and have the whole chain.
func (x *faultRun) archiveLag() int {
	var highest, archived chain.BlockNo
	for _, i := range x.members {
		height := x.history.tips[i].BlockNo
		highest = max(highest, height)
		if i != x.doomed && x.retain[i] == 0 && !x.At[i].Join {
			archived = max(archived, height)
		}
	}
	return int(highest - archived)
}

// step lets about a slot pass, so that faults strike at any point of one.
func (x *faultRun) step() {
	x.Sleep(between(x.rand, 500, 1500))
	for _, i := range x.members {
		if x.running(i) {
			x.history.observe(i)
		}
	}
}

// await fails the test unless done holds within so many steps.
func (x *faultRun) await(what string, steps int, done func() bool) {
	for n := 0; !done(); n++ {
		x.Less(n, steps, "no %s; the tips are %v", what, x.history.tips)
		x.step()
	}
	x.logf("%s", what)
}

// running reports whether a node has started and is not paused.
func (x *faultRun) running(i int) bool {
	return nodetest.Query(x, func(tx *stm.Tx) bool { return x.At[i].Up(tx) && x.Running(tx, i) != nil }) && !x.paused[i]
}

// restart starts a node that is down. Peers see their half-open connections to it reset.
func (x *faultRun) restart(i int) {
	if nodetest.Query(x, x.At[i].Up) {
		return
	}
	for j := range x.At {
		x.NoError(x.Net.Cut(x.Ctx, peer(j), peer(i)))
	}
	x.start(i, x.dials[i]...)
}

// inject starts a random fault, or starts a node. It does nothing if the choice does not fit the node.
func (x *faultRun) inject() {
	i, j := x.some(x.members, 1)[0], x.some(x.members, 1)[0]
	switch kind := x.rand.IntN(11); {
	case kind < 2 && nodetest.Query(x, x.At[i].Up):
		x.logf("%d crashes, silently: %v", i, kind == 0)
		if kind == 0 {
			_ = x.Net.Vanish(x.Ctx, peer(i)) // fails if it has not joined
		}
		x.Crash(i)
		delete(x.paused, i)
	case kind < 4:
		x.logf("%d and %d start or resume", i, j)
		x.revive(i)
		x.revive(j)
	case kind < 6:
		var side []p2p.PeerID
		for _, i := range x.some(x.members, 1+x.rand.IntN(len(x.members)/2)) {
			side = append(side, peer(i))
		}
		x.logf("%v are cut off", side)
		x.NoError(x.Net.Part(x.Ctx, side...))
	case kind == 6 && i != j:
		x.logf("the link from %d to %d stalls", i, j)
		x.NoError(x.Net.Clog(x.Ctx, peer(i), peer(j)))
		x.undo = append(x.undo, func() error { return x.Net.Unclog(x.Ctx, peer(i), peer(j)) })
	case kind == 7:
		x.logf("the uplink of %d is slow", i)
		x.NoError(x.Net.Throttle(x.Ctx, peer(i), 1000+x.rand.IntN(4000)))
		x.undo = append(x.undo, func() error { return x.Net.Throttle(x.Ctx, peer(i), 0) })
	case kind == 8 && x.running(i):
		x.logf("%d pauses", i)
		x.NoError(x.At[i].Pause(x.Ctx))
		x.paused[i] = true
	case kind == 9 && len(x.late) > 0:
		i, x.late = x.late[0], x.late[1:]
		x.logf("%d joins, by state sync: %v", i, x.At[i].Join)
		x.members = append(x.members, i)
		x.restart(i)
	case kind == 10:
		many := x.some(x.members, 1+x.rand.IntN(len(x.members)))
		x.logf("%v restart at once", many)
		x.Crash(many...)
		for _, i := range many {
			x.revive(i)
		}
	}
}

func (x *faultRun) revive(i int) {
	x.NoError(x.At[i].Resume(x.Ctx))
	delete(x.paused, i)
	x.restart(i)
}

// repair ends all faults and waits until all members have the same tip.
func (x *faultRun) repair() {
	x.logf("repair")
	x.Heal()
	for _, undo := range x.undo {
		x.NoError(undo())
	}
	x.undo = nil
	x.await("agreement", 60, func() bool {
		for _, i := range x.members {
			x.revive(i)
		}
		return !slices.ContainsFunc(x.members, func(i int) bool { return !x.running(i) || x.Tip(i) != x.Tip(0) })
	})
}

// transfer submits a random sender's next transfer or bond to a random node that will return.
func (x *faultRun) transfer() {
	at, from := x.some(x.members, 1)[0], x.rand.IntN(len(x.At))
	if at == x.doomed || !x.running(at) || x.rand.IntN(2) == 0 {
		return
	}
	transfer := coin.Transfer{To: coin.AddressOf(key(at).Public()), Amount: 1, Fee: 1, Nonce: x.nonces[from]}
	if !x.engines[from].Key.IsZero() && from != x.doomed && !x.isTwin(from) && x.rand.IntN(8) == 0 {
		transfer = coin.Transfer{Kind: coin.Bond, Amount: 300, Fee: 1, Nonce: x.nonces[from]}
	}
	_, err := x.Node(at).Pool().Submit(x.Ctx, coin.Sign(key(from), x.Genesis.Hash(), transfer).Bytes())
	x.NoError(err, "node %d", at)
	x.nonces[from]++
}

// transfersFinal reports whether a node's final state has all accepted transfers.
func (x *faultRun) transfersFinal(i int) bool {
	selection := nodetest.Query(x, x.Node(i).Selection)
	state, known := selection.StateAt(selection.Fragment.Anchor().Point)
	for from, want := range x.nonces {
		known = known && state.Account(coin.AddressOf(key(from).Public())).Next == want
	}
	return known
}
