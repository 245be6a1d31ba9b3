package testnet_test

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/topic"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

type seatAction struct{ Seat *struct{ Key sign.PublicKey } }

// seatCall is the roll call of docs/guides/attach-a-protocol.md without its signatures, on a ledger that gives
// a seat to any key.
type seatCall struct {
	lax    string // the node that wants every message
	answer func(ctx context.Context, on attached, calls *topic.Topic[sign.PublicKey]) error

	heard, heardInStall map[string]int // by node
}

func catchingUp(tx *stm.Tx, monitor *health.Monitor) bool {
	return slices.ContainsFunc(monitor.Conditions(tx), func(c health.Condition) bool {
		return slices.Contains([]health.Kind{health.NoPeers, health.Starting, health.Syncing, health.Behind}, c.Kind)
	})
}

func (r *seatCall) start(ctx context.Context, s *registry.Scope, on attached) ([]mesh.Session, error) {
	calls, err := topic.New(ctx, topic.Config[sign.PublicKey]{
		Name: "rollcall", Version: 1, MessageBytes: 256,
		Wanted: func(tx *stm.Tx, author sign.PublicKey) bool {
			if on.Node.Epoch(tx).WeightOf(author) == 0 && on.Name != r.lax {
				tx.Check(!catchingUp(tx, on.Node.Health()))
				return false
			}
			return true
		},
		Verify: func(sign.PublicKey) error { return nil },
		Take: func(tx *stm.Tx, _ sign.PublicKey) {
			tx.OnCommit(func() { r.heard[on.Name]++ })
			if _, stalled := on.Node.Health().Get(tx, health.NoQuorum); stalled {
				tx.OnCommit(func() { r.heardInStall[on.Name]++ })
			}
		},
	})
	if err != nil {
		return nil, err
	}
	if !on.Key.IsZero() {
		s.Go("answer", func(ctx context.Context) error { return r.answer(ctx, on, calls) })
	}
	return []mesh.Session{calls.Session()}, nil
}

func (r *seatCall) play(t *testing.T, seed int, scenario string) {
	r.heard, r.heardInStall = map[string]int{}, map[string]int{}
	program := kvledger.App[seatAction]{
		Name: "seats", Rules: 2,
		Execute: func(c *kvledger.Context, x seatAction) error { return c.SetWeight(x.Seat.Key, 1) },
	}.Spec().Attach("rollcall", r.start)
	file := filepath.Join(t.TempDir(), "s.yaml")
	require.NoError(t, os.WriteFile(file, []byte("consensus: tendermint\nnodes: 4\nepoch-slots: 0\n"+scenario), 0o600))
	var out bytes.Buffer
	require.NoError(t, testnet.Run(t.Context(), program, []string{"scenario", file, "--simulate", "--seed", strconv.Itoa(seed)}, &out, &out), &out)
}

// answerOnceSeated waits for three blocks after its seat, so that every node that follows the chain knows of it.
func answerOnceSeated(ctx context.Context, on attached, calls *topic.Topic[sign.PublicKey]) error {
	seated, err := stm.Query(ctx, func(tx *stm.Tx) uint64 {
		tx.Check(on.Node.Epoch(tx).WeightOf(on.Key.Public()) > 0)
		return uint64(on.Node.Tip(tx).BlockNo)
	})
	if err != nil {
		return err
	}
	if err := stm.Await(ctx, func(tx *stm.Tx) bool { return uint64(on.Node.Tip(tx).BlockNo) >= seated+3 }); err != nil {
		return err
	}
	return calls.Publish(ctx, on.Key.Public())
}

func TestANodeThatWasAwayHearsANewValidator(t *testing.T) {
	for name, steps := range map[string]string{
		"late": `
  - expect: {blocks: 10}
  - tx: {seat: {from: alice, key: node4}}
  - expect: {blocks: 10}
  - add: node5`,
		"healed": `
  - expect: {blocks: 2}
  - partition: [node5]
  - expect: {blocks: 10, nodes: [node0]}
  - tx: {seat: {from: alice, key: node4}}
  - expect: {blocks: 10, nodes: [node0]}
  - heal`,
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range long.Width(3, 6) { // with some, the blocks come before the messages anyway
				r := seatCall{answer: answerOnceSeated}
				r.play(t, seed+1, "full-nodes: 2\nsteps:"+steps+"\n  - expect: {agree: true}\n  - wait: 10s\n")
				require.Equal(t, 5, r.heard["node0"], "seed %d", seed+1)
				require.Equal(t, 5, r.heard["node5"], "seed %d", seed+1)
			}
		})
	}
}

// Both running nodes first publish a message of a stranger, which node1 refuses from itself and from node0.
// node1 has started during the stall, so it has never caught up.
func TestATopicWorksDuringAStallAlsoAfterAForgedMessage(t *testing.T) {
	r := seatCall{lax: "node0"}
	r.answer = func(ctx context.Context, on attached, calls *topic.Topic[sign.PublicKey]) error {
		if on.Name != "node0" && on.Name != "node1" {
			return nil
		}
		if err := env.Sleep(ctx, on.Genesis.Start.Add(90*time.Second).Sub(env.Now(ctx))); err != nil {
			return err
		}
		if err := calls.Publish(ctx, on.AccountKey.Public()); err != nil {
			return err
		}
		return calls.Publish(ctx, on.Key.Public())
	}
	r.play(t, 1, `steps:
  - expect: {blocks: 2}
  - kill: [node2, node3]
  - wait: 5s
  - restart: node1
  - wait: 2m
  - restart: [node2, node3]
  - expect: {blocks: 2}
`)
	require.Equal(t, 3, r.heardInStall["node0"])
	require.Equal(t, 2, r.heardInStall["node1"])
}
