package up

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/cluster"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/stm"
)

// split is a height at which the two sides have different blocks.
type split struct {
	height   uint64
	majority chain.Hash
	minority chain.Hash
}

// diverged looks for the first height at which both sides have a block, and not the same.
func (n *network) diverged(tx *stm.Tx) (split, bool) {
	here, there := 0, n.minority[0]
	low := min(n.Node(tx, here).Height, n.Node(tx, there).Height)
	found := split{}
	for h := low; h > 0; h-- {
		a, known := n.HashAt(tx, here, h)
		b, ok := n.HashAt(tx, there, h)
		if !known || !ok || a == b {
			break
		}
		found = split{h, a, b}
	}
	return found, found.height > 0
}

// behind looks for blocks that the majority has and the minority, which cannot decide any, has not.
func (n *network) behind(tx *stm.Tx) (split, bool) {
	here, there := 0, n.minority[0]
	next := n.decided(tx, there) + 1
	hash, _ := n.HashAt(tx, here, next) // unknown if it is far below the tip
	return split{height: next, majority: hash}, n.decided(tx, here) > next+1
}

// partitionEvidence is what has to be seen of a partition, in this order.
type partitionEvidence struct {
	linked    bool // the minority had connections across the cut
	cut       bool // no node of the minority follows one outside
	diverged  bool // if blocks are final: the majority goes on, and the minority does not
	where     split
	together  bool // all agree again
	rollbacks bool // who holds another block there now has counted one, after healing; if blocks are final, there is none to see
}

func (e partitionEvidence) missing() []string {
	switch {
	case !e.linked:
		return []string{"connections across the cut, before it"}
	case !e.cut:
		return []string{"the end of the connections across the cut"}
	case !e.diverged:
		return []string{"different blocks at one height on both sides, or, if blocks are final, more of them on one"}
	}
	var out []string
	if !e.together {
		out = append(out, "one chain again after healing")
	}
	if !e.rollbacks {
		out = append(out, "a rollback after healing, on the side that gave way")
	}
	return out
}

// divide cuts the minority off for at least three rounds of slots and until the sides have different blocks, and heals.
func (n *network) divide(ctx context.Context) (plannedFault, error) {
	e, err := n.cutAndHeal(ctx)
	names := make([]string, len(n.minority))
	for i, m := range n.minority {
		names[i] = home.NodeName(m)
	}
	f := plannedFault{name: partitionFault, missing: e.missing()}
	there := short(e.where.minority)
	if n.run.protocol.FinalityLags() {
		there = "not final"
	} else if !n.finalByDepth() {
		there = "missing"
	}
	f.said = fmt.Sprintf("%s cut off: block %d is %s there and %s elsewhere", strings.Join(names, " "), e.where.height, there, short(e.where.majority))
	return f, err
}

func (n *network) cutAndHeal(ctx context.Context) (e partitionEvidence, err error) {
	limit := n.run.options.limits.fault
	e.linked, err = cluster.Within(ctx, limit, func(tx *stm.Tx) bool {
		return !n.severed(tx) || n.run.options.Discover && n.Node(tx, n.minority[0]).Peers > 0
	})
	if err != nil || !e.linked {
		return e, err
	}
	if !n.run.options.plant.inert {
		if err := n.cluster.Partition(ctx, [][]int{n.minority}); err != nil {
			return e, err
		}
	}
	if err := n.observe(ctx, &e); err != nil {
		return e, err
	}
	before, err := stm.Query(ctx, n.sides)
	if err != nil {
		return e, err
	}
	if err := n.cluster.Heal(ctx); err != nil || !e.diverged {
		return e, err
	}
	if e.together, err = cluster.Within(ctx, limit, func(tx *stm.Tx) bool { return n.agreed(tx, e.where.height) }); err != nil {
		return e, err
	}
	if !n.finalByDepth() {
		e.rollbacks = e.together
		return e, nil
	}
	e.rollbacks, err = cluster.Within(ctx, limit, func(tx *stm.Tx) bool { return n.gaveWay(tx, before, e.where) })
	return e, err
}

// severed reports whether no node of the minority has more peers than it can have on its side.
func (n *network) severed(tx *stm.Tx) bool {
	return !slices.ContainsFunc(n.minority, func(i int) bool {
		inside := len(n.minority) - 1
		if !n.run.options.Discover {
			inside = len(slices.DeleteFunc(cluster.Mesh(i, n.Len()), func(j int) bool { return !slices.Contains(n.minority, j) }))
		}
		return n.Node(tx, i).Peers > inside
	})
}

// observe waits until the cut has done what it is for.
func (n *network) observe(ctx context.Context, e *partitionEvidence) (err error) {
	limit := n.run.options.limits.fault
	if e.cut, err = cluster.Within(ctx, limit, n.severed); err != nil || !e.cut {
		return err
	}
	least := 3 * time.Duration(n.Len()) * n.run.home.Genesis.SlotLength
	at := env.Now(ctx).Add(least)
	e.diverged, err = cluster.Within(ctx, least+limit, func(tx *stm.Tx) bool {
		apart, found := n.diverged, false
		if !n.finalByDepth() {
			apart = n.behind
		}
		e.where, found = apart(tx)
		return env.Reached(tx, at) && found
	})
	return err
}

// sides are one node of each: of the majority, of the minority.
func (n *network) sides(tx *stm.Tx) [2]view {
	return [2]view{n.Node(tx, 0), n.Node(tx, n.minority[0])}
}

// gaveWay reports whether each side that holds another block now than during the cut has counted a rollback since before. Usually it is the minority, which
// makes fewer blocks.
func (n *network) gaveWay(tx *stm.Tx, before [2]view, where split) bool {
	now, ok := n.HashAt(tx, 0, where.height)
	for i, held := range []chain.Hash{where.majority, where.minority} {
		if !ok || held != now && n.sides(tx)[i].Rollbacks <= before[i].Rollbacks {
			return false
		}
	}
	return ok
}
