package campaign

import (
	"context"
	"slices"
	"sort"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// Network carries messages of type M under the plan's latency, bandwidth, topology and partitions,
// for protocols that are tested without sessions. Each direction of a link keeps its order, has no
// flow control, and loses what is in flight when it is cut or either end goes down.
type Network[M any] struct {
	cluster *Cluster
	lines   [][]line        // by sender and receiver
	inboxes [][]packet[M]   // by receiver, in order of arrival
	wake    []*stm.Var[int] // changes when an inbox gets a new first packet
}

// line is the timing of one connection.
type line struct {
	session    int
	free, last time.Time // when all that was sent will have left, and arrived
}

type packet[M any] struct {
	from, session int
	arrival       time.Time
	message       M
}

// NewNetwork returns a network between the nodes of c.
func NewNetwork[M any](c *Cluster) *Network[M] {
	n := &Network[M]{cluster: c, inboxes: make([][]packet[M], c.Nodes())}
	for range c.Nodes() {
		n.lines = append(n.lines, make([]line, c.Nodes()))
		n.wake = append(n.wake, stm.NewVar(0).Label("campaign inbox"))
	}
	return n
}

// Session returns a number that differs for each connection from one node to another, or 0 while
// there is none.
func (n *Network[M]) Session(tx *stm.Tx, from, to int) int {
	return n.cluster.links[from][to].session.Get(tx)
}

// Send sends a message of size bytes. It never waits. Without a connection the message is lost.
func (n *Network[M]) Send(ctx context.Context, from, to int, message M, size int) error {
	c := n.cluster
	session := c.links[from][to].number
	if session == 0 || c.failure != nil {
		return nil
	}
	c.Sent(size)
	if c.links[from][to].lossy {
		c.links[from][to].lossy = false
		return nil
	}
	l := &n.lines[from][to]
	if l.session != session {
		*l = line{session: session}
	}
	l.free = later(l.free, c.world.Instant())
	if c.BytesPerSecond > 0 {
		l.free = l.free.Add(time.Duration(size) * time.Second / time.Duration(c.BytesPerSecond))
	}
	l.last = later(l.last, l.free.Add(c.Latency+time.Duration(env.Rand(ctx).Int64N(int64(c.Latency)))))
	inbox := n.inboxes[to]
	at := sort.Search(len(inbox), func(i int) bool { return inbox[i].arrival.After(l.last) })
	n.inboxes[to] = slices.Insert(inbox, at, packet[M]{from, session, l.last, message})
	if at > 0 {
		return nil
	}
	return stm.Do(ctx, func(tx *stm.Tx) error { n.wake[to].Set(tx, n.wake[to].Get(tx)+1); return nil })
}

// Receive waits for the next message to a node. Call it from one task of that node.
func (n *Network[M]) Receive(ctx context.Context, node int) (from int, message M, err error) {
	c := n.cluster
	for {
		if inbox := n.inboxes[node]; len(inbox) > 0 && !inbox[0].arrival.After(c.world.Instant()) {
			p := inbox[0]
			n.inboxes[node] = inbox[1:]
			if p.session == c.links[p.from][node].number {
				return p.from, p.message, nil
			}
			continue
		}
		err := stm.Do(ctx, func(tx *stm.Tx) error {
			n.wake[node].Get(tx)
			c.faulted.Get(tx) // a sender may have crashed or paused before it could wake us
			inbox := n.inboxes[node]
			// A slow clock can show the same nanosecond twice, hence the extra one.
			tx.Check(len(inbox) > 0 && env.Reached(tx, c.world.Local(inbox[0].arrival).Add(1)))
			return nil
		})
		if err != nil {
			return 0, message, err
		}
	}
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
