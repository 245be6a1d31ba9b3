package raft

import (
	"context"
	"fmt"
	"hash/crc32"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// testCluster is simulated replicas that a test scripts. Server 0 wins the first election.
type testCluster struct {
	*require.Assertions
	ctx     context.Context
	scope   *registry.Scope
	servers []*testServer
	drop    func(from, to rule.Peer, m any) bool
	padding int // of snapshots
}

// testServer is one machine. Its state machine is a checksum of the commands, and overwrites every
// buffer that it is allowed to.
type testServer struct {
	*Replica
	cluster  *testCluster
	config   Config
	disk     *simdisk.Disk
	cancel   func()
	exit     error // of Run; nil while it runs
	sum      uint32
	fail     error                 // for Apply to return
	applying func(context.Context) // if set, Apply calls it

	perByte         time.Duration // that its incoming links take
	bytes, messages int           // sent to it
}

// inSimulation fails a test from a task of a simulation.
type inSimulation struct{ *testing.T }

func (inSimulation) FailNow() { panic("assertion failed") }

func script(t *testing.T, servers int, config Config, body func(c *testCluster, s []*testServer)) {
	t.Helper()
	report := sim.Run(1, func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, scope *registry.Scope) error {
			c := &testCluster{Assertions: require.New(inSimulation{t}), ctx: ctx, scope: scope}
			for i := range servers {
				s := &testServer{cluster: c, config: config}
				s.config.Self, s.config.Random = rule.Peer(i), func() float64 { return float64(i+1) / 8 }
				if !config.Servers.Has(s.config.Self) {
					s.config.Servers = 0
				}
				c.servers = append(c.servers, s.wipe())
			}
			for _, s := range c.servers {
				s.start()
			}
			c.wait(1500 * time.Millisecond)
			body(c, c.servers)
			return errTold
		})
	})
	require.ErrorIs(t, report.Err, errTold)
}

func members(n int) Config {
	return Config{SnapshotEvery: 20, Options: Options{Servers: 1<<n - 1, Trailing: 2}}
}

func (c *testCluster) wait(d time.Duration) { c.NoError(env.Sleep(c.ctx, d)) }

func (c *testCluster) spawn(f func()) {
	c.scope.Go("client", func(context.Context) error { f(); return nil })
}

func (s *testServer) Apply(ctx context.Context, _ Index, command []byte) (any, error) {
	if s.applying != nil {
		s.applying(ctx)
	}
	s.sum = crc32.Update(s.sum, crc32.IEEETable, command)
	clear(command)
	return nil, s.fail
}

func (s *testServer) Snapshot(context.Context) ([]byte, error) {
	b := fmt.Appendf(make([]byte, s.cluster.padding), "%08x", s.sum)
	s.cluster.spawn(func() { _ = env.Sleep(s.cluster.ctx, time.Millisecond); clear(b) })
	return b, nil
}

func (s *testServer) Restore(_ context.Context, b []byte) error {
	defer clear(b)
	_, err := fmt.Sscanf(string(b[len(b)-8:]), "%x", &s.sum)
	return err
}

func (s *testServer) start() {
	c, config := s.cluster, s.config
	var err error
	config.Store, err = s.disk.Open(c.ctx)
	c.NoError(err)
	config.Machine, s.sum, s.exit = s, 0, nil
	s.Replica, err = New(config)
	c.NoError(err)
	c.scope.Go("server", func(ctx context.Context) error {
		ctx, s.cancel = env.WithCancel(ctx)
		defer s.cancel()
		s.exit = registry.Run(ctx, func(ctx context.Context, scope *registry.Scope) error {
			for _, to := range c.servers {
				scope.Go("link", func(ctx context.Context) error { return s.send(ctx, to) })
			}
			return s.Run(ctx)
		})
		return nil
	})
	c.wait(10 * time.Millisecond)
}

func (s *testServer) send(ctx context.Context, to *testServer) error {
	wire, c := Wire(), s.cluster
	var raw []byte
	for {
		ms, err := stm.Query(ctx, func(tx *stm.Tx) []any {
			ms := s.Owed(tx, to.config.Self)
			tx.Check(len(ms) > 0)
			return ms
		})
		if err != nil {
			return err
		}
		_ = env.Sleep(ctx, time.Millisecond)
		for _, m := range ms {
			raw = wire.Append(raw[:0], m)
			to.bytes, to.messages = to.bytes+len(raw), to.messages+1
			if c.drop != nil && c.drop(s.config.Self, to.config.Self, m) {
				continue
			}
			_ = env.Sleep(ctx, time.Duration(len(raw))*to.perByte)
			if err := stm.Do(ctx, func(tx *stm.Tx) error { return to.Receive(tx, s.config.Self, m) }); err != nil {
				return err
			}
		}
	}
}

func (s *testServer) stop() *testServer {
	s.cancel()
	s.cluster.wait(10 * time.Millisecond)
	s.cluster.NoError(s.disk.PowerLoss(s.cluster.ctx))
	return s
}

func (s *testServer) wipe() *testServer {
	s.disk = simdisk.New(simdisk.Config{SyncTime: time.Millisecond})
	return s
}

func (s *testServer) with(first Servers) *testServer {
	s.config.Servers = first
	return s
}

// asReleased deletes the records that the first release did not write.
func (s *testServer) asReleased() *testServer {
	c, b := s.cluster, new(store.Batch)
	for _, name := range []string{"configs", "status", "seen"} {
		b.Delete([]byte("rule/raft\x00" + name + "\x00"))
	}
	st, err := s.disk.Open(c.ctx)
	c.NoError(err)
	ticket, err := st.Apply(c.ctx, b, store.Durable)
	c.NoError(err)
	c.NoError(ticket.Wait(c.ctx))
	c.NoError(s.disk.PowerLoss(c.ctx))
	return s
}

func (s *testServer) propose(bytes int) error {
	command := make([]byte, bytes)
	command[0] = 1
	defer clear(command)
	_, err := s.Propose(s.cluster.ctx, command)
	return err
}

func (s *testServer) write(count, bytes int) {
	for range count {
		s.cluster.NoError(s.propose(bytes))
	}
}

// leader returns the leader that s names, or -1.
func (s *testServer) leader() int {
	return query(s.cluster, func(tx *stm.Tx) int {
		if p, ok := s.Leader(tx); ok {
			return int(p)
		}
		return -1
	})
}

func query[T any](c *testCluster, f func(*stm.Tx) T) T {
	v, err := stm.Query(c.ctx, f)
	c.NoError(err)
	return v
}

func (c *testCluster) fails(err, outcome, cause error) {
	c.ErrorIs(err, outcome)
	c.ErrorIs(err, cause)
}
