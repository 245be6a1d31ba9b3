package raft

import (
	"context"
	"fmt"
	"hash/crc32"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/loop"
	"github.com/synodkit/synod/consensus/internal/ruletest"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/store"
)

// withRecording runs a script on the stopped servers 0, 2 and 3 of a recording in testdata/stores. Their
// state machines are those of the recording.
func withRecording(t *testing.T, name string, body func(c *hostedCluster, machines []*testServer)) {
	ids := []consensus.ID{"0", "2", "3"}
	recorded := map[consensus.ID]*store.Batch{}
	for _, id := range ids {
		var err error
		recorded[id], err = ruletest.ReadStore(fmt.Sprintf("testdata/stores/%s-%s.json.gz", name, string(id)))
		require.NoError(t, err)
	}
	report := sim.Run(1, func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, scope *registry.Scope) error {
			c := &hostedCluster{
				testCluster: &testCluster{Assertions: require.New(inSimulation{t}), ctx: ctx, scope: scope},
				protocol:    FixedProtocol(), net: simnet.New(simnet.Config{Latency: time.Millisecond}),
			}
			listed := []host.LogMember{member("0"), member("unused"), member("2"), member("3")}
			var machines []*testServer
			for _, id := range ids {
				n, m := c.node(id, listed), &testServer{cluster: c.testCluster}
				n.config.Log.Machine, machines = m, append(machines, m)
				c.NoError(n.offline(func(st store.Store) error { return loop.Commit(ctx, st, recorded[id]) }))
			}
			body(c, machines)
			return errTold
		})
	})
	require.ErrorIs(t, report.Err, errTold)
}

// offline calls f with the store of a stopped node, and then cuts the power.
func (n *hostedNode) offline(f func(store.Store) error) error {
	st, err := n.disk.Open(n.c.ctx)
	n.c.NoError(err)
	defer n.stop()
	return f(st)
}

func (n *hostedNode) adopt(old string, servers Servers) error {
	return n.offline(func(st store.Store) error { return AdoptStore(n.c.ctx, st, []byte(old), n.config.Cluster, servers) })
}

// forget deletes the records of some cells.
func (n *hostedNode) forget(cells ...string) {
	b := new(store.Batch)
	for _, name := range cells {
		b.Delete([]byte(identityKey + name + "\x00"))
	}
	n.c.NoError(n.offline(func(st store.Store) error { return loop.Commit(n.c.ctx, st, b) }))
}

// sumOfCommands is the state of a testServer after the commands "0", "1" and so on.
func sumOfCommands(sum uint32, count int) uint32 {
	for i := range count {
		sum = crc32.Update(sum, crc32.IEEETable, fmt.Append(nil, i))
	}
	return sum
}

func TestAdoptedStoresOpenWholeAndGoOn(t *testing.T) {
	for name, x := range map[string]struct {
		recording, cluster string
		first              Servers
		lacks              []string
	}{
		"plain":           {"plain", "orders", SetOf(0, 2, 3), nil},
		"changed members": {"changed", "", SetOf(0, 1, 2), nil},
		"large snapshot":  {"large", "orders", SetOf(0, 2, 3), nil},
		"as of v0.1.0":    {"plain", "orders", SetOf(0, 2, 3), []string{"configs", "status", "seen"}},
	} {
		t.Run(name, func(t *testing.T) {
			withRecording(t, x.recording, func(c *hostedCluster, machines []*testServer) {
				for _, n := range c.nodes {
					n.forget(x.lacks...)
					c.ErrorIs(n.start().exit, rule.ErrIdentity)
					c.NoError(n.stop().adopt(x.cluster, x.first))
					c.NoError(n.adopt(x.cluster, SetOf(1)), "a second call does nothing")
				}

				// Two servers are a majority only if the placeholder does not count.
				c.nodes[1].start()
				c.nodes[2].start()
				leader := c.leader()
				c.wait(time.Second)
				recorded := sumOfCommands(0, 30)
				c.Equal([]uint32{recorded, recorded}, []uint32{machines[1].sum, machines[2].sum})

				leader.write(25)
				c.nodes[0].stop().start()
				for _, m := range machines {
					c.until("the new commands", func() bool { return m.sum == sumOfCommands(recorded, 25) })
				}
			})
		})
	}
}

// No term has made the first configuration durable yet.
func TestAdoptedStoreWithoutATermKeepsItsServers(t *testing.T) {
	script(t, 1, testConfig{Cluster: []byte("orders"), Options: Options{Servers: SetOf(0, 2, 3)}}, func(c *testCluster, s []*testServer) {
		st, err := s[0].stop().disk.Open(c.ctx)
		c.NoError(err)
		cluster := chain.Hash{1}
		c.NoError(AdoptStore(c.ctx, st, []byte("orders"), cluster, SetOf(0, 2, 3)))
		c.NoError(s[0].disk.PowerLoss(c.ctx))
		s[0].config.Cluster = cluster[:]
		s[0].with(0b1111).start()
		c.Equal([]rule.Peer{0, 2, 3}, s[0].core.Voters.Load(c.ctx).Voters)
	})
}

func TestAdoptStoreRefusesMistakesAndChangesNothing(t *testing.T) {
	withRecording(t, "plain", func(c *hostedCluster, _ []*testServer) {
		n := c.nodes[1]
		n.forget("configs", "status", "seen")
		contents := func() (all []string) {
			c.NoError(n.offline(func(st store.Store) error {
				for e, err := range st.Scan(nil, nil) {
					c.NoError(err)
					all = append(all, string(e.Key), string(e.Value))
				}
				return nil
			}))
			return all
		}
		before := contents()
		for text, err := range map[string]error{
			`cluster is "orders", not "ders"`: n.adopt("ders", SetOf(0, 2, 3)),
			"Servers is {2}":                  n.adopt("orders", SetOf(2)),
			"has no log":                      AdoptStore(c.ctx, store.NewMemory(), nil, chain.Hash{1}, SetOf(0)),
		} {
			c.ErrorIs(err, ErrConfig)
			c.ErrorContains(err, text)
		}
		c.Equal(before, contents())
	})
}
