package avalanchego

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/ava-labs/avalanchego/ids"
	"github.com/ava-labs/avalanchego/utils/bag"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/snowman"
	"github.com/synodkit/synod/internal/long"
)

// comparison feeds both implementations the same blocks and answers.
type comparison struct {
	*testing.T
	*coverage
	seed       uint64
	random     *rand.Rand
	parameters snowman.Parameters
	ours       *snowman.Tree
	theirs     *baseline
	blocks     []block // all, whatever became of them
	favourite  ids.ID
}

type coverage struct{ Polls, EndedEarly, Switches, Accepted, Rejected int }

func TestSameResultAfterEveryPoll(t *testing.T) {
	var seen coverage
	for seed := range long.Seeds(200, 5000) {
		r, p := rand.New(rand.NewPCG(seed, 0)), snowman.Defaults()
		if seed%8 > 0 {
			p.K, p.Beta, p.ConcurrentPolls = 1+r.IntN(20), 1+r.IntN(6), 1
			p.AlphaPreference = p.K - r.IntN((p.K+1)/2)
			p.AlphaConfidence = p.AlphaPreference + r.IntN(p.K-p.AlphaPreference+1)
		}
		ours, err := snowman.NewTree(p, chain.Hash{})
		must(t, err)
		c := comparison{T: t, coverage: &seen, seed: seed, random: r, parameters: p, ours: ours, theirs: newBaseline(t, p), blocks: []block{{}}}
		for range 200 {
			for ours.Processing() < 12 && r.IntN(2) == 0 {
				c.add()
			}
			c.poll()
		}
	}
	t.Logf("%+v", seen)
	if min(seen.EndedEarly, seen.Switches, seen.Accepted, seen.Rejected) < seen.Polls/100 {
		t.Fatal("the inputs are too tame")
	}
}

// pick mostly returns a block that is in the tree.
func (c *comparison) pick() block {
	root, _ := c.theirs.LastAccepted()
	from := c.blocks
	if c.random.IntN(10) > 0 {
		from = slices.DeleteFunc(slices.Clone(from), func(b block) bool { return b.id != root && !c.theirs.Processing(b.id) })
	}
	return from[c.random.IntN(len(from))]
}

// add makes half of the IDs differ from another in only one bit, so that long prefixes occur.
func (c *comparison) add() {
	parent, id := c.pick(), c.pick().id
	if bit := c.random.IntN(512); bit < 256 {
		id[bit/8] ^= 1 << (bit % 8)
	} else {
		binary.BigEndian.PutUint64(id[:], c.random.Uint64())
	}
	if slices.ContainsFunc(c.blocks, func(b block) bool { return b.id == id }) {
		return
	}
	b := block{id, parent.id, parent.height + 1}
	c.blocks = append(c.blocks, b)
	if added, err := c.ours.Add(chain.Hash(id), chain.Hash(parent.id)), c.theirs.Add(b); added != (err == nil) {
		c.Fatalf("seed %d: added %t, and theirs returned %v", c.seed, added, err)
	}
	c.compare(nil)
}

func (c *comparison) poll() {
	if !c.theirs.Processing(c.favourite) || c.random.IntN(2*c.parameters.Beta) == 0 {
		c.favourite = c.pick().id
	}
	var sample bag.Bag[ids.NodeID]
	for range c.parameters.K {
		sample.Add(ids.NodeID{byte(c.random.IntN(30))})
	}
	members, dissent := sample.List(), c.random.Float64()/float64(1+c.random.IntN(2*c.parameters.Beta))
	slices.SortFunc(members, ids.NodeID.Compare)
	open, outstanding := c.theirs.polls.New(sample.Clone()), c.parameters.K
	var votes []snowman.Vote
	for _, member := range members {
		id := c.favourite
		if c.random.Float64() < dissent {
			id = c.pick().id
		}
		if c.theirs.Processing(id) { // as its engine does
			open.Vote(member, id)
		} else {
			open.Drop(member)
		}
		votes, outstanding = append(votes, snowman.Vote{Block: chain.Hash(id), Count: sample.Count(member)}), outstanding-sample.Count(member)
		if settled := c.ours.Settled(votes, outstanding); settled != open.Finished() {
			c.Fatalf("seed %d: settled is %t with %d votes outstanding, unlike theirs: %v", c.seed, settled, outstanding, open)
		} else if settled {
			break
		}
	}
	before := *c.ours
	must(c, c.theirs.RecordPoll(c.Context(), open.Result()))
	accepted := c.ours.RecordPoll(votes)
	c.compare(accepted)
	c.Polls++
	c.EndedEarly += min(outstanding, 1)
	c.Accepted += len(accepted)
	c.Rejected += before.Processing() - c.ours.Processing() - len(accepted)
	if before.Preference() != c.ours.Preference() {
		c.Switches++
	}
}

func (c *comparison) compare(accepted []chain.Hash) {
	ours, theirs := c.ours, c.theirs
	if ours.Preference() != chain.Hash(theirs.Preference()) || ours.Processing() != theirs.NumProcessing() || !slices.Equal(accepted, theirs.accepted) {
		c.Fatalf("seed %d: preference, processing and accepted are\n%v %d %v, and theirs\n%v %d %v", c.seed,
			ours.Preference(), ours.Processing(), accepted, chain.Hash(theirs.Preference()), theirs.NumProcessing(), theirs.accepted)
	}
	theirs.accepted = nil
}

// BenchmarkPoll records unanimous polls on a chain of four processing blocks. The baseline also keeps
// its metrics.
func BenchmarkPoll(b *testing.B) {
	p := snowman.Defaults()
	next := func(head block) block { return block{ids.ID(chain.HashOf(head.id[:])), head.id, head.height + 1} }
	b.Run("synod", func(b *testing.B) {
		tree, err := snowman.NewTree(p, chain.Hash{})
		must(b, err)
		var head block
		for b.Loop() {
			if tree.Processing() < p.Pipeline {
				head = next(head)
				tree.Add(chain.Hash(head.id), chain.Hash(head.parent))
			}
			tree.RecordPoll([]snowman.Vote{{Block: chain.Hash(head.id), Count: p.K}})
		}
	})
	b.Run("avalanchego", func(b *testing.B) {
		tree, head := newBaseline(b, p), block{}
		for b.Loop() {
			if tree.NumProcessing() < p.Pipeline {
				head, tree.accepted = next(head), tree.accepted[:0]
				must(b, tree.Add(head))
			}
			var votes bag.Bag[ids.ID]
			votes.AddCount(head.id, p.K)
			must(b, tree.RecordPoll(b.Context(), votes))
		}
	})
}
