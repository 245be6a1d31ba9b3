package raft

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/internal/logcore"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/trace"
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

// testConfig is what a test may set of a replica.
type testConfig struct {
	Options
	Self          rule.Peer
	Cluster       []byte
	SnapshotEvery int
	Trace         trace.Tracer[rule.Fired]
}

// testServer is one machine. It runs a replica on a bare core, so that tests can also change the members
// and pick messages. Its state machine is a checksum of the commands, and overwrites every
// buffer that it is allowed to.
type testServer struct {
	core     *logcore.Core
	cluster  *testCluster
	config   testConfig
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

func script(t *testing.T, servers int, config testConfig, body func(c *testCluster, s []*testServer)) {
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

func members(n int) testConfig {
	return testConfig{SnapshotEvery: 20, Options: Options{Servers: 1<<n - 1, Trailing: 2}}
}

func (c *testCluster) wait(d time.Duration) { c.NoError(env.Sleep(c.ctx, d)) }

func (c *testCluster) spawn(f func()) {
	c.scope.Go("client", func(context.Context) error { f(); return nil })
}

func (s *testServer) Apply(ctx context.Context, _ Index, command []byte) ([]byte, error) {
	if s.applying != nil {
		s.applying(ctx)
	}
	s.sum = crc32.Update(s.sum, crc32.IEEETable, command)
	clear(command)
	return nil, s.fail
}

func (s *testServer) OpenSnapshot(context.Context) (host.SnapshotView, error) {
	b := fmt.Appendf(make([]byte, s.cluster.padding), "%08x", s.sum)
	s.cluster.spawn(func() { _ = env.Sleep(s.cluster.ctx, time.Millisecond); clear(b) })
	return host.SnapshotBytes(b), nil
}

func (s *testServer) RestoreSnapshot(_ context.Context, _ Index, r io.Reader) error {
	b, err := io.ReadAll(r)
	if err == nil {
		_, err = fmt.Sscanf(string(b[len(b)-8:]), "%x", &s.sum)
	}
	return err
}

func (s *testServer) start() {
	c, config := s.cluster, s.config
	st, err := s.disk.Open(c.ctx)
	c.NoError(err)
	r := &replica{
		StateMachine: s, options: config.Options, snapshotEvery: cmp.Or(config.SnapshotEvery, math.MaxInt32),
		wiring: rule.Wiring{Self: config.Self, Cluster: config.Cluster, Store: st, Trace: config.Trace},
	}
	core := logcore.New(logcore.Config{
		Election: config.orDefault().Election, FlightBytes: config.FlightBytes, ErrStopped: host.ErrStopped,
		Name: func(_ *stm.Tx, p rule.Peer) string { return p.String() },
	})
	s.core, s.sum, s.exit = core, 0, nil
	c.scope.Go("server", func(ctx context.Context) error {
		ctx, s.cancel = env.WithCancel(ctx)
		defer s.cancel()
		s.exit = registry.Run(ctx, func(ctx context.Context, scope *registry.Scope) error {
			for _, to := range c.servers {
				scope.Go("link", func(ctx context.Context) error { return s.send(ctx, to) })
			}
			err := r.RunFixed(ctx, core)
			core.Stop(ctx, err)
			return err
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
			ms := s.core.Take(tx, to.config.Self)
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
			if err := stm.Do(ctx, func(tx *stm.Tx) error { return to.core.Offer(tx, s.config.Self, m) }); err != nil {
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

// asReleased deletes the records that v0.1.0 did not write.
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
	return s.Propose(s.cluster.ctx, command)
}

func (s *testServer) Propose(ctx context.Context, command []byte) error {
	_, err := s.core.Ask(ctx, len(command), func(id uint64) any { return replog.Propose{ID: id, Data: command} })
	return err
}

func (s *testServer) Read(ctx context.Context) error {
	_, err := s.core.Read(ctx)
	return err
}

func (s *testServer) Change(ctx context.Context, to Servers) error {
	_, err := s.core.Ask(ctx, 0, func(id uint64) any { return replog.Reconfigure{ID: id, Voters: to.List()} })
	return err
}

func (s *testServer) Transfer(ctx context.Context, to rule.Peer) error {
	return s.core.Transfer(ctx, to)
}

func (s *testServer) Applied(tx *stm.Tx) Index { return s.core.Applied.Get(tx) }

func (s *testServer) write(count, bytes int) {
	for range count {
		s.cluster.NoError(s.propose(bytes))
	}
}

// leader returns the leader that s names, or -1.
func (s *testServer) leader() int {
	return query(s.cluster, func(tx *stm.Tx) int {
		if p, ok := s.core.Leader(tx); ok {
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
