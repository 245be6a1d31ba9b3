package transfer

import (
	"context"
	"crypto/ed25519"
	"errors"
	"flag"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"runtime/metrics"
	"sync/atomic"
	"testing"
	"time"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store/pebble"
)

var (
	stateBytes = flag.Int64("state", 1e9, "bytes of state")
	clients    = flag.Int("clients", 16, "clients that write 128 bytes in a closed loop")
)

// file is a state machine whose state is one file, which commands leave as it is.
type file struct {
	path string
	sum  atomic.Uint32
}

func (f *file) Apply(context.Context, uint64, []byte) ([]byte, error)   { return nil, nil }
func (f *file) AppliedIndex(context.Context) (uint64, error)            { return 0, nil }
func (f *file) Sync(context.Context) error                              { return nil }
func (f *file) OpenSnapshot(context.Context) (host.SnapshotView, error) { return f, nil }
func (f *file) Release()                                                {}

func (f *file) Save(_ context.Context, w io.Writer) error {
	in, err := os.Open(f.path)
	if err != nil {
		return err
	}
	_, err = io.Copy(w, in)
	return errors.Join(err, in.Close())
}

func (f *file) RestoreSnapshot(_ context.Context, _ uint64, r io.Reader) error {
	out, err := os.Create(f.path)
	if err != nil {
		return err
	}
	sum := crc32.NewIEEE()
	_, err = io.Copy(io.MultiWriter(out, sum), r)
	f.sum.Store(sum.Sum32())
	return errors.Join(err, out.Sync(), out.Close())
}

// node is a member and its network, which counts the bytes that it receives.
type node struct {
	*libp2p.Network
	received atomic.Int64
	log      *host.Log
}

type countedStream struct {
	p2p.Stream
	node *node
}

func (s countedStream) Read(b []byte) (int, error) {
	n, err := s.Stream.Read(b)
	s.node.received.Add(int64(n))
	return n, err
}

func (n *node) Open(ctx context.Context, peer p2p.PeerID, protocol string) (p2p.Stream, error) {
	s, err := n.Network.Open(ctx, peer, protocol)
	return countedStream{s, n}, err
}

func (n *node) Accept(ctx context.Context) (p2p.Incoming, error) {
	in, err := n.Network.Accept(ctx)
	in.Stream = countedStream{in.Stream, n}
	return in, err
}

func (n *node) member() host.LogMember { return host.LogMember{ID: consensus.ID(n.Self())} }

func listen(b *testing.B, s *registry.Scope) (*node, error) {
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		return nil, err
	}
	h, err := libp2p.NewHost(libp2p.HostConfig{Key: key})
	if err != nil {
		return nil, err
	}
	b.Cleanup(func() { _ = h.Close() })
	network, err := libp2p.Bind(s, h, libp2p.Config{Protocols: host.ProtocolIDs()})
	return &node{Network: network}, err
}

func startCluster(b *testing.B, s *registry.Scope, state, copied *file) (nodes [4]*node, err error) {
	for i := range nodes {
		if nodes[i], err = listen(b, s); err != nil {
			return nodes, err
		}
	}
	var earlier []string
	for i, n := range nodes {
		c := host.Config{Self: n.member().ID, Pace: consensus.Pacemaker{First: 3 * time.Second}}
		c.Log = host.LogConfig{Machine: state, Members: []host.LogMember{nodes[0].member(), nodes[1].member(), nodes[2].member()}}
		if i == 3 {
			c.Log.Machine, c.Log.Join = copied, true
		}
		if c.Store, err = pebble.Open(s, b.TempDir(), pebble.Config{}); err != nil {
			return nodes, err
		}
		r, err := raft.Protocol().New(c)
		if err != nil {
			return nodes, err
		}
		dial := earlier
		s.Go("replica", r.Run)
		s.Go("sessions", func(ctx context.Context) error { return host.Serve(ctx, n, dial, r) })
		n.log, earlier = r.Log(), append(earlier, n.Addrs()[0])
	}
	return nodes, nil
}

// heap returns the bytes in objects, garbage included, and those that the last collection found live.
func heap() (objects, live int64) {
	s := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/gc/heap/live:bytes"}}
	metrics.Read(s)
	return int64(s[0].Value.Uint64()), int64(s[1].Value.Uint64())
}

func BenchmarkNewMember(b *testing.B) {
	done := errors.New("done")
	for range b.N {
		state, copied := &file{path: filepath.Join(b.TempDir(), "state")}, &file{path: filepath.Join(b.TempDir(), "state")}
		err := registry.Run(b.Context(), func(ctx context.Context, s *registry.Scope) error {
			if err := state.RestoreSnapshot(ctx, 0, io.LimitReader(rand.NewChaCha8([32]byte{}), *stateBytes)); err != nil {
				return err
			}
			nodes, err := startCluster(b, s, state, copied)
			if err != nil {
				return err
			}
			leader, err := load(ctx, s, nodes[:3])
			if err != nil {
				return err
			}
			if err := measure(ctx, b, s, leader, nodes[3]); err != nil {
				return err
			}
			if copied.sum.Load() != state.sum.Load() {
				return fmt.Errorf("the copy has checksum %x instead of %x", copied.sum.Load(), state.sum.Load())
			}
			return done
		})
		if !errors.Is(err, done) {
			b.Fatal(err)
		}
	}
}

// load starts the clients, and returns the leader once it has compacted its log. No write may fail.
func load(ctx context.Context, s *registry.Scope, voters []*node) (*host.Log, error) {
	leader, err := stm.Query(ctx, func(tx *stm.Tx) *host.Log {
		for _, n := range voters {
			if id, _ := n.log.Leader(tx); id == n.member().ID {
				return n.log
			}
		}
		return stm.Retry[*host.Log](tx)
	})
	if err != nil {
		return nil, err
	}
	for range *clients {
		s.Go("client", func(ctx context.Context) (err error) {
			for command := make([]byte, 128); err == nil; {
				_, err = leader.Propose(ctx, command)
			}
			return err
		})
	}
	return leader, stm.Await(ctx, func(tx *stm.Tx) bool { return leader.Applied(tx) > 12_000 })
}

func measure(ctx context.Context, b *testing.B, s *registry.Scope, leader *host.Log, joiner *node) error {
	runtime.GC()
	var peakObjects, peakLive atomic.Int64
	_, base := heap()
	s.Go("sample", func(ctx context.Context) error {
		for env.Sleep(ctx, 10*time.Millisecond) == nil {
			objects, live := heap()
			peakObjects.Store(max(peakObjects.Load(), objects-base))
			peakLive.Store(max(peakLive.Load(), live-base))
		}
		return nil
	})
	begin := time.Now()
	first, err1 := leader.Read(ctx)
	err2 := leader.ChangeMembers(ctx, host.MemberChange{Add: []host.LogMember{joiner.member()}})
	last, err3 := leader.Read(ctx)
	writing := time.Since(begin)
	if err := errors.Join(err1, err2, err3); err != nil {
		return err
	}
	err := stm.Await(ctx, func(tx *stm.Tx) bool { return joiner.log.Applied(tx) >= last })
	b.ReportMetric(float64(time.Since(begin)), "ns/op")
	b.ReportMetric(float64(joiner.received.Load())/float64(*stateBytes), "sent/state")
	b.ReportMetric(float64(peakObjects.Load())/1e6, "extra-heap-MB")
	b.ReportMetric(float64(peakLive.Load())/1e6, "extra-live-MB")
	b.ReportMetric(float64(last-first)/writing.Seconds(), "writes/s")
	return err
}
