package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/synodkit/synod/internal/testnet/fault"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

func (c *Cluster) checkIndex(i int) error {
	if i < 0 || i >= c.Len() {
		return fmt.Errorf("there is no node %d: want 0 to %d", i, c.Len()-1)
	}
	return nil
}

// exclusive runs a command alone. It first waits for what an abandoned command has begun.
func (c *Cluster) exclusive(ctx context.Context, f func(ctx context.Context) error) error {
	return c.commands.With(ctx, 1, func(ctx context.Context) error {
		err := stm.Do(ctx, func(tx *stm.Tx) error {
			for _, v := range c.members {
				m := v.Get(tx)
				tx.Check(m.State != Starting && !m.killed)
			}
			return nil
		})
		if err != nil {
			return err
		}
		return f(ctx)
	})
}

// command runs f on node i, which must be in one of the states.
func (c *Cluster) command(ctx context.Context, verb string, i int, f func(Instance) error, states ...State) error {
	if err := c.checkIndex(i); err != nil {
		return err
	}
	return c.exclusive(ctx, func(ctx context.Context) error {
		m := c.members[i].Load(ctx)
		if !slices.Contains(states, m.State) {
			return fmt.Errorf("cannot %s %s: it is %s", verb, m.Name, m.State)
		}
		return f(m.instance)
	})
}

// Kill ends a node without letting it shut down, and waits until it is gone.
func (c *Cluster) Kill(ctx context.Context, i int) error {
	return c.command(ctx, "kill", i, func(in Instance) error { return c.kill(ctx, i, in) }, Running, Paused)
}

func (c *Cluster) kill(ctx context.Context, i int, in Instance) error {
	if in.Kill == nil {
		return nil
	}
	// A fail point or a signal from outside may have ended the node meanwhile.
	if err := cmp.Or(c.update(ctx, i, func(m *member) { m.killed = m.State != Failed && m.State != Stopped }), in.Kill(ctx)); err != nil {
		return err
	}
	return c.await(ctx, i, Stopped, Failed)
}

// Restart starts a node from its store, with no fail point armed, and waits until it answers. A node
// that is up is killed first.
func (c *Cluster) Restart(ctx context.Context, i int) error {
	return c.command(ctx, "restart", i, func(in Instance) error {
		if err := c.kill(ctx, i, in); err != nil {
			return err
		}
		err := c.update(ctx, i, func(m *member) { m.State, m.Restarts, m.points, m.armed = Starting, m.Restarts+1, nil, false })
		if err != nil {
			return err
		}
		return c.awaitStart(ctx, i)
	}, Running, Paused, Stopped, Failed)
}

// awaitStart waits until a node answers. It fails if the node is stopped from outside meanwhile.
func (c *Cluster) awaitStart(ctx context.Context, i int) error {
	return stm.Do(ctx, func(tx *stm.Tx) error {
		m := c.members[i].Get(tx)
		if m.State == Stopped {
			return fmt.Errorf("%s was stopped while it started: %s", m.Name, m.Exit.How)
		}
		tx.Check(m.State == Running)
		return nil
	})
}

// Add starts a node for the first time, and waits until it answers.
func (c *Cluster) Add(ctx context.Context, i int) error {
	return c.command(ctx, "add", i, func(Instance) error {
		err := cmp.Or(c.update(ctx, i, func(m *member) { m.State = Starting }), c.await(ctx, i, Running))
		for j := range c.members { // the other sides of a partition learn its address only now
			err = cmp.Or(err, c.inject(ctx, j))
		}
		return err
	}, Stopped)
}

// Pause suspends a node.
func (c *Cluster) Pause(ctx context.Context, i int) error {
	return c.command(ctx, "pause", i, func(in Instance) error { return c.switchPause(ctx, i, in, Running, Paused) }, Running)
}

// Resume ends a pause.
func (c *Cluster) Resume(ctx context.Context, i int) error {
	return c.command(ctx, "resume", i, func(in Instance) error {
		return cmp.Or(c.switchPause(ctx, i, in, Paused, Running), c.inject(ctx, i))
	}, Paused)
}

func (c *Cluster) switchPause(ctx context.Context, i int, in Instance, from, to State) error {
	if err := in.SetPaused(ctx, to == Paused); err != nil {
		return err
	}
	return c.update(ctx, i, func(m *member) {
		if m.State == from {
			m.State = to
		}
	})
}

// Fail arms fail points of a node, in addition to those that are armed.
func (c *Cluster) Fail(ctx context.Context, i int, points ...string) error {
	return c.command(ctx, "arm a fail point of", i, func(Instance) error {
		return cmp.Or(c.update(ctx, i, func(m *member) { m.points, m.armed = slices.Concat(m.points, points), true }), c.inject(ctx, i))
	}, Running, Paused)
}

// Clear disarms a node's fail points.
func (c *Cluster) Clear(ctx context.Context, i int) error {
	return c.command(ctx, "clear", i, func(Instance) error {
		return cmp.Or(c.update(ctx, i, func(m *member) { m.points = nil }), c.inject(ctx, i))
	}, Running, Paused, Stopped, Failed)
}

// Partition lets nodes talk only within their group. The nodes that no group lists form another.
// It replaces an earlier partition and outlasts restarts. Connections close shortly after it returns.
// Peers that are not nodes of the cluster, such as clients, keep their connections to every group.
func (c *Cluster) Partition(ctx context.Context, groups [][]int) error {
	of := make([]int, c.Len())
	for g, group := range groups {
		for _, i := range group {
			if err := c.checkIndex(i); err != nil {
				return err
			}
			if of[i] != 0 {
				return fmt.Errorf("%s is listed twice", home.NodeName(i))
			}
			of[i] = g + 1
		}
	}
	if slices.Min(of) == slices.Max(of) {
		return errors.New("a partition needs nodes on two sides")
	}
	return c.regroup(ctx, of)
}

// Heal ends the partition, if there is one.
func (c *Cluster) Heal(ctx context.Context) error { return c.regroup(ctx, make([]int, c.Len())) }

func (c *Cluster) regroup(ctx context.Context, of []int) error {
	return c.exclusive(ctx, func(ctx context.Context) error {
		err := stm.Do(ctx, func(tx *stm.Tx) error {
			for i, v := range c.members {
				v.Update(tx, func(m member) member { m.Group = of[i]; return m })
			}
			return nil
		})
		for i := range c.members {
			err = cmp.Or(err, c.inject(ctx, i))
		}
		return err
	})
}

// Restore undoes all faults. It restarts each node that had a fail point, whose store may be broken.
func (c *Cluster) Restore(ctx context.Context) error {
	err := c.Heal(ctx)
	for i := 0; i < c.Len() && err == nil; i++ {
		switch m := c.members[i].Load(ctx); {
		case m.armed, m.State == Stopped, m.State == Failed:
			err = c.Restart(ctx, i)
		case m.State == Paused:
			err = c.Resume(ctx, i)
		}
	}
	return err
}

// inject sends a running node its faults. Others get them when they start or resume.
func (c *Cluster) inject(ctx context.Context, i int) error {
	set, err := stm.Query(ctx, func(tx *stm.Tx) fault.Set { return c.faults(tx, i) })
	if m := c.members[i].Load(ctx); err == nil && m.State == Running {
		return m.instance.Inject(ctx, set)
	}
	return err
}

// faults returns those of node i. A node that has never run has no address, and is not listed yet. It starts
// with its own list, which keeps it from the other groups until they have theirs.
func (c *Cluster) faults(tx *stm.Tx, i int) fault.Set {
	m := c.members[i].Get(tx)
	var others []p2p.PeerID
	for _, v := range c.members {
		if other := v.Get(tx); other.Group != m.Group && other.Address != "" {
			others = append(others, p2p.PeerID(other.Address[strings.LastIndex(other.Address, "/")+1:]))
		}
	}
	return fault.Set{Refuse: others, Points: m.points}
}
