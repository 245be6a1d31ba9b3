package node_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

// tolerant accepts a write any number of times.
type tolerant struct{ registers }

func (tolerant) Check(s state, _ write) (state, error) { return s, nil }

// aborting fails a test from inside a simulation, which runtime.Goexit must not leave.
type aborting struct{ *testing.T }

func (aborting) FailNow() { panic("assertion failed") }

func TestTreeBuildsOnUndecidedParents(t *testing.T) {
	is := require.New(aborting{t})
	r := sim.Run(1, func(ctx context.Context) error {
		return scoped(ctx, func(ctx context.Context, s *registry.Scope) error {
			cfg, err := newWorld(ctx, 1).config(ctx, 0)
			is.NoError(err)
			started := stm.NewVar[*node.Tree](nil)
			cfg.Ledger, cfg.Engine = tolerant{}, &node.Engine{Name: "manual", Run: func(ctx context.Context, t *node.Tree) error {
				return stm.Do(ctx, func(tx *stm.Tx) error { started.Set(tx, t); return nil })
			}}
			n, err := node.Start(ctx, s, cfg)
			is.NoError(err)
			tree, err := stm.Query(ctx, func(tx *stm.Tx) *node.Tree { tx.Check(started.Get(tx) != nil); return started.Get(tx) })
			is.NoError(err)
			makeOn := func(parent chain.Hash, slot chain.Slot, txs int) chain.Block {
				_, err := n.Pool().Submit(ctx, write{Key: fmt.Sprint(slot)}.raw())
				is.NoError(err)
				b, err := tree.MakeOn(ctx, parent, slot)
				is.NoError(err)
				raws, _ := registers{}.Transactions(b)
				is.Len(raws, txs)
				return b
			}
			lost := makeOn(cfg.Genesis.Hash(), 1, 1)
			orphan := makeOn(lost.Header.Hash(), 2, 1)
			won := makeOn(cfg.Genesis.Hash(), 3, 3)
			child := makeOn(won.Header.Hash(), 4, 1)
			is.ErrorIs(tree.Append(ctx, child), node.ErrNotNext)
			is.NoError(tree.Append(ctx, won))
			is.False(tree.Has(ctx, orphan.Header.Hash()))
			is.ErrorIs(tree.Add(ctx, orphan), node.ErrNotNext)
			_, err = tree.MakeOn(ctx, child.Header.Hash(), 4)
			is.ErrorIs(err, node.ErrNotNext)

			last := makeOn(child.Header.Hash(), 5, 1)
			last.Header = chain.NewHeader(last.Header.Fields(), make([]byte, 32))
			is.ErrorContains(tree.Add(ctx, last), "proof")
			return tree.Append(ctx, child)
		})
	})
	require.NoError(t, r.Err)
}

// epochs has three slots in an epoch, and knows the stake one epoch ahead.
type epochs struct{ registers }

func (epochs) EpochAt(s state, slot chain.Slot) (ledger.Epoch, bool) {
	return ledger.Epoch{Number: uint64(slot / 3), Validators: []ledger.Validator{{Key: key(0).Public(), Weight: 1}}}, int(slot) <= s.blocks+3
}

// contest is an engine in which everybody makes a block in each slot, and the highest rank wins.
// A proof is the rank and a running sum of epoch numbers, which a cheat gets wrong.
func contest(g chain.Genesis, rank, cheat byte) *node.Engine {
	sum := func(parent *chain.Header, e ledger.Epoch) byte {
		if parent == nil {
			return 0
		}
		return parent.Proof()[1] + byte(e.Number)
	}
	forks := &node.Forks{
		CheckHeader: func(*chain.Header) error { return nil },
		Author:      func(h *chain.Header) sign.PublicKey { return sign.PublicKey{h.Proof()[0]} },
		Compare: func(a, b *chain.Header) int {
			return cmp.Or(cmp.Compare(a.BlockNo(), b.BlockNo()), cmp.Compare(a.Proof()[0], b.Proof()[0]))
		},
		CheckLink: func(parent, h *chain.Header, e ledger.Epoch) error {
			if cheat == 0 && h.Proof()[1] != sum(parent, e) {
				return errors.New("wrong sum")
			}
			return nil
		},
		Limit: func(_ *stm.Tx, _ chain.Fragment, all []node.Candidate) []node.Candidate {
			return slices.DeleteFunc(all, func(c node.Candidate) bool { return c.Peer == name(3) })
		},
	}
	return &node.Engine{Name: "contest", Stake: true, Forks: forks, Run: func(ctx context.Context, t *node.Tree) (err error) {
		for slot := chain.Slot(1); rank > 0 && slot <= 9 && err == nil; slot++ {
			var h *chain.Header
			h, err = stm.Query(ctx, func(tx *stm.Tx) *chain.Header {
				tx.Check(env.Reached(tx, g.SlotStart(slot)))
				var parent *chain.Header
				if f := t.Headers(tx); f.Len() > 0 {
					parent = f.At(f.Len() - 1)
				}
				fields := chain.Fields{Slot: slot, BlockNo: t.Tip(tx).BlockNo + 1, Prev: t.Tip(tx).Point.Hash, BodyHash: chain.HashOf(nil)}
				return chain.NewHeader(fields, []byte{rank, sum(parent, t.EpochAt(tx, slot)) + cheat})
			})
			if err == nil {
				err = t.Submit(ctx, chain.Block{Header: h})
			}
		}
		return err
	}}
}

// Node 1 wins every slot: node 2 cheats, and Limit hides node 3. Node 4 starts three epochs behind.
func TestEngineWithOwnHeaderRules(t *testing.T) {
	is := require.New(aborting{t})
	r := sim.Run(1, func(ctx context.Context) error {
		return scoped(ctx, func(ctx context.Context, s *registry.Scope) error {
			w := newWorld(ctx, 1)
			start := func(i int, rank, cheat byte, dials ...int) *replica {
				cfg, err := w.config(ctx, i, dials...)
				is.NoError(err)
				cfg.Ledger, cfg.Engine = epochs{}, contest(w.Genesis, rank, cheat)
				n, err := node.Start(ctx, s, cfg)
				is.NoError(err)
				return n
			}
			first := start(0, 1, 0)
			start(1, 2, 0, 0)
			start(2, 3, 1, 0)
			start(3, 4, 0, 0)
			is.NoError(env.Sleep(ctx, 10*time.Second))
			late := start(4, 0, 0, 0)
			is.NoError(env.Sleep(ctx, 2*time.Second))
			for number := range chain.BlockNo(9) {
				h, err := late.Chain().At(ctx, number+1)
				is.NoError(err)
				is.EqualValues(2, h.Proof()[0])
			}
			is.ErrorContains(clean(ctx, first), "wrong sum")
			return clean(ctx, late)
		})
	})
	require.NoError(t, r.Err)
}
