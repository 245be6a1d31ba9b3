package explore

import (
	"slices"

	"github.com/synodkit/synod/sim"
)

// starvedAfter is how many steps in a row a bounded exploration may pass over a runnable task.
const starvedAfter = 16

// starved returns the index in ready of the oldest task that must run now, or -1.
func (x *explorer) starved(ready []*sim.Task) int {
	found := -1
	if !x.bounded || x.depth < starvedAfter {
		return found
	}
	for i, t := range ready {
		served := func(n *node) bool { return n.chosen == t.ID() || !slices.Contains(n.runnable, t.ID()) }
		if !slices.ContainsFunc(x.nodes[x.depth-starvedAfter:x.depth], served) && (found < 0 || t.Older(ready[found])) {
			found = i
		}
	}
	return found
}

// begin makes the first choice at a new node, where a starved task is the only alternative.
func (n *node) begin(x *explorer, ready []*sim.Task, last int) int {
	if x.bounded {
		n.runnable = ids(ready)
	}
	i := x.starved(ready)
	if i < 0 {
		return n.first(ready, last)
	}
	n.sleep = nil // the schedules that would cover this one may be beyond the bound
	n.first(ready[i:i+1], 0)
	return i
}
