package relay_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/relay"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// slowDisk takes some time for each batch.
type slowDisk struct {
	store.Store
	takes time.Duration
}

func (d slowDisk) Apply(ctx context.Context, b *store.Batch, level store.Durability) (*store.Ticket, error) {
	if err := env.Sleep(ctx, d.takes); err != nil {
		return nil, err
	}
	return d.Store.Apply(ctx, b, level)
}

// reopen gives the new node another chain, on a slow disk.
func (f *firstSync) reopen(sync time.Duration, config chainsel.Config[int]) {
	config.Store = slowDisk{store.NewMemory(), sync}
	f.ours = must(chainsel.Open(f.ctx, f.scope, config))
	f.relay = relay.New(f.scope, f.ours, relay.Config{})
}

func TestFetchedBlocksShareTheirMoves(t *testing.T) {
	const blocks = 600
	for _, peers := range [][]string{{"a"}, {"a", "b", "c"}} {
		withFirstSync(t, func(f *firstSync) {
			f.reopen(5*time.Millisecond, chainsel.Config[int]{K: 100, Ledger: refusing{}})
			theirs := f.chain("a", blocks, 1)
			for _, peer := range peers {
				f.serve(p2p.PeerID(peer), theirs, pace{})
			}
			f.start(peers...)
			f.pass(20 * time.Second)
			assert.Equal(t, f.tip(theirs), f.tip(f.ours))
			assert.LessOrEqual(t, must(stm.Query(f.ctx, f.ours.Stats)).Moves, uint64(blocks/15), "from %v", peers)
		})
	}
}

func TestPeersLeaveRoomInTheQueueForOurOwnBlock(t *testing.T) {
	for name, config := range map[string]chainsel.Config[int]{
		"the defaults":  {},
		"few blocks":    {QueueMax: 16},
		"a single each": {QueueMax: 4},
		"few bytes":     {VolatileBytesMax: 64 << 10},
	} {
		withFirstSync(t, func(f *firstSync) {
			config.K, config.Ledger = 800, refusing{} // the wait for latecomers lets the headers arrive, so the ranges are long
			f.reopen(time.Hour, config)
			theirs := f.chain(strings.Repeat(".", 200), 900, 1)
			for _, peer := range []p2p.PeerID{"a", "b", "c"} {
				f.serve(peer, theirs, pace{})
			}
			f.start("a", "b", "c")
			f.pass(30 * time.Second)
			second := must(theirs.At(f.ctx, 2)).Hash()
			assert.True(t, must(stm.Query(f.ctx, func(tx *stm.Tx) bool { return f.ours.Has(tx, second) })), name)

			ctx, cancel := env.WithTimeout(f.ctx, time.Second)
			defer cancel()
			_, err := f.ours.AddBlock(ctx, must(f.chain(strings.Repeat("o", 1000), 1, 1).BlockAt(f.ctx, 1)))
			assert.NoError(t, err, name)
		})
	}
}

// The honest peer has the valid part of the faulty peer's chain, so their blocks share the queue.
func TestInvalidBlockWithinARangeConvictsOnlyItsSender(t *testing.T) {
	for _, valid := range []int{1, 30, 63, 64, 65} {
		withFirstSync(t, func(f *firstSync) {
			f.reopen(50*time.Millisecond, chainsel.Config[int]{K: 100, Ledger: refusing{}})
			honest := f.chain("a", 80, 1)
			f.serve("honest", honest, pace{})
			f.serve("faulty", f.fill(f.fill(f.chain("a", valid, 1), "bad", 1, 1), "a", 90-valid, 1), pace{})
			blamed := map[p2p.PeerID]bool{}
			trace := func(_ context.Context, e mesh.Failed) {
				if v, ok := errors.AsType[*p2p.Violation](e.Err); ok {
					blamed[v.Peer] = true
				}
			}
			f.join("ours", mesh.Config{Sessions: f.relay.Sessions, Dial: []string{"honest", "faulty"}, Tracer: trace})
			f.pass(20 * time.Second)
			assert.Equal(t, map[p2p.PeerID]bool{"faulty": true}, blamed, "after %d valid blocks", valid)
			assert.Equal(t, f.tip(honest), f.tip(f.ours), "after %d valid blocks", valid)
		})
	}
}

// applying is a ledger without a state.
type applying func(chain.Block) error

func (apply applying) Apply(_ int, b chain.Block) (int, error) { return 0, apply(b) }

// A rival that is ignored would let the stray's chain be fetched, and its producers go on.
func TestRivalOwesNothingWhileOurLedgerExecutesItsBlocks(t *testing.T) {
	withFirstSync(t, func(f *firstSync) {
		slow := applying(func(chain.Block) error { return env.Sleep(f.ctx, 5*time.Second) })
		f.reopen(0, chainsel.Config[int]{K: syncK, Ledger: slow})
		best := f.chain("best", 200, 1)
		f.fill(f.ours, "ours", syncK-1, 1)
		f.serve("best", best, pace{})
		f.start("best")
		f.pass(15 * time.Second)
		for f.tip(f.ours).BlockNo < syncK {
			assert.True(t, f.holdsBack())
			f.pass(time.Second)
		}
	})
}

func TestRivalWhoseBlocksHaltOurLedgerHoldsBackOnlyForAMinute(t *testing.T) {
	withFirstSync(t, func(f *firstSync) {
		halting := applying(func(b chain.Block) error {
			if string(b.Body) == "newer" {
				return fmt.Errorf("%w: unknown version", ledger.ErrHalt)
			}
			return nil
		})
		f.reopen(0, chainsel.Config[int]{K: syncK, Ledger: halting})
		f.fill(f.ours, "ours", syncK-1, 1)
		f.serve("newer", f.chain("newer", syncK+5, 1), pace{})
		f.start("newer")
		f.pass(30 * time.Second)
		assert.True(t, f.holdsBack())
		f.pass(time.Minute)
		assert.False(t, f.holdsBack())
	})
}
