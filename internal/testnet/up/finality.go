package up

import (
	"fmt"
	"strings"

	"github.com/synodkit/synod/stm"
)

// finalByDepth reports whether the protocol has no votes, so that only forks settle a partition.
func (n *network) finalByDepth() bool {
	return n.run.protocol.Traits.Forks && !n.run.protocol.FinalityLags()
}

// decided returns the last block of a node that a quorum has voted for.
func (n *network) decided(tx *stm.Tx, i int) uint64 {
	if n.run.protocol.FinalityLags() {
		return n.Node(tx, i).Final
	}
	return n.Node(tx, i).Height
}

// finalGoalAfter returns the block that all nodes must finalize: the goal, and at least one more
// than any node had finalized when the last fault ended.
func (m moment) finalGoalAfter(last moment) uint64 {
	if last.calm && last.goal > 0 {
		return last.finalGoal
	}
	goal := m.goal
	for _, v := range m.views {
		goal = max(goal, v.Final+1)
	}
	return goal
}

// finalized returns the newest block up to finalGoal that is final on all nodes.
func (m moment) finalized() uint64 {
	low := m.finalGoal
	for _, v := range m.views {
		low = min(low, v.Final)
	}
	return low
}

// unfinalized names the nodes whose finality is short of a block, or is empty.
func unfinalized(reports []report, goal uint64) string {
	var short []string
	for _, r := range reports {
		if r.final < goal {
			short = append(short, fmt.Sprintf("%s at %d", r.name, r.final))
		}
	}
	if len(short) == 0 {
		return ""
	}
	return fmt.Sprintf("finality did not advance to block %d: %s", goal, strings.Join(short, ", "))
}
