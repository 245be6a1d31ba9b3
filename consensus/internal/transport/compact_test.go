package transport

import (
	"bytes"
	"context"
	"iter"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm"
)

// pool is a Mempool that finds all its transactions in every payload.
type pool [][]byte

func (p pool) Transactions(context.Context, []byte) [][]byte { return p }

func (p pool) Pending(context.Context) iter.Seq2[chain.Hash, []byte] {
	return func(yield func(chain.Hash, []byte) bool) {
		for _, tx := range p {
			if !yield(chain.HashOf(tx), tx) {
				return
			}
		}
	}
}

func newPool(count, size int) pool { return slices.Collect(slices.Chunk(noise(1, count*size), size)) }

func (p pool) block() []byte {
	return slices.Concat([]byte("head"), bytes.Join(p, []byte{1, 2}), []byte("tail"))
}

// without returns the pool without every nth transaction.
func (p pool) without(nth int) (rest pool) {
	for i, tx := range p {
		if i%nth != nth-1 {
			rest = append(rest, tx)
		}
	}
	return rest
}

// pools gives node 0 one mempool, and all other nodes another.
func pools(origin, others Mempool) func(*Config) {
	return func(c *Config) {
		gossipOnly(c)
		c.Mempool = others
		if c.Self == idOf(0) {
			c.Mempool = origin
		}
	}
}

// spread lets node 0 propose, and checks the time and the copies per receiver that this takes.
func (w *world) spread(payload []byte, limit time.Duration, copiesMax float64) {
	w.Helper()
	before := w.net.TotalBytesSent()
	w.within(limit, w.nodes, w.propose(0, payload))
	w.sleep(time.Second)
	copies := float64(w.net.TotalBytesSent()-before) / float64(len(payload)*(len(w.nodes)-1))
	w.check(copies <= copiesMax, "%.3f copies, limit is %.3f", copies, copiesMax)
	w.blamed()
}

func TestCompactBlocks(t *testing.T) {
	txs, tiny := newPool(1000, 250), newPool(12_000, 40)
	twoRelays := func(i, j int) bool { return i != 0 || j != 3 }
	for name, c := range map[string]struct {
		origin pool
		others Mempool
		linked func(i, j int) bool
		delays time.Duration
		copies float64
	}{
		"all are pending":         {txs, txs, nil, 1, 0.04},
		"each part lacks one":     {txs, txs.without(50), nil, 3, 0.08},
		"none is pending":         {txs, pool{}, nil, 9, 1.05},
		"along a line":            {txs, txs, line, 7, 0.04},
		"along a line with gaps":  {txs, txs.without(50), line, 13, 0.08},
		"from one of two relays":  {txs, txs, twoRelays, 4, 0.033},
		"too long to push":        {tiny, tiny, nil, 3, 0.16},
		"peers without a mempool": {txs, nil, nil, 9, 1.02},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, plan{nodes: 4, linked: c.linked, tune: pools(c.origin, c.others)}, func(w *world) {
				w.spread(c.origin.block(), c.delays*latency, c.copies)
			})
		})
	}
}

// colliding has other bytes under the ID of its first transaction.
type colliding struct{ pool }

func (c colliding) Pending(ctx context.Context) iter.Seq2[chain.Hash, []byte] {
	return func(yield func(chain.Hash, []byte) bool) {
		if yield(chain.HashOf(c.pool[0]), c.pool[1]) {
			c.pool.Pending(ctx)(yield)
		}
	}
}

func TestACollisionCostsOnePart(t *testing.T) {
	txs := newPool(1000, 250)
	simulate(t, plan{nodes: 4, tune: pools(txs, colliding{txs})}, func(w *world) { w.spread(txs.block(), 3*latency, 0.11) })
}

func TestFalseAnswersOnlyWasteBytes(t *testing.T) {
	txs := newPool(1000, 250)
	hash, reversed := chain.HashOf(txs.block()), slices.Clone(txs)
	slices.Reverse(reversed)
	for name, lie := range map[string]struct {
		tag  byte
		item []byte
	}{
		"another order": {tagRecipe, newRecipe(hash, reversed.block(), reversed).record},
		"a gigabyte":    {tagRecipe, run{length: 1 << 30, ids: make([]byte, shortIDBytes)}.appendTo(newRecipe(hash, nil, nil).record)},
		"wrong cells":   {tagCells, noise(2, 512)},
		"empty cells":   {tagCells, []byte{}},
	} {
		t.Run(name, func(t *testing.T) {
			lied := false
			relay := func(i int, f *fake) {
				f.sides[fetchKind].serve = func(ctx context.Context, l *link) error {
					return l.answer(func(raw []byte) error {
						q, err := decodeQuery(raw)
						for n := 0; n < q.items() && err == nil; n++ {
							item, _ := f.gossip.item(ctx, q, n)
							if i == 1 && q.tag == lie.tag {
								item, lied = lie.item, true
							}
							err = l.write(item)
						}
						return err
					})
				}
			}
			simulate(t, plan{nodes: 3, linked: line, tune: pools(txs, txs.without(50)), tamper: relay}, func(w *world) {
				w.spread(txs.block(), 12*latency, 0.6)
			})
			require.True(t, lied)
		})
	}
}

func TestAPeerGetsOnlyRecordsThatItHasAnnounced(t *testing.T) {
	txs, tags := newPool(1000, 250), map[byte]bool{}
	featureless := func(i int, f *fake) {
		if i == 0 {
			return
		}
		f.gossip.planner.features = 0
		f.sides[votesKind].start = func(_ context.Context, l *link) error {
			for {
				record, err := l.read(chunkBytes, nil)
				if err != nil {
					return err
				}
				tags[record[0]] = true
			}
		}
	}
	simulate(t, plan{nodes: 2, tune: pools(txs, nil), tamper: featureless}, func(w *world) {
		w.do(func(tx *stm.Tx) { w.nodes[0].decisions.Set(tx, 1) })
		w.propose(0, txs.block())
		w.sleep(time.Second)
	})
	require.Equal(t, map[byte]bool{tagFact: true, tagManifest: true, tagHave: true, tagHeights: true}, tags)
}

func TestADraftAndItsCellsMakeThePayload(t *testing.T) {
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		var txs pool
		for rest := noise(byte(seed), partBytesMin+random.IntN(2<<20>>(seed%8))); len(rest) > 0; {
			n := min(len(rest), random.IntN(1<<random.IntN(16)))
			txs, rest = append(txs, rest[:n]), rest[n:]
		}
		txs = append(txs, txs[0])
		payload := txs.block()
		m := newManifest(new(Config), chain.HashOf(payload), payload)
		c, err := decodeRecipe(newRecipe(m.payload, payload, slices.Insert(slices.Clone(txs), 1, noise(99, 99))).record)
		require.NoError(t, err)
		d := newDraft(m, c, txs.without(1+random.IntN(9)).Pending(t.Context()))
		for i, part := range m.split(payload) {
			require.True(t, m.matches(i, d.fill(byte(i), bytes.Join(d.gaps[i].of(part), nil))), "seed %d, part %d", seed, i)
		}
	}
}

func TestARecipeMustSaveHalfOfThePayload(t *testing.T) {
	txs := newPool(100, 100)
	for known, worthwhile := range map[int]bool{60: true, 40: false} {
		ps := &payloadSet{config: &Config{Mempool: txs[:known]}, peers: new(peerSet)}
		if got := ps.ownRecipe(t.Context(), &payload{data: txs.block()}); (got != nil) != worthwhile {
			t.Errorf("with %d of 100 transactions, the recipe is made: %t", known, got != nil)
		}
	}
}
