package dag

import (
	"slices"

	"github.com/synodkit/synod/chain"
)

// Limits of one decision. They determine what replicas compute, so they must never change.
const (
	commitBytesMax   = 24 << 20
	commitBatchesMax = 4096
)

// Commit is the state of the order after a decision. Its encoding is the decision's proof.
type Commit struct {
	Height  uint64
	Round   uint64   // the last whose leaders are completely ordered or skipped
	Horizon uint64   // no vertex of an earlier round will be ordered
	Ordered []uint64 // by member, the round of its last ordered vertex
	Leaders []Ref    // whose history the decision orders; all of one round
	Batches chain.Hash
	Tick    uint64 // of the decision's block; 0 until the epoch has ordered a vertex with a tick

	// Weighted says that this block and the later ones of the epoch are shared by weight.
	Weighted bool
}

// tickedCommit is the encoding of a commit with a tick that is not weighted, as in versions 1 and 2.
type tickedCommit struct {
	Height, Round, Horizon uint64
	Ordered                []uint64
	Leaders                []Ref
	Batches                chain.Hash
	Tick                   uint64
}

// plainCommit is the encoding of a commit without a tick, as in version 0.
type plainCommit struct {
	Height, Round, Horizon uint64
	Ordered                []uint64
	Leaders                []Ref
	Batches                chain.Hash
}

// settled reports whether a vertex has been ordered or never will be.
func (c Commit) settled(r Ref) bool { return r.Round < c.Horizon || r.Round <= c.Ordered[r.Author] }

// obsolete reports whether a vertex is settled, and too old to be a strong link of a new one.
func (c Commit) obsolete(r Ref) bool { return r.Round < c.Round && c.settled(r) }

// floor returns the round below which all vertices are obsolete.
func (c Commit) floor() uint64 { return min(c.Round, max(c.Horizon, slices.Min(c.Ordered)+1)) }

// history returns the unsettled vertices that the leaders reach through unsettled ones.
func (c Commit) history(g Graph, leaders []Ref) []*Vertex {
	return g.walk(slices.DeleteFunc(slices.Clone(leaders), c.settled), func(_, to Ref) bool { return !c.settled(to) })
}

// Next orders the unsettled history of the leaders by round and author, with one vertex for each
// (collect_sub_dag in Mysticeti, order_dag in Narwhal). g must hold that history, and may hold anything
// else. If the history exceeds one decision, the leaders' round stays open for another call. With
// ticks, what exceeds a block waits for later leaders instead, and a weighted commit orders by author first.
func (c Commit) Next(members Committee, g Graph, leaders []Ref, depth uint64) (next Commit, batches []chain.Hash) {
	history := c.history(g, leaders)
	slices.SortFunc(history, func(a, b *Vertex) int { return a.compare(b.Ref) })
	history = slices.CompactFunc(history, func(a, b *Vertex) bool { return a.Round == b.Round && a.Author == b.Author })

	round, size := leaders[0].Round, 0
	next = Commit{Height: c.Height + 1, Round: round, Horizon: round - min(round, depth), Ordered: slices.Clone(c.Ordered), Leaders: leaders}
	if c.Tick > 0 || slices.ContainsFunc(history, hasTick) {
		next.Tick, next.Weighted = c.Tick+1, c.Weighted || slices.ContainsFunc(history, asksForWeights)
		if next.Weighted {
			history = next.fitByWeight(members, history)
		} else {
			history = c.fitBlock(history)
		}
		next.Horizon = max(c.Horizon, round-min(round, depth+spanMax))
	}
	for i, v := range history {
		if next.omits(v) {
			next.Ordered[v.Author] = v.Round
			continue
		}
		if size += int(v.Bytes); i > 0 && size > commitBytesMax || i == commitBatchesMax {
			next.Round, next.Horizon = round-1, c.Horizon
			break
		}
		batches, next.Ordered[v.Author] = append(batches, v.Batch), v.Round
		next.Tick = max(next.Tick, v.Tick)
	}
	next.Batches = digestOf(batches)
	return next, batches
}

func digestOf(batches []chain.Hash) chain.Hash {
	raw := make([]byte, 0, len(batches)*len(chain.Hash{}))
	for _, b := range batches {
		raw = append(raw, b[:]...)
	}
	return chain.HashOf(raw)
}
