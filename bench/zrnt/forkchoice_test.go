package zrnt

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/protolambda/zrnt/eth2/beacon/common"
	zforkchoice "github.com/protolambda/zrnt/eth2/forkchoice"
	"github.com/protolambda/zrnt/eth2/forkchoice/proto"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/forkchoice"
)

// block is also a vote for it: zrnt takes a vote's epoch from the slot of its block.
type block struct {
	root chain.Hash
	slot uint64
}

// newBlock makes roots rise with the slot. zrnt has a node for each empty slot, under the parent's
// root, which would otherwise win ties against blocks. Within a slot the order is random.
func newBlock(random *rand.Rand, slot uint64) block {
	b := block{slot: slot}
	binary.BigEndian.PutUint64(b.root[:], slot)
	binary.BigEndian.PutUint64(b.root[8:], random.Uint64())
	return b
}

type implementation interface {
	add(b, parent block)
	vote(validator int, b block)
	setBalances([]uint64)
	head(from block) chain.Hash
}

// ours uses the store as the rules do: each block sets the balances, and votes are counted in batches.
type ours struct {
	store    forkchoice.Store
	slots    uint64
	balances []uint64
	votes    []forkchoice.Vote
}

func (o *ours) add(b, parent block) {
	o.store.Add(forkchoice.Block{Root: b.root, Epoch: b.slot / o.slots}, parent.root)
	o.store.SetBalances(o.balances)
}

func (o *ours) vote(validator int, b block) {
	o.votes = append(o.votes, forkchoice.Vote{Validator: validator, Epoch: b.slot / o.slots, Root: b.root})
}

func (o *ours) setBalances(balances []uint64) {
	o.balances = balances
	o.store.SetBalances(balances)
}

func (o *ours) head(from block) chain.Hash {
	if len(o.votes) > 0 {
		o.store.Count(o.votes...)
		o.votes = o.votes[:0]
	}
	return o.store.Head(forkchoice.Checkpoint{Root: from.root}, 0, forkchoice.Boost{})
}

// theirs uses zrnt's graph and vote store directly, without the mutex of its wrapper.
type theirs struct {
	tb                testing.TB
	graph             *proto.ProtoArray
	votes             zforkchoice.VoteStore
	applied, balances []common.Gwei
	reweighed         bool
}

func (z *theirs) add(b, parent block) {
	if !z.graph.ProcessBlock(common.Root(parent.root), common.Root(b.root), common.Slot(b.slot), 0, 0) {
		z.tb.Fatalf("zrnt refuses %v on %v", b, parent)
	}
}

func (z *theirs) vote(validator int, b block) {
	z.votes.ProcessAttestation(common.ValidatorIndex(validator), common.Root(b.root), common.Slot(b.slot))
}

func (z *theirs) setBalances(balances []uint64) {
	z.balances, z.reweighed = nil, true
	for _, b := range balances {
		z.balances = append(z.balances, common.Gwei(b))
	}
}

func (z *theirs) head(from block) chain.Hash {
	if z.reweighed || z.votes.HasChanges() {
		if err := z.graph.ApplyScoreChanges(z.votes.ComputeDeltas(z.graph.Indices(), z.applied, z.balances), 0, 0); err != nil {
			z.tb.Fatal(err)
		}
		z.applied, z.reweighed = z.balances, false
	}
	head, err := z.graph.FindHead(common.Root(from.root), common.Slot(from.slot))
	if err != nil {
		z.tb.Fatal(err)
	}
	return chain.Hash(head.Root)
}

func both(tb testing.TB, genesis block, slots uint64, balances []uint64) [2]implementation {
	spec := new(common.Spec)
	spec.SLOTS_PER_EPOCH = common.Slot(slots)
	z := &theirs{tb: tb, graph: proto.NewProtoArray(common.Root{}, common.Root(genesis.root), 0, 0, 0, nil), votes: proto.NewProtoVoteStore(spec)}
	z.setBalances(balances)
	return [2]implementation{&ours{store: forkchoice.New(forkchoice.Block{Root: genesis.root}, balances), slots: slots, balances: balances}, z}
}

func TestSameHeads(t *testing.T) {
	changes := 0
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		blocks, balances := []block{newBlock(random, 0)}, slices.Repeat([]uint64{1}, 1+random.IntN(150))
		pair, last := both(t, blocks[0], 1+random.Uint64N(4), balances), chain.Hash{}
		for step := range 300 {
			recent, validator := blocks[len(blocks)-1-random.IntN(min(len(blocks), 8))], random.IntN(len(balances))
			apply := func(i implementation) { i.vote(validator, recent) }
			if action := random.IntN(10); action < 2 {
				b := newBlock(random, recent.slot+1+random.Uint64N(3))
				blocks, apply = append(blocks, b), func(i implementation) { i.add(b, recent) }
			} else if action == 2 {
				balances = slices.Clone(balances)
				balances[validator], apply = random.Uint64N(8), func(i implementation) { i.setBalances(balances) }
			}
			apply(pair[0])
			apply(pair[1])
			for _, from := range []block{blocks[0], blocks[random.IntN(len(blocks))]} {
				if got, want := pair[0].head(from), pair[1].head(from); got != want {
					t.Fatalf("seed %d, step %d: the head from %x is %x, and %x in zrnt", seed, step, from.root[:], got[:], want[:])
				}
			}
			if head := pair[0].head(blocks[0]); head != last {
				changes, last = changes+1, head
			}
		}
	}
	t.Logf("the head changed %d times", changes)
	if changes < 3000 {
		t.Fatal("the inputs hardly move the head")
	}
}

const validators, slotsPerEpoch = 100_000, 32

// play runs so many slots. Each has a block, a head, the votes of a committee, and another head. One
// block in eight forks, and one vote in eight is for the block before.
func play(i implementation, genesis block, slots uint64, shuffled []int) (heads []chain.Hash) {
	random, blocks := rand.New(rand.NewPCG(1, 0)), []block{genesis, genesis}
	for slot := uint64(1); slot <= slots; slot++ {
		b := newBlock(random, slot)
		i.add(b, blocks[len(blocks)-1-random.IntN(8)/7])
		blocks, heads = append(blocks, b), append(heads, i.head(genesis))
		const size = validators / slotsPerEpoch
		for k, validator := range shuffled[slot%slotsPerEpoch*size:][:size] {
			i.vote(validator, blocks[len(blocks)-1-k%8/7])
		}
		heads = append(heads, i.head(genesis))
	}
	return heads
}

// BenchmarkForkChoice covers the usual three unfinalized epochs, and ten times as many.
func BenchmarkForkChoice(b *testing.B) {
	random := rand.New(rand.NewPCG(0, 0))
	genesis, shuffled := newBlock(random, 0), random.Perm(validators)
	for _, slots := range []uint64{96, 960} {
		b.Run(fmt.Sprintf("validators=%d/blocks=%d", validators, slots), func(b *testing.B) {
			var took [2]time.Duration
			for b.Loop() {
				var heads [2][]chain.Hash
				for k, i := range both(b, genesis, slotsPerEpoch, slices.Repeat([]uint64{32e9}, validators)) {
					for validator := range validators { // so that zrnt's table has grown
						i.vote(validator, genesis)
					}
					i.head(genesis)
					began := time.Now()
					heads[k] = play(i, genesis, slots, shuffled)
					took[k] += time.Since(began)
				}
				if !slices.Equal(heads[0], heads[1]) {
					b.Fatal("the heads differ")
				}
			}
			b.ReportMetric(float64(took[0].Microseconds())/float64(b.N)/float64(slots), "synod-µs/slot")
			b.ReportMetric(float64(took[1].Microseconds())/float64(b.N)/float64(slots), "zrnt-µs/slot")
			b.ReportMetric(float64(took[0])/float64(took[1]), "synod/zrnt")
		})
	}
}
