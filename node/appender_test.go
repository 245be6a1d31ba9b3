package node

import (
	"errors"
	"testing"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/node/internal/execution"
	"github.com/synodkit/synod/node/light"
)

func TestOnlyTheChildOfTheTipIsNext(t *testing.T) {
	runRig(t, func(r *rig) {
		n := r.open()
		tree := newTree(n)
		blocks := branchAfter(r.genesis.Tip(), 3, "a")
		r.NoError(tree.Append(r.ctx, blocks[0]))

		skipping := altered(blocks[1], func(f *chain.Fields) { f.BlockNo++ })
		stray := altered(blocks[1], func(f *chain.Fields) { f.Prev[0]++ })
		early := altered(blocks[1], func(f *chain.Fields) { f.Slot-- })
		for _, b := range []chain.Block{skipping, stray, early} {
			r.ErrorIs(tree.Check(r.ctx, b), ErrNotNext)
			r.ErrorIs(tree.Add(r.ctx, b), ErrNotNext)
		}
		r.ErrorIs(tree.Append(r.ctx, skipping), ErrNotNext)
		r.ErrorIs(tree.Append(r.ctx, stray), ErrNotNext)
		r.ErrorIs(tree.Append(r.ctx, blockAfter(r.genesis.Tip(), 1, "rival")), ErrNotNext)
		r.NoError(tree.Append(r.ctx, blocks[0]), "a block may be appended again")

		r.NoError(tree.Check(r.ctx, blocks[1]))
		r.ErrorIs(tree.Check(r.ctx, blocks[2]), ErrNotNext, "its parent is undecided")
		r.NoError(tree.Add(r.ctx, blocks[2]))
		r.Equal(blocks[0].Header.Tip(), rigQuery(r, n.Tip))
	})
}

func TestBlocksAreMadeOnlyOnAKnownAndEarlierParent(t *testing.T) {
	runRig(t, func(r *rig) {
		tree := newTree(r.open())
		first := blockAfter(r.genesis.Tip(), 5, "")
		r.NoError(tree.Append(r.ctx, first))
		_, err := tree.MakeOn(r.ctx, chain.Hash{1}, 6)
		r.ErrorIs(err, ErrNotNext)
		_, err = tree.MakeOn(r.ctx, first.Header.Hash(), 6)
		r.NoError(err)
		_, err = tree.MakeOn(r.ctx, first.Header.Hash(), 5)
		r.ErrorIs(err, ErrNotNext)
		_, err = tree.Derive(r.ctx, 5, nil)
		r.ErrorIs(err, ErrNotNext)
		_, err = tree.Derive(r.ctx, unluckySlot, nil)
		r.ErrorContains(err, "not even an empty one")
	})
}

func TestAppendSucceedsOnlyIfAllIsStored(t *testing.T) {
	runRig(t, func(r *rig) {
		n := r.open()
		blocks := branchAfter(r.genesis.Tip(), 2, "a")
		lost := errors.New("the transition was not stored")
		r.ErrorIs(n.appender.extend(r.ctx, blocks[0], func(_, _ execution.Executed) error { return lost }), lost)
		r.ErrorContains(n.appender.storeDecided(r.ctx, blocks[1]), chainsel.Waiting.String())
		r.Zero(rigQuery(r, n.Tip).BlockNo)
	})
}

func TestBlockFromAVoterMustPassTheProducersRules(t *testing.T) {
	runRig(t, func(r *rig) {
		unlinked := errors.New("the author has signed the parent too")
		stake := epochOf(0, 1, 2, 3)
		n := r.open(forking, externalFinality, withStake(func(any, chain.Slot) (ledger.Epoch, bool) { return stake, true }), func(c *settings) {
			c.Engine.Forks.CheckLink = func(parent, h *chain.Header, _ ledger.Epoch) error {
				if parent != nil && parent.Proof()[0] == h.Proof()[0] {
					return unlinked
				}
				return nil
			}
		})
		tree := newTree(n)
		first := blockAfter(r.genesis.Tip(), 1, "a", 0)
		r.grow(n, first)
		r.ErrorIs(tree.Add(r.ctx, blockAfter(first.Header.Tip(), 2, "", 1, 1)), errUnsigned)
		r.ErrorIs(tree.Add(r.ctx, blockAfter(first.Header.Tip(), 2, "", 0)), unlinked)
		second := blockAfter(first.Header.Tip(), 2, "", 1)
		r.NoError(tree.Add(r.ctx, second))

		rolledBack := execution.Executed{Tip: blockAfter(r.genesis.Tip(), 1, "b", 1).Header.Tip(), State: "b"}
		r.ErrorIs(n.appender.checkAuthored(r.ctx, rolledBack, blockAfter(rolledBack.Tip, 2, "", 1).Header), ErrNotNext)

		stake = ledger.Epoch{}
		r.ErrorIs(n.view.checkLink(first.Header, second.Header, "a"), ledger.ErrValidators)
	})
}

func TestSelectedBlockCountsOnlyOnceItIsFinal(t *testing.T) {
	runRig(t, func(r *rig) {
		n := r.open(externalFinality)
		tree := newTree(n)
		b := blockAfter(r.genesis.Tip(), 1, "a")
		r.NoError(tree.Prefer(r.ctx, []chain.Block{b}))
		r.Equal(b.Header.Tip(), rigQuery(r, n.Tip))
		_, err := tree.Block(r.ctx, 1)
		r.ErrorIs(err, chainsel.ErrNotFound)
		_, err = n.Certificate(r.ctx, 1)
		r.ErrorIs(err, light.ErrNotFound)

		r.NoError(tree.Append(r.ctx, b))
		_, err = tree.Block(r.ctx, 1)
		r.NoError(err)
		_, err = n.Certificate(r.ctx, 1)
		r.NoError(err)

		_, err = r.open(forking).Certificate(r.ctx, 1)
		r.ErrorContains(err, "has none")
	})
}
