package forkchoice

import (
	"bytes"
	"slices"

	"github.com/synodkit/synod/chain"
)

// Checkpoint is the block that stands for an epoch on one chain.
type Checkpoint struct {
	Epoch uint64
	Root  chain.Hash
}

// Checkpoints is what a chain has justified and finalized.
type Checkpoints struct{ Justified, Finalized Checkpoint }

// Block is what the fork choice needs of a block.
type Block struct {
	Root       chain.Hash
	Epoch      uint64
	Realized   Checkpoints // in its state
	Unrealized Checkpoints // once its epoch has ended
}

// at is get_voting_source: a block of an earlier epoch is pulled up.
func (b *Block) at(epoch uint64) *Checkpoints {
	if b.Epoch < epoch {
		return &b.Unrealized
	}
	return &b.Realized
}

// Boost is extra weight for one block.
type Boost struct {
	Root   chain.Hash
	Weight uint64
}

// Store holds the blocks from an anchor on, and the latest votes.
type Store struct {
	nodes    []node // parents before children; the anchor is first
	votes    []latest
	balances []uint64
}

type node struct {
	*Block
	parent int
	weight uint64
}

// latest is a validator's vote. It is for the anchor at first, where its weight decides nothing.
type latest struct {
	nextEpoch uint64
	node      int
}

// New returns a store with one block and no votes. It keeps balances, which must not be changed.
func New(anchor Block, balances []uint64) Store {
	s := Store{nodes: []node{{Block: &anchor}}, votes: make([]latest, len(balances))}
	s.SetBalances(balances)
	return s
}

// find returns the anchor for an unknown block.
func (s Store) find(root chain.Hash) (index int, known bool) {
	for i := len(s.nodes) - 1; i >= 0; i-- {
		if s.nodes[i].Root == root {
			return i, true
		}
	}
	return 0, false
}

// Add adds a new block, unless its parent is unknown.
func (s *Store) Add(b Block, parent chain.Hash) {
	if i, known := s.find(parent); known {
		s.nodes = append(slices.Clip(s.nodes), node{Block: &b, parent: i})
	}
}

// IsNew reports whether a vote of this epoch would replace the validator's latest.
func (s Store) IsNew(validator int, epoch uint64) bool { return epoch >= s.votes[validator].nextEpoch }

// Vote is a validator's choice of a head in an epoch.
type Vote struct {
	Validator int
	Epoch     uint64
	Root      chain.Hash
}

// Count is update_latest_messages. It ignores a vote that is not new, or is for an unknown block.
// Each call copies the latest votes, so pass many at once.
func (s *Store) Count(votes ...Vote) {
	s.nodes, s.votes = slices.Clone(s.nodes), slices.Clone(s.votes)
	for _, v := range votes {
		if i, known := s.find(v.Root); known && s.IsNew(v.Validator, v.Epoch) {
			s.nodes[s.votes[v.Validator].node].weight -= s.balances[v.Validator]
			s.nodes[i].weight += s.balances[v.Validator]
			s.votes[v.Validator] = latest{v.Epoch + 1, i}
		}
	}
}

// Expire withdraws the votes from before an epoch.
func (s *Store) Expire(epoch uint64) {
	s.votes = slices.Clone(s.votes)
	for i, v := range s.votes {
		if v.nextEpoch <= epoch {
			s.votes[i].node = 0
		}
	}
	s.recount()
}

// SetBalances replaces the balance of each validator. It keeps the slice, as New does.
func (s *Store) SetBalances(balances []uint64) {
	if !slices.Equal(balances, s.balances) {
		s.balances = balances
		s.recount()
	}
}

func (s *Store) recount() {
	s.nodes = slices.Clone(s.nodes)
	for i := range s.nodes {
		s.nodes[i].weight = 0
	}
	for validator, v := range s.votes {
		s.nodes[v.node].weight += s.balances[validator]
	}
}

// Prune makes a known block the anchor, and forgets all blocks that do not descend from it.
func (s *Store) Prune(root chain.Hash) {
	anchor, _ := s.find(root)
	moved, kept := make([]int, len(s.nodes)), []node{{Block: s.nodes[anchor].Block}}
	for i := anchor + 1; i < len(s.nodes); i++ {
		if n := s.nodes[i]; n.parent == anchor || moved[n.parent] > 0 {
			moved[i], kept = len(kept), append(kept, node{Block: n.Block, parent: moved[n.parent]})
		}
	}
	s.nodes, s.votes = kept, slices.Clone(s.votes)
	for i := range s.votes {
		s.votes[i].node = moved[s.votes[i].node]
	}
	s.recount()
}

// Checkpoints returns the highest checkpoints of any block, as seen in an epoch. It stands for
// update_checkpoints, compute_pulled_up_tip and the pull-up in on_tick_per_slot.
func (s Store) Checkpoints(epoch uint64) Checkpoints {
	best := *s.nodes[0].at(epoch)
	for _, n := range s.nodes[1:] {
		c := n.at(epoch)
		if c.Justified.Epoch > best.Justified.Epoch {
			best.Justified = c.Justified
		}
		if c.Finalized.Epoch > best.Finalized.Epoch {
			best.Finalized = c.Finalized
		}
	}
	return best
}

// Head is get_head in an epoch. It starts at the justified block, or at the anchor if that is pruned,
// and follows the heaviest child that leads to a viable block. The higher root wins a tie.
func (s Store) Head(justified Checkpoint, epoch uint64, boost Boost) chain.Hash {
	type subtree struct {
		weight uint64
		best   int // child; 0 if none is viable
	}
	head, _ := s.find(justified.Root)
	trees := make([]subtree, len(s.nodes))
	for i := len(s.nodes) - 1; i > head; i-- {
		n := &s.nodes[i]
		tree, parent := &trees[i], &trees[n.parent]
		tree.weight += n.weight
		if n.Root == boost.Root {
			tree.weight += boost.Weight
		}
		parent.weight += tree.weight
		if tree.best == 0 && !n.viable(justified, epoch) {
			continue
		}
		rival := trees[parent.best].weight
		if parent.best == 0 || tree.weight > rival || tree.weight == rival && bytes.Compare(n.Root[:], s.nodes[parent.best].Root[:]) > 0 {
			parent.best = i
		}
	}
	for trees[head].best != 0 {
		head = trees[head].best
	}
	return s.nodes[head].Root
}

// viable is correct_justified of filter_block_tree. correct_finalized follows from descending from
// the justified block.
func (b *Block) viable(justified Checkpoint, epoch uint64) bool {
	source := b.at(epoch).Justified.Epoch
	return justified.Epoch == 0 || source == justified.Epoch || source+2 >= epoch
}
