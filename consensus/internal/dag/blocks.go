package dag

import (
	"cmp"
	"slices"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// Parameters of version 1. They determine what replicas compute, so they must never change.
const (
	// spreadRounds after its own round, a timely vertex is in the history of every leader.
	spreadRounds = 2

	// A decision that makes a block spans at least spanMin rounds. After spanMax it no longer waits
	// for a new tick, so that a member that keeps beginning rounds cannot make the graph grow.
	spanMin, spanMax = 2, 8

	// headStartBytes of one author do not count against its share. The authors take turns, so that a
	// transaction that exceeds a share gets into a block while all others fill theirs.
	headStartBytes = host.SlotBytesMax / 3
)

// closedBy reports whether a committed leader ends the decision after c. The version comes from c and
// the leader's history, and never from the replica, so replicas agree while they switch.
//
// Each leader is judged alone. An early vote may count a leader that is skipped in the end, and that
// must not hide a round that closes the decision.
func (c Commit) closedBy(g Graph, leader Ref) bool {
	inHistory := func(ok func(*Vertex) bool) bool {
		held := slices.ContainsFunc(g, func(l layer) bool { return slices.ContainsFunc(l, ok) }) // saves most walks
		return held && slices.ContainsFunc(c.history(g, []Ref{leader}), ok)
	}
	switch span := leader.Round - c.Round; {
	case span >= spanMax:
		return true
	case c.Tick > 0 || inHistory(hasTick):
		return span >= spanMin && inHistory(func(v *Vertex) bool {
			return v.Tick > c.Tick && v.Round+spreadRounds <= leader.Round && !c.omits(v)
		})
	case c.Round == 0 && c.Height > 0 && leader.Round <= spreadRounds:
		// The members have just changed. If this decision changes them again, all else is discarded.
		return !inHistory(func(v *Vertex) bool { return v.Version > 0 })
	}
	return true
}

func hasTick(v *Vertex) bool { return v.Tick > 0 }

// fitBlock returns the part of a sorted history that fits into the block after c, in the same order.
// It serves the author with the fewest bytes first, and leaves no gap among an author's vertices.
func (c Commit) fitBlock(history []*Vertex) []*Vertex {
	served, end := make([]int64, len(c.Ordered)), make(map[*Vertex]int64, len(history))
	served[c.Height%uint64(len(served))] = -headStartBytes
	for _, v := range history {
		served[v.Author] += int64(v.Bytes)
		end[v] = served[v.Author]
	}
	queue := slices.SortedStableFunc(slices.Values(history), func(a, b *Vertex) int { return cmp.Compare(end[a], end[b]) })
	return takeInTurn(history, queue, func(v *Vertex) uint32 { return v.Bytes })
}

// takeInTurn fills a block from a queue, and deletes the other vertices from history.
func takeInTurn(history, queue []*Vertex, size func(*Vertex) uint32) []*Vertex {
	room, count, waitsFrom := uint32(host.SlotBytesMax), 0, map[rule.Peer]uint64{}
	for _, v := range queue {
		switch {
		case waitsFrom[v.Author] != 0:
		case size(v) > room || count == commitBatchesMax:
			waitsFrom[v.Author] = v.Round
		default:
			room, count = room-size(v), count+1
		}
	}
	return slices.DeleteFunc(history, func(v *Vertex) bool { return waitsFrom[v.Author] != 0 && v.Round >= waitsFrom[v.Author] })
}
