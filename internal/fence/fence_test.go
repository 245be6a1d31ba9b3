package fence

import (
	"context"
	"errors"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/store"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

var errLost = errors.New("lost")

func newProver() *Prover { return NewProver(store.NewMemory(), sign.PublicKey{}) }
func newKeeper() *Keeper { return NewKeeper(store.NewMemory(), sign.PublicKey{}) }

func (k *Keeper) send(ctx context.Context, s Step) (uint64, error) {
	return k.Accept(ctx, chain.Hash{}, s)
}

// copyOf starts a node on a copy of the store.
func copyOf(t *testing.T, p *Prover) *Prover {
	var step Step
	copied := newProver()
	require.NoError(t, load(p.store, p.key, &step))
	require.NoError(t, save(t.Context(), copied.store, p.key, step))
	return copied
}

// failingStore loses a write, or only its confirmation.
type failingStore struct {
	store.Store
	fails func() bool
}

func (s failingStore) Apply(ctx context.Context, b *store.Batch, d store.Durability) (*store.Ticket, error) {
	if s.fails() {
		return nil, errLost
	}
	ticket, err := s.Store.Apply(ctx, b, d)
	if err == nil && s.fails() {
		return nil, errors.Join(errLost, ticket.Wait(ctx))
	}
	return ticket, err
}

// Writes fail, nodes restart, and steps are lost, delayed or repeated. Odd seeds also copy stores.
func TestOnlyAStoreWithAllVotesSignsAndOneAlwaysCan(t *testing.T) {
	type node struct {
		prover *Prover
		votes  int
	}
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		faulty := true
		fails := func() bool { return faulty && random.IntN(8) == 0 }
		keeper := NewKeeper(failingStore{store.NewMemory(), fails}, sign.PublicKey{})
		var sent []Step
		send := func(ctx context.Context, s Step) (uint64, error) {
			sent = append(sent, s)
			if fails() {
				_, _ = keeper.send(ctx, sent[random.IntN(len(sent))])
				return 0, errLost
			}
			return keeper.send(ctx, s)
		}
		nodes := []*node{{prover: NewProver(failingStore{store.NewMemory(), fails}, sign.PublicKey{})}}
		signed := 0
		vote := func(n *node) {
			if n.prover.Prove(t.Context(), send) == nil {
				require.Equal(t, signed, n.votes, "seed %d", seed)
				signed++
				n.votes++
			}
		}
		for range 40 {
			n := nodes[random.IntN(len(nodes))]
			switch event := random.IntN(6); {
			case event == 0:
				n.prover = NewProver(n.prover.store, sign.PublicKey{})
			case event == 1 && seed%2 == 1:
				nodes = append(nodes, &node{copyOf(t, n.prover), n.votes})
			default:
				vote(n)
			}
		}
		faulty = false
		before := signed
		for _, n := range nodes {
			vote(n)
		}
		require.Equal(t, before+1, signed, "seed %d", seed)
	}
}

func TestSignerMayLoseItsRecord(t *testing.T) {
	node := newProver()
	backup := newKeeper()
	require.NoError(t, node.Prove(t.Context(), backup.send))
	old := copyOf(t, node)
	for _, keeper := range []*Keeper{newKeeper(), backup} {
		require.NoError(t, node.Prove(t.Context(), keeper.send))
		require.ErrorIs(t, old.Prove(t.Context(), keeper.send), ErrRefused)
	}
	restored := newProver()
	empty := newKeeper()
	require.NoError(t, MarkRestored(t.Context(), restored.store, sign.PublicKey{}, time.Now()))
	require.NoError(t, restored.Prove(t.Context(), empty.send))
	require.ErrorIs(t, node.Prove(t.Context(), empty.send), ErrRefused)
	_, err := backup.Accept(t.Context(), chain.Hash{1}, Step{To: "another network"})
	require.NoError(t, err)
}

func TestRestoreCountsOnceAndOnlyForAStoppedNode(t *testing.T) {
	ctx := t.Context()
	keeper := newKeeper()
	restore := func(in time.Duration) *Prover {
		p := newProver()
		require.NoError(t, MarkRestored(ctx, p.store, sign.PublicKey{}, time.Now().Add(in)))
		return p
	}
	first := newProver()
	require.NoError(t, first.Prove(ctx, keeper.send))
	require.ErrorIs(t, restore(-time.Hour).Prove(ctx, keeper.send), ErrRefused)
	require.NoError(t, first.Prove(ctx, keeper.send))

	restored := restore(time.Hour)
	twin := copyOf(t, restored)
	require.NoError(t, restored.Prove(ctx, keeper.send))
	require.ErrorIs(t, twin.Prove(ctx, keeper.send), ErrRefused)
	require.ErrorIs(t, first.Prove(ctx, keeper.send), ErrRefused)
	require.NoError(t, restored.Prove(ctx, keeper.send))
}

func TestWaitingCallsShareOneNewStep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := newProver()
		answer := make(chan struct{})
		var steps uint64
		send := func(context.Context, Step) (uint64, error) {
			<-answer
			steps++
			return steps, nil
		}
		for range 16 {
			go func() { assert.NoError(t, node.Prove(t.Context(), send)) }()
			synctest.Wait()
		}
		close(answer)
		synctest.Wait()
		require.EqualValues(t, 2, steps)
	})
}
