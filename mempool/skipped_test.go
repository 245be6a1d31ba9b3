package mempool

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/stm"
)

// undecodable cannot list the transactions of a block that holds junkOp.
type undecodable struct{ sequenced }

var (
	junkOp         = op{Account: "junk"}
	errUndecodable = errors.New("cannot decode")
)

func (l undecodable) Transactions(b chain.Block) ([][]byte, error) {
	raws, err := l.sequenced.Transactions(b)
	if len(raws) > 0 && bytes.Equal(raws[0], junkOp.raw()) {
		return nil, errUndecodable
	}
	return raws, err
}

// traceRefusals returns the set of transactions for which the pool has traced a refusal.
func (r *queueRig) traceRefusals() map[chain.Hash]bool {
	refused := map[chain.Hash]bool{}
	r.cfg.Tracer = func(_ context.Context, e Event) { refused[e.ID] = refused[e.ID] || e.Stage == Refused }
	return refused
}

// expectDoubt checks what a client and a peer are told about a transaction that may have run.
func (r *queueRig) expectDoubt(ctx context.Context, o op) {
	r.expect(ctx, o, Unknown, ErrUnsure)
	_, err := r.pool.Submit(ctx, o.raw())
	for _, err := range []error{err, r.pool.SubmitBatch(ctx, [][]byte{o.raw()})[0].Err} {
		require.ErrorIs(r.t, err, ErrUnsure)
		require.NotErrorIs(r.t, err, ErrRefused)
		require.NotErrorIs(r.t, err, ErrMalformed)
	}
	err = r.pool.Offer(ctx, o.raw())
	require.True(r.t, errors.Is(err, ErrRefused) || errors.Is(err, ErrMalformed), "a peer's session knows no other error: %v", err)
}

func TestPaymentInASkippedBlockIsNeverRefused(t *testing.T) {
	type reader = func(context.Context, chain.BlockNo) (chain.Block, error)
	for name, c := range map[string]struct {
		blockAt    func(*world) reader
		junk, sure bool
	}{
		"all blocks": {blockAt: func(w *world) reader { return w.blockAt }, sure: true},
		"no BlockAt": {blockAt: func(*world) reader { return nil }},
		"unreadable": {blockAt: func(w *world) reader { return w.blockAt }, junk: true},
		"pruned": {blockAt: func(*world) reader {
			return func(context.Context, chain.BlockNo) (chain.Block, error) { return chain.Block{}, errNoBlock }
		}},
		"no header": {blockAt: func(*world) reader {
			return func(context.Context, chain.BlockNo) (chain.Block, error) { return chain.Block{}, nil }
		}},
		"other blocks": {blockAt: func(w *world) reader {
			return func(ctx context.Context, _ chain.BlockNo) (chain.Block, error) { return w.blockAt(ctx, 1) }
		}},
	} {
		for _, how := range []string{"pending", "queued", "closed"} {
			t.Run(name+"/"+how, func(t *testing.T) {
				withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
					r.cfg.Ledger, r.cfg.BlockAt = undecodable{r.cfg.Ledger.(sequenced)}, c.blockAt(r.world)
					refused := r.traceRefusals()
					paid, failed, valid := nth(0), op{Account: "b"}, op{Account: "c"}
					block := []op{{Account: "b", Price: 1}, paid}
					if how == "queued" {
						paid = nth(1)
						block = append(block, paid)
					}
					if c.junk {
						block = append([]op{junkOp}, block...)
					}
					check := func() {
						// The journal's entries end meanwhile, and without BlockAt the pool misses further blocks.
						for _, added := range []int{1, 5, 5, 1} {
							r.expect(ctx, valid, Pending, nil)
							if c.sure {
								r.expect(ctx, paid, Included, nil)
								r.submit(ctx, nil, paid)
								r.expect(ctx, failed, Refused, errNonce)
							} else {
								r.expectDoubt(ctx, paid)
							}
							r.leap(ctx, 0, added)
						}
						require.False(t, refused[paid.id()])
						require.Equal(t, c.sure, refused[failed.id()])
						require.Equal(t, 1, query(ctx, r.pool.Stats).Local)
						r.forge(ctx, op{Account: "c", Price: 1})
						r.expect(ctx, valid, Refused, errNonce) // it was valid after the missed blocks
					}
					r.run(ctx, func() {
						r.forge(ctx)
						r.submit(ctx, nil, paid, failed, valid)
						if how != "closed" {
							r.leap(ctx, 0, 8, block...)
							check()
						}
					})
					if how == "closed" {
						r.leap(ctx, 0, 8, block...)
						r.run(ctx, check)
					}
				})
			})
		}
	}
}

func TestIndexAnswersForSkippedBlocks(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		index := reachedIndex{fixedIndex{}}
		r.cfg.Index = index
		r.cfg.BlockAt = func(ctx context.Context, n chain.BlockNo) (chain.Block, error) {
			t.Error("BlockAt is called beside an index")
			return r.blockAt(ctx, n)
		}
		refused := r.traceRefusals()
		r.run(ctx, func() {
			paid, failed := nth(0), op{Account: "b"}
			r.submit(ctx, nil, paid, failed)
			index.fixedIndex[paid.id()] = chain.Tip{BlockNo: 1}
			r.leap(ctx, 0, 8, paid, op{Account: "b", Price: 1})
			r.expect(ctx, paid, Included, nil)
			r.expect(ctx, failed, Refused, errNonce)
			require.False(t, refused[paid.id()])
			require.True(t, refused[failed.id()])
		})
	})
}

func TestOneMissedBlockIsEnoughForDoubt(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.run(ctx, func() {
			r.submit(ctx, nil, nth(0))
			r.leap(ctx, 0, r.k+1, nth(0))
			r.expectDoubt(ctx, nth(0))
		})
	})
}

// reachedIndex is never behind the chain.
type reachedIndex struct{ fixedIndex }

func (reachedIndex) Reached(*stm.Tx, chain.BlockNo) bool { return true }

func TestEarlyTransactionIsNotInDoubt(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.cfg.Ledger = struct{ Ledger[*book, op] }{r.cfg.Ledger} // without a queue
		r.run(ctx, func() {
			r.forge(ctx, nth(0))
			r.submit(ctx, nil, nth(1))
			r.leap(ctx, 1, 8)
			r.expect(ctx, nth(1), Refused, ErrEarly)
		})
	})
}

func TestDoubtOutlastsAFailedReviewOfTheQueue(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.cfg.Tracer = func(ctx context.Context, e Event) {
			r.failure = nil
			if e.Move.To.BlockNo == 8 { // the state is pruned just before the review
				r.failure = ledger.ErrLocal
				_, err := r.grow(ctx)
				require.NoError(t, err)
			}
		}
		r.run(ctx, func() {
			r.submit(ctx, nil, nth(1))
			r.leap(ctx, 0, 8, nth(0), nth(1))
			r.expectDoubt(ctx, nth(1))
		})
	})
}

// stricter no longer parses the transactions of account a.
type stricter struct{ bank }

func (l stricter) Parse(raw []byte) (op, error) {
	o, err := l.bank.Parse(raw)
	if o.Account == "a" {
		return o, errSignature
	}
	return o, err
}

func TestMalformedEntryThatMayHaveRunIsNotRefused(t *testing.T) {
	for name, c := range map[string]struct {
		added, historyMax int
		blockAt           bool
	}{
		"missed":             {8, 100, false},
		"beyond the history": {1, 1, false},
		"read":               {8, 100, true},
	} {
		t.Run(name, func(t *testing.T) {
			withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
				refused := r.traceRefusals()
				r.run(ctx, func() { r.submit(ctx, nil, nth(0)) })
				r.leap(ctx, 0, c.added, nth(0), op{Account: "b"})
				r.cfg.Ledger, r.cfg.Limits.HistoryMax = stricter{}, c.historyMax
				if c.blockAt {
					r.cfg.BlockAt = r.blockAt
				}
				r.run(ctx, func() {
					if c.blockAt {
						r.expect(ctx, nth(0), Included, nil)
					} else {
						r.expectDoubt(ctx, nth(0))
					}
					if c.historyMax == 1 {
						r.forge(ctx, op{Account: "c"})
						r.expect(ctx, nth(0), Unknown, nil)
					}
				})
				require.False(t, refused[nth(0).id()])
			})
		})
	}
}

// opaque finds no transactions in any block.
type opaque struct{ bank }

func (opaque) Transactions(chain.Block) ([][]byte, error) { return nil, nil }

func TestReadingSkippedBlocksIsBounded(t *testing.T) {
	blocks, tip := []chain.Block{{}}, genesis
	for range skippedBlocksMax + 1 {
		h := chain.NewHeader(chain.Fields{Slot: tip.Point.Slot + 1, BlockNo: tip.BlockNo + 1, Prev: tip.Point.Hash}, nil)
		blocks, tip = append(blocks, chain.Block{Header: h}), h.Tip()
	}
	for bodyBytes, want := range map[int]int{0: skippedBlocksMax, 1 << 20: skippedBytesMax >> 20} {
		body := make([]byte, bodyBytes)
		_, cfg := pricedConfig(Limits{})
		cfg.Ledger = opaque{}
		cfg.BlockAt = func(_ context.Context, n chain.BlockNo) (chain.Block, error) {
			return chain.Block{Header: blocks[n].Header, Body: body}, nil
		}
		_, sync, err := openIdle(t.Context(), cfg)
		require.NoError(t, err)
		m, err := sync.plan(t.Context(), target[any]{fragment: chain.NewFragment(tip)})
		require.NoError(t, err)
		require.Equal(t, want, m.event.Added)
		require.True(t, m.missed)

		sync.p.cfg.Ledger = eraseLedger(teeming{txs: make([][]byte, 1<<20/skippedTxBytes)})
		read, _, _ := sync.readSkipped(t.Context(), tip)
		require.Len(t, read, skippedBytesMax/(bodyBytes+1<<20), "transactions take memory beside their bytes")
	}
}

// teeming finds the same transactions in every block.
type teeming struct {
	bank
	txs [][]byte
}

func (l teeming) Transactions(chain.Block) ([][]byte, error) { return l.txs, nil }

func TestStalledPoolSaysWhyAndGoesOn(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.cfg.Block = func(ctx context.Context, at chain.Point) (chain.Block, error) {
			b, err := r.block(ctx, at)
			if slices.Contains(opsOf(b), junkOp) {
				return b, errNoBlock
			}
			return b, err
		}
		var stalls []Event
		r.cfg.Tracer = func(_ context.Context, e Event) {
			if e.Kind() == "stalled" {
				stalls = append(stalls, e)
			}
		}
		r.run(ctx, func() {
			r.submit(ctx, nil, nth(0))
			r.forge(ctx, junkOp)
			r.leap(ctx, 1, 1)
			require.Empty(t, stalls, "a block that leaves the selection stalls nothing")
			before := query(ctx, r.pool.Lagging().Snapshot).Tip
			r.forge(ctx, junkOp, nth(0))
			r.forge(ctx)
			require.Len(t, stalls, 1)
			require.ErrorIs(t, stalls[0].Err, errNoBlock)
			require.Equal(t, Move{From: before, To: before, Count: 1}, stalls[0].Move)
			require.Contains(t, stalls[0].String(), fmt.Sprintf("stalled at %v: mempool: block", before))
			r.forge(ctx)
			r.forge(ctx)
			require.Equal(t, r.now.Load(ctx).fragment.Tip(), query(ctx, r.pool.Lagging().Snapshot).Tip)
			r.expectDoubt(ctx, nth(0))
		})
	})
}

// undecodableParts is the undecodable ledger that sees no change in any block.
type undecodableParts struct{ undecodable }

func (undecodableParts) Changed(chain.Block) []string { return nil }

func TestUndecodableBlockCountsAsMissed(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.cfg.Ledger = undecodableParts{undecodable{r.cfg.Ledger.(sequenced)}}
		var logged []Event
		r.cfg.Tracer = func(_ context.Context, e Event) {
			if e.Level() == slog.LevelError {
				logged = append(logged, e)
			}
		}
		r.run(ctx, func() {
			r.submit(ctx, nil, nth(0), op{Account: "b"}, op{Account: "c"})
			generation := query(ctx, r.pool.Lane("peer").Generation)
			r.forge(ctx, junkOp, nth(0))
			require.Equal(t, r.tip(ctx), query(ctx, r.pool.Lagging().Snapshot).Tip)
			require.NotEqual(t, generation, query(ctx, r.pool.Lane("peer").Generation))
			r.expectDoubt(ctx, nth(0))
			r.forge(ctx)
			require.Len(t, r.pending(ctx), 2)
		})
		require.Len(t, logged, 1)
		require.Equal(t, "moved", logged[0].Kind())
		require.ErrorIs(t, logged[0].Err, errUndecodable)
		require.Contains(t, logged[0].String(), "cannot decode")
		r.run(ctx, func() { r.expectDoubt(ctx, nth(0)) })
	})
}

// Before its first move the pool stands on the zero Tip, which is also the default genesis of chainsel.
func TestRestartKeepsARefusedEntryOnAChainFromTheZeroTip(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		var blocks []chain.Block
		var tip chain.Tip
		grow := func(state *book) {
			h := chain.NewHeader(chain.Fields{Slot: tip.Point.Slot + 1, BlockNo: tip.BlockNo + 1, Prev: tip.Point.Hash}, nil)
			blocks, tip = append(blocks, chain.Block{Header: h}), h.Tip()
			require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error {
				r.now.Set(tx, &selected{chain.NewFragment(tip), state})
				return nil
			}))
			r.pause(ctx)
		}
		r.cfg.Ledger = opaque{}
		r.cfg.BlockAt = func(_ context.Context, n chain.BlockNo) (chain.Block, error) { return blocks[n-1], nil }
		r.run(ctx, func() { r.submit(ctx, nil, nth(0)) })
		for range r.cfg.K {
			grow(nil)
		}
		taken, err := bank{}.Check(nil, op{Account: "a"})
		require.NoError(t, err)
		grow(taken)
		r.run(ctx, func() {
			r.expect(ctx, nth(0), Refused, errNonce)
			require.Equal(t, tip, query(ctx, func(tx *stm.Tx) Status { return r.pool.Status(tx, nth(0).id()) }).At)
			grow(nil)
			r.expect(ctx, nth(0), Pending, nil)
		})
	})
}
