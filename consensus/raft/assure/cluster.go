package assure

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/sim/scenario"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/stm"
)

const unit = 10 * time.Millisecond

var errDisagree = errors.New("two servers apply different commands")

func always(d time.Duration) func(context.Context) time.Duration {
	return func(context.Context) time.Duration { return d }
}

// register is a state machine of one value. A command is the new value; its result is the old one.
type register struct {
	value string
	count int
	node  *node
}

func (g *register) Apply(ctx context.Context, at raft.Index, command []byte) (any, error) {
	old := g.value
	g.value, g.count = string(command), g.count+1
	return old, g.node.cluster.applied(ctx, at, string(command))
}

func (g *register) Snapshot(context.Context) ([]byte, error) { return chain.Marshal(g.value) }

func (g *register) Restore(_ context.Context, b []byte) error { return chain.Unmarshal(b, &g.value) }

// cluster is replicas on machines of their own, joined by links that take time.
type cluster struct {
	delay   func(ctx context.Context) time.Duration
	nodes   []*node
	history *stm.Var[map[raft.Index]string] // what was applied first at each index
}

type node struct {
	cluster *cluster
	at      int
	config  raft.Config
	disk    *simdisk.Disk
	up      *stm.Var[*raft.Replica] // nil: down
}

// newCluster is nodes 0 to n-1, of which the first members are the cluster's.
func newCluster(n, members int, delay func(context.Context) time.Duration) *cluster {
	c := &cluster{delay: delay, history: stm.NewVar(map[raft.Index]string{})}
	for i := range n {
		d := &node{cluster: c, at: i, up: stm.NewVar[*raft.Replica](nil), disk: simdisk.New(simdisk.Config{})}
		d.config = raft.Config{Self: rule.Peer(i), SnapshotEvery: 20, Options: raft.Options{Election: 20 * unit, Heartbeat: 2 * unit, Trailing: 5}}
		if i < members {
			d.config.Servers = 1<<members - 1
		}
		c.nodes = append(c.nodes, d)
	}
	return c
}

// applied finds out whether two servers apply different commands at one index.
func (c *cluster) applied(ctx context.Context, at raft.Index, command string) error {
	return stm.Do(ctx, func(tx *stm.Tx) error {
		past := c.history.Get(tx)
		if was, ok := past[at]; ok && was != command {
			return fmt.Errorf("%w: %q and %q at %d", errDisagree, was, command, at)
		} else if !ok {
			now := map[raft.Index]string{at: command}
			for i, x := range past {
				if i+200 > at { // enough for servers that are behind
					now[i] = x
				}
			}
			c.history.Set(tx, now)
		}
		return nil
	})
}

func (n *node) run(ctx context.Context) error {
	s, err := n.disk.Open(ctx)
	if err != nil {
		return err
	}
	c := n.config
	c.Store, c.Machine = s, &register{node: n}
	r, err := raft.New(c)
	if err != nil {
		return err
	}
	if err := stm.Do(ctx, func(tx *stm.Tx) error { n.up.Set(tx, r); return nil }); err != nil {
		return err
	}
	return r.Run(ctx)
}

// scenario is the cluster with its links, for tests to go on with.
func (c *cluster) scenario() scenario.Scenario {
	s := scenario.Scenario{Limit: 10 * time.Minute}
	for _, n := range c.nodes {
		s.Nodes = append(s.Nodes, scenario.Node{Name: fmt.Sprint(n.at), Run: n.run})
		for _, to := range c.nodes {
			if to != n {
				l := &link{n, to, stm.NewVar[[]parcel](nil)}
				s.Clients = append(s.Clients,
					scenario.Client{Name: fmt.Sprintf("send %d %d", n.at, to.at), Run: l.send, Stays: true},
					scenario.Client{Name: fmt.Sprintf("hear %d %d", n.at, to.at), Run: l.hear, Stays: true})
			}
		}
	}
	return s
}

// leader waits for a leader that somebody follows, and has applied something.
func (c *cluster) leader(ctx context.Context) (*raft.Replica, int, error) {
	return c.leaderAmong(ctx, 1<<len(c.nodes)-1)
}

func (c *cluster) leaderAmong(ctx context.Context, who raft.Servers) (*raft.Replica, int, error) {
	type found struct {
		r  *raft.Replica
		at int
	}
	f, err := stm.Query(ctx, func(tx *stm.Tx) found {
		for _, n := range c.nodes {
			r, known := n.up.Get(tx), 0
			if r == nil || !who.Has(rule.Peer(n.at)) {
				continue
			}
			for _, m := range c.nodes {
				if o := m.up.Get(tx); o != nil {
					if p, ok := o.Leader(tx); ok && int(p) == n.at {
						known++
					}
				}
			}
			if p, ok := r.Leader(tx); ok && int(p) == n.at && known > 1 && r.Applied(tx) > 0 {
				return found{r, n.at}
			}
		}
		return stm.Retry[found](tx)
	})
	return f.r, f.at, err
}
