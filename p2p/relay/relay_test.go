package relay_test

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/chainsync"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/relay"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// member describes a node, and is its ledger.
type member struct {
	weights                    []byte // the weight of its chain after each block
	txs                        [][]byte
	limits                     mempool.Limits
	headerErr, blockErr, txErr error

	// The outcome.
	tip      chain.Tip
	pending  int
	failures error
}

func (m *member) Apply(int, chain.Block) (int, error)        { return 0, m.blockErr }
func (m *member) Parse([]byte) (int, error)                  { return 0, m.txErr }
func (m *member) Check(int, int) (int, error)                { return 0, nil }
func (m *member) Transactions(chain.Block) ([][]byte, error) { return nil, nil }

// run fills the node, connects it to node "a" for a minute, and records the outcome.
func (m *member) run(ctx context.Context, s *registry.Scope, network mesh.Network) {
	c := must(chainsel.Open(ctx, s, chainsel.Config[int]{
		K: 8, Ledger: m, Store: store.NewMemory(),
		CheckHeader:    func(*chain.Header) error { return m.headerErr },
		CompareHeaders: func(a, b *chain.Header) int { return bytes.Compare(a.Proof(), b.Proof()) },
	}))
	pool := must(mempool.Open(ctx, s, mempool.Config[int, int]{
		Ledger: m, Store: store.NewMemory(), Selection: c.Selected, Block: c.Block, K: c.K(), Limits: m.limits,
	}))
	for _, weight := range m.weights {
		tip := must(stm.Query(ctx, c.Tip))
		fields := chain.Fields{Slot: tip.Point.Slot + 1, BlockNo: tip.BlockNo + 1, Prev: tip.Point.Hash, BodyHash: chain.HashOf(nil)}
		added := must(c.AddBlock(ctx, chain.Block{Header: chain.NewHeader(fields, []byte{weight})}))
		must(added.Wait(ctx))
	}
	for _, raw := range m.txs {
		must(pool.Submit(ctx, raw))
	}
	minute, cancel := env.WithTimeout(ctx, time.Minute)
	defer cancel()
	_ = mesh.Run(minute, mesh.Config{
		Network: network, Dial: []string{"a"}, Sessions: append(relay.Blocks(s, c), relay.Transactions(pool)),
		Tracer: func(_ context.Context, f mesh.Failed) { m.failures = errors.Join(m.failures, f.Err) },
	})
	m.tip = must(stm.Query(ctx, c.Tip))
	m.pending = must(stm.Query(ctx, pool.Snapshot)).Len
}

// meet runs the members in a star around the first.
func meet(t *testing.T, members ...*member) {
	report := sim.Run(1, func(ctx context.Context) error {
		net := simnet.New(simnet.Config{Latency: time.Millisecond})
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			for i, m := range members {
				network := must(net.Join(ctx, p2p.PeerID(rune('a'+i)), simnet.NodeConfig{}))
				s.Go("member", func(ctx context.Context) error {
					m.run(ctx, s, network)
					return nil
				})
			}
			return nil
		})
	})
	assert.NoError(t, report.Err)
}

func TestHeavierChainWinsThoughItIsShorter(t *testing.T) {
	members := []*member{{weights: []byte{1, 2, 3, 4, 5, 6}}, {weights: []byte{50, 100}}, {weights: []byte{7, 8, 9}}, {}}
	meet(t, members...)
	for _, m := range members {
		assert.EqualValues(t, 2, m.tip.BlockNo)
		assert.Equal(t, members[1].tip, m.tip)
	}
}

func TestForkBeyondKIsReported(t *testing.T) {
	light := &member{weights: []byte("abcdefghijkl")}
	meet(t, light, &member{weights: []byte("nopqrstuvwxyz")})
	assert.ErrorAs(t, light.failures, new(*chainsync.DeepForkError))
}

func TestChainThatWinsBeyondTheLookaheadIsReported(t *testing.T) {
	for light, reported := range map[byte]bool{60: false, 100: true} {
		short, long := &member{weights: []byte{200}}, new(member)
		for weight := range light {
			long.weights = append(long.weights, weight)
		}
		long.weights = append(long.weights, 255)
		meet(t, short, long)
		assert.Equal(t, reported, errors.Is(short.failures, relay.ErrLookahead), light)
		assert.Equal(t, reported, short.tip != long.tip, light)
	}
}

func TestInvalidDataIsAViolation(t *testing.T) {
	invalid := errors.New("invalid")
	for _, m := range []*member{{headerErr: invalid}, {blockErr: invalid}, {txErr: sign.ErrSignature}} {
		meet(t, m, &member{weights: []byte{1}, txs: [][]byte{{1}}})
		var violation *p2p.Violation
		if assert.ErrorAs(t, m.failures, &violation) {
			assert.ErrorIs(t, violation, cmp.Or(m.headerErr, m.blockErr, m.txErr))
			assert.Equal(t, m.blockErr != nil, errors.Is(violation, p2p.ErrUnproven))
		}
	}
}

func TestOversizedTransactionHoldsUpNoOther(t *testing.T) {
	small := &member{limits: mempool.Limits{BytesMax: 1000, TxBytesMax: 100}}
	meet(t, small, &member{txs: [][]byte{slices.Repeat([]byte{1}, 2000), {2}}})
	assert.Equal(t, 1, small.pending)
}
