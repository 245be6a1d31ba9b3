package mempool

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"

	"github.com/synodkit/synod/chain"
)

// treeK is the deepest rollback in a randomTree.
const treeK = 3

// treeBlock is a block with all that is known about its chain.
type treeBlock struct {
	chain.Block
	parent   *treeBlock
	fragment chain.Fragment
	state    *book
	ran      map[chain.Hash]chain.Tip // the transactions of the whole chain
}

func (b *treeBlock) tip() chain.Tip { return b.fragment.Tip() }

// back returns the nth ancestor, or the genesis.
func (b *treeBlock) back(n int) *treeBlock {
	for ; n > 0 && b.parent != nil; n-- {
		b = b.parent
	}
	return b
}

// at returns the ancestor at a height, or b itself if that is no lower than b.
func (b *treeBlock) at(height chain.BlockNo) *treeBlock {
	return b.back(int(b.tip().BlockNo) - int(height))
}

// randomTree makes transactions that compete for a few nonces, and forks that hold some of them.
type randomTree struct {
	rand   *rand.Rand
	root   *treeBlock
	blocks map[chain.Hash]*treeBlock
	ops    []op
}

func newRandomTree(seed uint64) *randomTree {
	root := &treeBlock{fragment: chain.NewFragment(genesis), ran: map[chain.Hash]chain.Tip{}}
	return &randomTree{rand: rand.New(rand.NewPCG(seed, 1)), root: root, blocks: map[chain.Hash]*treeBlock{genesis.Point.Hash: root}}
}

func (t *randomTree) oneIn(n int) bool { return t.rand.IntN(n) == 0 }

// newOp returns a transaction for one of the next three nonces of an account.
func (t *randomTree) newOp(state *book) op {
	account := string(rune('a' + t.rand.IntN(3)))
	next, _ := state.of(account)
	o := op{Account: account, Nonce: next + t.rand.IntN(3), Price: 1 << t.rand.IntN(6), Pad: fmt.Sprint(len(t.ops))}
	t.ops = append(t.ops, o)
	return o
}

// recentOp returns one of the last twelve transactions, or the first ever.
func (t *randomTree) recentOp(state *book) op {
	if len(t.ops) == 0 {
		return t.newOp(state)
	}
	return t.ops[len(t.ops)-1-t.rand.IntN(min(len(t.ops), 12))]
}

// child makes a block with some recent transactions, and with some rivals that no pool has seen.
func (t *randomTree) child(parent *treeBlock) *treeBlock {
	b := &treeBlock{parent: parent, state: parent.state, ran: maps.Clone(parent.ran)}
	var raws [][]byte
	for range t.rand.IntN(8) {
		o := t.recentOp(b.state)
		if t.oneIn(8) {
			o = t.newOp(b.state)
		}
		if next, err := (bank{}).Check(b.state, o); err == nil {
			b.state, raws = next, append(raws, o.raw())
		}
	}
	b.Body = mustSucceed(json.Marshal(raws))
	tip := parent.tip()
	b.Header = chain.NewHeader(chain.Fields{
		Slot: tip.Point.Slot + 1, BlockNo: tip.BlockNo + 1, Prev: tip.Point.Hash,
		BodyHash: chain.HashOf(b.Body), BodySize: uint32(len(b.Body)),
	}, fmt.Append(nil, len(t.blocks))) // so that siblings differ
	b.fragment = mustSucceed(parent.fragment.Append(b.Header)).Trim(treeK)
	for _, raw := range raws {
		b.ran[chain.HashOf(raw)] = b.tip()
	}
	t.blocks[b.Header.Hash()] = b
	return b
}

func (t *randomTree) extend(b *treeBlock, blocks int) *treeBlock {
	for range blocks {
		b = t.child(b)
	}
	return b
}

// fork returns the tip of a rival chain that is as long as b's, or one block longer.
func (t *randomTree) fork(b *treeBlock) *treeBlock {
	back := t.rand.IntN(treeK + 1)
	return t.extend(b.back(back), back+t.rand.IntN(2))
}

// leap returns a tip that is K or more blocks ahead of b, perhaps on a rival chain.
func (t *randomTree) leap(b *treeBlock) *treeBlock {
	back := t.rand.IntN(treeK + 1)
	return t.extend(b.back(back), back+treeK+t.rand.IntN(4))
}

func mustSucceed[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
