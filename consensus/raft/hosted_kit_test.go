package raft

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

// hostedCluster is replicas on the host that run their sessions over a simulated network.
type hostedCluster struct {
	*testCluster
	protocol host.Protocol
	net      *simnet.Net
	nodes    []*hostedNode
	durable  bool
	saveTime time.Duration
}

// tally is a state machine's state.
type tally struct{ Index, Count, Sum uint64 }

type hostedNode struct {
	*host.Log
	c       *hostedCluster
	id      consensus.ID
	config  host.Config
	replica *host.Replica
	disk    *simdisk.Disk
	cancel  func() // nil while it is stopped
	exit    error

	state, synced          tally
	views, saves, restores int
}

// hosted runs a script on three voters, once with each kind of state machine.
func hosted(t *testing.T, body func(c *hostedCluster, leader *hostedNode, others []*hostedNode)) {
	for _, durable := range []bool{false, true} {
		t.Run(fmt.Sprint("durable=", durable), func(t *testing.T) { hostedWith(t, Protocol(), durable, body) })
	}
}

func hostedWith(t *testing.T, p host.Protocol, durable bool, body func(*hostedCluster, *hostedNode, []*hostedNode)) {
	report := sim.Run(1, func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, scope *registry.Scope) error {
			c := &hostedCluster{
				testCluster: &testCluster{Assertions: require.New(inSimulation{t}), ctx: ctx, scope: scope},
				protocol:    p, durable: durable, net: simnet.New(simnet.Config{Latency: time.Millisecond}),
			}
			first := []host.LogMember{member("a"), member("b"), member("c")}
			for _, m := range first {
				c.node(m.ID, first).start()
			}
			leader := c.leader()
			var others []*hostedNode
			for _, n := range c.nodes {
				if n != leader {
					others = append(others, n)
				}
			}
			body(c, leader, others)
			return errTold
		})
	})
	require.ErrorIs(t, report.Err, errTold)
}

func member(id consensus.ID) host.LogMember { return host.LogMember{ID: id, Meta: string(id)} }

func (c *hostedCluster) node(id consensus.ID, members []host.LogMember) *hostedNode {
	n := &hostedNode{c: c, id: id}
	n.config = host.Config{Cluster: chain.Hash{1}, Self: id, Log: host.LogConfig{Members: members, Machine: n, SnapshotEvery: 20, Trailing: 2}}
	if c.durable {
		n.config.Log.Machine = durableNode{n}
	}
	c.nodes = append(c.nodes, n)
	return n.wipe()
}

// joiner starts a replica that knows one member.
func (c *hostedCluster) joiner(id consensus.ID, seed *hostedNode) *hostedNode {
	n := c.node(id, []host.LogMember{member(seed.id)})
	n.config.Log.Join = true
	return n.start()
}

func (c *hostedCluster) until(what string, ok func() bool) {
	for i := 0; !ok(); i++ {
		c.Less(i, 3000, "waiting for "+what)
		c.wait(20 * time.Millisecond)
	}
}

func (c *hostedCluster) leader() (leader *hostedNode) {
	c.until("a leader", func() bool {
		for _, n := range c.nodes {
			if _, err := n.Read(c.ctx); err == nil {
				leader = n
			}
		}
		return leader != nil
	})
	return leader
}

func (n *hostedNode) reaches(other *hostedNode) {
	n.c.until(string(n.id)+" to catch up", func() bool {
		n.c.NoError(n.exit)
		return n.state.Count == other.state.Count
	})
	n.c.Equal(other.state.Sum, n.state.Sum)
}

func (n *hostedNode) open() *hostedNode {
	var err error
	n.config.Store, err = n.disk.Open(n.c.ctx)
	n.c.NoError(err)
	n.replica, err = n.c.protocol.New(n.config)
	n.c.NoError(err)
	n.Log, n.state, n.exit = n.replica.Log(), n.synced, nil
	return n
}

func (n *hostedNode) start() *hostedNode {
	c := n.open().c
	network, err := c.net.Join(c.ctx, p2p.PeerID(n.id), simnet.NodeConfig{})
	c.NoError(err)
	router := host.NewRouter(host.RouterConfig{Network: network, Dial: func(tx *stm.Tx) (addresses []string) {
		for _, m := range n.Peers(tx) {
			addresses = append(addresses, m.Meta)
		}
		return addresses
	}})
	c.scope.Go("node", func(ctx context.Context) error {
		ctx, n.cancel = env.WithCancel(ctx)
		defer n.cancel()
		defer network.Leave()
		n.exit = registry.Run(ctx, func(ctx context.Context, scope *registry.Scope) error {
			scope.Go("router", router.Run)
			scope.Go("sessions", func(ctx context.Context) error { return router.Serve(ctx, n.replica) })
			return n.replica.Run(ctx)
		})
		return nil
	})
	c.wait(10 * time.Millisecond)
	return n
}

func (n *hostedNode) stop() *hostedNode {
	if n.cancel != nil {
		n.cancel()
		n.c.until("the end of Run", func() bool { return n.exit != nil })
	}
	n.cancel = nil
	n.c.Zero(n.views, "open views")
	n.c.NoError(n.disk.PowerLoss(n.c.ctx))
	return n
}

func (n *hostedNode) wipe() *hostedNode {
	n.disk, n.synced = simdisk.New(simdisk.Config{SyncTime: time.Millisecond}), tally{}
	return n
}

func (n *hostedNode) write(count int) {
	for i := range count {
		_, err := n.Propose(n.c.ctx, fmt.Append(nil, i))
		n.c.NoError(err)
	}
}

func (n *hostedNode) status() host.Status { return query(n.c.testCluster, n.replica.Status) }

func (n *hostedNode) change(c host.MemberChange) error { return n.ChangeMembers(n.c.ctx, c) }

func (n *hostedNode) Apply(_ context.Context, index uint64, command []byte) ([]byte, error) {
	n.c.Greater(index, n.state.Index)
	n.state = tally{index, n.state.Count + 1, uint64(crc32.Update(uint32(n.state.Sum), crc32.IEEETable, command))}
	clear(command)
	return fmt.Append(nil, n.state.Count), nil
}

type tallyView struct {
	node  *hostedNode
	state tally
}

func (n *hostedNode) OpenSnapshot(context.Context) (host.SnapshotView, error) {
	n.c.Zero(n.views, "open views")
	n.views++
	return tallyView{n, n.state}, nil
}

func (v tallyView) Release() { v.node.views-- }

func (v tallyView) Save(ctx context.Context, w io.Writer) error {
	v.node.saves++
	_, err := w.Write(bytes.Repeat([]byte{7}, v.node.c.padding))
	return errors.Join(err, env.Sleep(ctx, v.node.c.saveTime), binary.Write(w, binary.BigEndian, v.state))
}

func (n *hostedNode) RestoreSnapshot(_ context.Context, index uint64, r io.Reader) error {
	n.c.Zero(n.views, "open views")
	b, err := io.ReadAll(r)
	if err == nil {
		_, err = binary.Decode(b[len(b)-binary.Size(n.state):], binary.BigEndian, &n.state)
	}
	n.state.Index, n.restores = index, n.restores+1
	return err
}

// durableNode keeps what it has synced across restarts.
type durableNode struct{ *hostedNode }

func (n durableNode) AppliedIndex(context.Context) (uint64, error) { return n.state.Index, nil }

func (n durableNode) Sync(context.Context) error {
	n.synced = n.state
	return nil
}
