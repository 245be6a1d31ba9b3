package campaign

import (
	"context"
	"math/rand/v2"
	"syscall"

	"github.com/synodkit/synod/internal/harness/simcluster"
)

// inject causes one fault of the plan's mix, or repairs something.
func (c *Cluster) inject(ctx context.Context) {
	kinds := c.Faults &^ (standing | Replacements)
	if kinds == 0 || c.failure != nil {
		return
	}
	i := c.remaining().pick(c.rand)
	n := c.nodes[i]
	if !n.Booted() || c.rand.IntN(10) == 0 {
		nodes := c.drawGroup(i)
		c.Logf("repair %v", nodes)
		c.repair(ctx, nodes)
		return
	}
	// Crashes and partitions come in many shapes, so they are drawn more often.
	if common := kinds & (Crashes | Partitions | Reconfigurations); common != 0 && c.rand.IntN(3) == 0 {
		kinds = common
	}
	switch kind := Faults(1 << Set(kinds).pick(c.rand)); kind {
	case Crashes:
		c.crash(ctx, c.drawGroup(i))
	case Partitions:
		c.partition(ctx, i)
	case Pauses:
		c.note(kind, 1<<i)
		c.Fail(n.Pause(ctx))
	case DiskStalls:
		c.note(kind, 1<<i)
		n.stalled = true
		c.Fail(n.Disk().Pause(ctx))
	case DiskErrors:
		c.note(kind, 1<<i)
		n.broken = true
		c.Fail(n.Disk().Break(ctx, syscall.ENOSPC))
	case EditedOptions:
		c.edit(ctx, i)
	case Losses:
		if !c.midway() && c.isQuorum(c.remaining()&^(1<<i), c.configs...) {
			c.note(kind, 1<<i)
			c.lost |= 1 << i
			c.stop(ctx, i, simcluster.PowerLoss)
		}
	case Reconfigurations:
		c.reconfigure()
	case LostMessages:
		c.loseMessages(ctx, i)
	}
}

// loseMessages loses the next message from a node to one, some or all of its peers.
func (c *Cluster) loseMessages(ctx context.Context, from int) {
	c.world.Fired(LostMessages.String())
	if c.Peers[from] == 0 {
		return
	}
	receivers := c.Peers[from] & c.drawGroup(c.Peers[from].pick(c.rand))
	c.Logf("lose a message from %d to %v", from, receivers)
	for _, to := range receivers.List() {
		c.links[from][to].lossy = true
		if c.system.Lose != nil {
			c.Fail(c.system.Lose(ctx, from, to))
		}
	}
}

// note counts a fault and adds it to the history.
func (c *Cluster) note(kind Faults, nodes Set) {
	c.world.Fired(kind.String())
	c.Logf("%v %v", kind, nodes)
}

// drawGroup returns a node alone, with some others, or with all others.
func (c *Cluster) drawGroup(i int) Set {
	switch c.rand.IntN(4) {
	case 0:
		return c.remaining()
	case 1:
		return c.remaining()&Set(c.rand.Uint64()) | 1<<i
	}
	return 1 << i
}

func (c *Cluster) crash(ctx context.Context, nodes Set) {
	c.note(Crashes, nodes)
	how := simcluster.PowerLoss
	if c.rand.IntN(4) == 0 {
		how = simcluster.Killed
	}
	for _, i := range nodes.List() {
		c.stop(ctx, i, how)
	}
}

// partition isolates a node, or a side that it is on, or cuts single directions of links.
func (c *Cluster) partition(ctx context.Context, i int) {
	side := Set(1 << i)
	switch shape := c.rand.IntN(4); {
	case c.Twins > 0 && c.rand.IntN(2) == 0:
		side = c.twinSide()
	case shape == 0:
		c.world.Fired(Partitions.String())
		c.setLinks(ctx, true, func(from, to int) bool {
			cut := c.rand.IntN(3) == 0
			if cut {
				c.Logf("cut from %d to %d", from, to)
			}
			return cut
		})
		return
	case shape == 1:
		side |= c.remaining() & Set(c.rand.Uint64())
	}
	c.note(Partitions, side)
	c.setLinks(ctx, true, func(from, to int) bool { return side.Has(from) != side.Has(to) })
}

// twinSide returns node 0 with half of the other members. Its twins can do most harm with the rest.
func (c *Cluster) twinSide() Set {
	side := Set(1)
	for _, i := range c.rand.Perm(c.Members - 1)[:c.Members/2] {
		side |= 2 << i
	}
	return side
}

// edit restarts a node with other options. The node must have taken part already: one that never
// stored its first options cannot tell that they were edited.
func (c *Cluster) edit(ctx context.Context, i int) {
	if c.nodes[i].reached == 0 {
		return
	}
	c.note(EditedOptions, 1<<i)
	c.stop(ctx, i, simcluster.Killed)
	c.usage.Recoveries++
	c.start(ctx, i, rand.New(rand.NewPCG(c.rand.Uint64(), 0)))
}
