package hosted_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"strings"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/trace"
)

// runsChain is a chain with a payment and, except under a log, a change of validators. Only validator 0
// is left to serve it, so it stands still.
type runsChain struct {
	*cluster
	traits host.Traits
	tip    chain.Tip
}

const newcomer = 4

func TestNodeThatIsBehindAppliesRuns(t *testing.T) {
	all := decided + " mysticeti bullshark modsmart smartbft algorand icc snowman zab kraft"
	for name := range strings.FieldsSeq(all) {
		if !long.Runs(name, "tendermint", "mysticeti", "raft") {
			continue
		}
		simulate(t, name, func(c *cluster) {
			r := newRunsChain(c)
			r.checkMoves()
			r.checkHalt()
			if !r.traits.Merges { // there a ledger that differs derives other blocks, and refuses none
				r.checkBadBlock()
			}
			if !r.traits.Log {
				r.checkCrash()
			}
			if name == "tendermint" {
				r.checkForgedCertificate()
			}
		})
	}
}

func newRunsChain(c *cluster) *runsChain {
	r := &runsChain{cluster: c}
	_, r.traits = protocol(c.name).Describe()
	c.Tune = func(_ int, cfg *config, _ *hosted.Config) { cfg.K = 64 }
	c.Start(0, 1, 2, 3)
	c.Reach(22, 0)
	c.send(0, 5, coin.Transfer{To: address(9), Amount: 1})
	if !r.traits.Log {
		c.send(0, 1, coin.Transfer{Kind: coin.Bond, Amount: 10})
		c.weighs(0, 1, 1010)
	}
	c.Reach(c.Height(0)+12, 0)
	c.Stop(1, 2, 3)
	c.Sleep(time.Second)
	r.tip = c.Tip(0)
	return r
}

// restart starts the newcomer on its store, with changed settings.
func (r *runsChain) restart(change func(*config)) {
	r.Crash(newcomer)
	r.BeforeStart = func(_ int, cfg *config) {
		change(cfg)
		cfg.Trace.Consensus = trace.Tee(cfg.Trace.Consensus, lagBehindTheNetwork)
	}
	r.Start(newcomer)
}

// lagBehindTheNetwork lets all decisions arrive while the first is applied. Simulated work takes no time,
// so the node would otherwise take them as they come.
func lagBehindTheNetwork(ctx context.Context, e host.Event) {
	if e.Kind == host.EventDecided && e.Height == 1 {
		_ = env.Sleep(ctx, 200*time.Millisecond) // it fails only if the node ends
	}
}

// replay is restart with an empty store.
func (r *runsChain) replay(change func(*config)) {
	r.Crash(newcomer)
	r.Wipe(newcomer)
	r.restart(change)
}

func unchanged(*config) {}

// checkComplete waits until the newcomer has the whole chain.
func (r *runsChain) checkComplete() {
	r.Reach(r.tip.BlockNo, newcomer)
	r.Equal(r.tip, r.Tip(newcomer))
	r.awaitApplied(r.tip.BlockNo)
	r.Unblamed(0, newcomer)
}

// awaitApplied waits until the newcomer's replica is at a height. The full node of a log has no replica.
func (r *runsChain) awaitApplied(height chain.BlockNo) {
	r.Await(newcomer, "the replica's height", func(tx *stm.Tx, n *replica) bool {
		status, _ := n.Consensus(tx)
		return r.traits.Log || status.Height == uint64(height)
	})
}

func (r *runsChain) checkMoves() {
	var tips []chain.BlockNo
	r.replay(func(cfg *config) {
		cfg.Trace.Chain = func(_ context.Context, e chainsel.Event) {
			if e.Move.Added > 0 {
				tips = append(tips, e.Tip.BlockNo)
			}
		}
	})
	r.checkComplete()
	// The first block comes alone. So does each change of validators, with one run before it and one after.
	r.LessOrEqual(len(tips), 2+2*int(r.Status(0).Epoch), "the tips were %v", tips)
	r.Equal(nodetest.Query(r, r.Node(0).Epoch), nodetest.Query(r, r.Node(newcomer).Epoch))
	if !r.traits.Log {
		r.Positive(r.Status(newcomer).Epoch)
	}

	const k = 3
	r.replay(func(cfg *config) { cfg.K = k })
	r.checkComplete()
	r.GreaterOrEqual(nodetest.Query(r, r.Node(newcomer).Chain().Stats).Moves, uint64(r.tip.BlockNo/k), "the pool must see each block")
}

func (r *runsChain) checkHalt() {
	const haltAt chain.BlockNo = 10
	r.replay(func(cfg *config) { cfg.HaltAt = haltAt })
	r.Await(newcomer, "the halt", func(tx *stm.Tx, n *replica) bool {
		_, halted := n.Health().Get(tx, health.Halted)
		return halted
	})
	r.Equal(haltAt, r.Height(newcomer))
	r.awaitApplied(haltAt)
	r.restart(unchanged)
	r.checkComplete()
}

// checkBadBlock replays with a ledger that refuses the block of the payment.
func (r *runsChain) checkBadBlock() {
	var moved chain.BlockNo
	r.replay(func(cfg *config) {
		cfg.Ledger = drifting{cfg.Ledger.(coin.Ledger)}
		cfg.Trace.Chain = func(_ context.Context, e chainsel.Event) { moved = max(moved, e.Tip.BlockNo) }
	})
	var differs *ledger.RootError
	r.ErrorIs(r.Ended(newcomer), node.ErrDiverged)
	r.ErrorAs(r.Ended(newcomer), &differs)
	r.Equal(differs.Height-1, moved)
	r.restart(unchanged)
	r.checkComplete()
}

// checkCrash takes the power after the chain has stored a run, and before the replica has recorded most of it.
func (r *runsChain) checkCrash() {
	const stopAt = 8
	var stopped stm.Var[bool]
	r.replay(func(cfg *config) {
		cfg.Trace.Consensus = func(ctx context.Context, e host.Event) {
			if e.Kind == host.EventDecided && e.Height >= stopAt {
				stopped.Store(ctx, true)
				_ = stm.Await(ctx, func(*stm.Tx) bool { return false }) // until the crash
			}
		}
	})
	r.Within(time.Minute, "a decision in a run", stopped.Get, newcomer)
	stored := r.Height(newcomer)
	r.Greater(stored, chain.BlockNo(stopAt+10))
	r.write(newcomer, new(store.Batch))
	backup := r.Checkpoint(newcomer)

	r.Part(newcomer)
	r.restart(unchanged)
	r.awaitApplied(stored)
	r.Heal()
	r.checkComplete()

	// A recovery drops the blocks of that run, so they must not make the backup count as recent.
	cfg := recovery.Config{Genesis: r.Genesis, Key: key(3), Protocol: protocol(r.name), ClockSkew: 1}
	header, err := r.Node(0).Chain().At(r.Ctx, stopAt+2)
	r.NoError(err)
	cfg.Stopped = r.Genesis.SlotStart(header.Slot())
	r.ErrorIs(r.Rejoin(3, backup, cfg), recovery.ErrTooOld)
}

// write commits a batch to the store of a node, and all that was queued before it.
func (r *runsChain) write(i int, b *store.Batch) {
	ticket, err := r.At[i].Store.Apply(r.Ctx, b, store.Durable)
	r.NoError(err)
	r.NoError(ticket.Wait(r.Ctx))
}

// checkForgedCertificate spoils one signature in the store of validator 0, which then serves it.
func (r *runsChain) checkForgedCertificate() {
	const forgedAt = 9
	proofKey := binary.BigEndian.AppendUint64([]byte(r.name+"/proof/"), forgedAt)
	proof, err := r.At[0].Store.Get(proofKey)
	r.NoError(err)
	proof = bytes.Clone(proof)
	proof[len(proof)/2] ^= 1
	b := new(store.Batch)
	b.Put(proofKey, proof)
	r.write(0, b)

	r.replay(unchanged)
	r.Await(newcomer, "a violation", func(tx *stm.Tx, n *replica) bool { return len(n.Violations(tx)) > 0 })
	r.ErrorContains(nodetest.Query(r, r.Node(newcomer).Violations)[0], "bad signatures")
	r.EqualValues(forgedAt-1, r.Height(newcomer))
}
