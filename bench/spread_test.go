package bench

import (
	"context"
	"crypto/ed25519"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	pubsub "github.com/libp2p/go-libp2p-pubsub"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/advertise"
	"github.com/synodkit/synod/p2p/facts"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/stm/persist"
)

// How a block reaches all of eight nodes, each connected to each over TCP, TLS and yamux on loopback: by our protocols, and by gossipsub with its
// strict signing. In both every node checks the header's signature, by the same function, before it relays anything.

const (
	nodes    = 8
	eagerMax = 4 << 10               // a larger block's header goes around alone, and its body on request
	pause    = 25 * time.Millisecond // between two blocks
	patience = 5 * time.Millisecond  // with copies, which come from nodes that are not the first
)

var (
	leader = sign.KeyFromSeed([32]byte{1})
	domain = sign.Domain{Kind: "header", Version: 1, Genesis: chain.HashOf([]byte("bench"))}
)

// forge is the next block, of so many bytes.
func forge(no uint64, bytes int) chain.Block {
	body := binary.BigEndian.AppendUint64(make([]byte, bytes), no)
	f := chain.Fields{Slot: chain.Slot(no), BlockNo: chain.BlockNo(no), BodyHash: chain.HashOf(body), BodySize: uint32(len(body))}
	b, err := chain.NewBlock(chain.NewHeader(f, domain.Sign(leader, f.Content())), body)
	if err != nil {
		panic(err)
	}
	return b
}

// check is what every node does before it relays.
func check(h *chain.Header) error {
	return domain.Verify(leader.Public(), h.Fields().Content(), h.Proof())
}

// cluster is some hosts.
type cluster struct {
	hosts []host.Host
	nets  []*libp2p.Network
	addrs []string
}

// start makes so many hosts.
func start(s *registry.Scope, count int, protocols ...string) (c cluster, err error) {
	for i := range count {
		var h host.Host
		_, err := registry.Acquire(s, "host", func(context.Context) (host.Host, error) {
			var err error
			h, err = libp2p.NewHost(libp2p.HostConfig{Key: ed25519.NewKeyFromSeed(append(make([]byte, 31), byte(i+1)))})
			return h, err
		}, func(_ context.Context, h host.Host) error { return h.Close() })
		if err != nil {
			return c, err
		}
		n, err := libp2p.Bind(s, h, libp2p.Config{Protocols: protocols})
		if err != nil {
			return c, err
		}
		c.hosts, c.nets, c.addrs = append(c.hosts, h), append(c.nets, n), append(c.addrs, n.Addrs()[0])
	}
	return c, nil
}

// connect makes the eight and connects each to each.
func connect(ctx context.Context, s *registry.Scope, protocols ...string) (c cluster, err error) {
	if c, err = start(s, nodes, protocols...); err != nil {
		return c, err
	}
	for i, n := range c.nets {
		for _, addr := range c.addrs[:i] {
			if _, err := n.Connect(ctx, addr); err != nil {
				return c, err
			}
		}
	}
	for _, n := range c.nets {
		err = errors.Join(err, stm.Do(ctx, func(tx *stm.Tx) error { tx.Check(len(n.Connected(tx)) == nodes-1); return nil }))
	}
	return c, err
}

// replica is one of our nodes.
type replica struct {
	*libp2p.Network
	pool   *facts.Pool                                    // of what is said to others
	bodies *stm.Var[persist.Trie[chain.Hash, []byte]]     // by their hashes
	fact   *stm.Var[persist.Trie[chain.Hash, facts.Fact]] // of headers whose bodies are awaited, by those
	peers  map[p2p.PeerID]*advertise.Peer
}

func newReplica(ctx context.Context, n *libp2p.Network) (*replica, error) {
	p, err := facts.NewPool(ctx, facts.Limits{})
	return &replica{n, p, stm.NewVar(persist.Trie[chain.Hash, []byte]{}), stm.NewVar(persist.Trie[chain.Hash, facts.Fact]{}), map[p2p.PeerID]*advertise.Peer{}}, err
}

// publish says a block of this node's own.
func (r *replica) publish(ctx context.Context, b chain.Block) error {
	f := facts.Of(b.Bytes())
	return stm.Do(ctx, func(tx *stm.Tx) error {
		r.pool.Add(tx, facts.Urgent, f)
		r.bodies.Set(tx, r.bodies.Get(tx).Set(b.Header.Fields().BodyHash, b.Body))
		return nil
	})
}

// relay says a block that came from another: whole if it is small, else its header.
func (r *replica) relay(tx *stm.Tx, f facts.Read[chain.Block]) {
	if len(f.Raw) > eagerMax {
		f.Fact = facts.Of(f.Value.Header.Bytes())
	}
	r.pool.Add(tx, facts.Normal, f.Fact)
}

func (r *replica) Body(tx *stm.Tx, id chain.Hash) ([]byte, bool) { return r.bodies.Get(tx).Get(id) }

func (r *replica) has(tx *stm.Tx, id chain.Hash) bool { _, ok := r.Body(tx, id); return ok }

// parse reads a block, or a header alone.
func parse(raw []byte) (chain.Block, error) {
	if b, err := chain.DecodeBlock(raw); err == nil {
		return b, nil
	}
	h, err := chain.DecodeHeader(raw)
	return chain.Block{Header: h}, err
}

func (r *replica) facts() facts.Config[chain.Block] {
	return facts.Config[chain.Block]{
		Patience: func(*stm.Tx) time.Duration { return patience },
		Parse:    parse,
		New: func(tx *stm.Tx, from p2p.PeerID, f facts.Read[chain.Block]) bool {
			id := f.Value.Header.Fields().BodyHash
			if f.Value.Body == nil {
				r.peers[from].Heard(tx, id)
			}
			_, awaited := r.fact.Get(tx).Get(id)
			return !awaited && !r.has(tx, id)
		},
		Verify: func(fs []facts.Read[chain.Block]) error {
			for _, f := range fs {
				if err := check(f.Value.Header); err != nil {
					return err
				}
			}
			return nil
		},
		Take: func(tx *stm.Tx, b facts.Batch[chain.Block]) error {
			for _, f := range b.Facts {
				id := f.Value.Header.Fields().BodyHash
				if f.Value.Body == nil {
					r.fact.Set(tx, r.fact.Get(tx).Set(id, f.Fact))
					continue
				}
				r.bodies.Set(tx, r.bodies.Get(tx).Set(id, f.Value.Body))
				r.relay(tx, f)
			}
			return nil
		},
	}
}

// run keeps the sessions with all others, and serves theirs.
func (r *replica) run(ctx context.Context, s *registry.Scope, others []p2p.PeerID) error {
	wants, err := facts.NewClient(r.facts())
	if err != nil {
		return err
	}
	fetches, err := advertise.NewClient(advertise.Config{
		Has: r.has,
		Take: func(tx *stm.Tx, _ p2p.PeerID, id chain.Hash, body []byte) error {
			r.bodies.Set(tx, r.bodies.Get(tx).Set(id, body))
			if f, ok := r.fact.Get(tx).Get(id); ok { // its header has been checked, and what it speaks of is here
				r.fact.Set(tx, r.fact.Get(tx).Delete(id))
				r.pool.Add(tx, facts.Normal, f)
			}
			return nil
		},
	})
	if err != nil {
		return err
	}
	for _, p := range others {
		r.peers[p] = fetches.Peer()
	}
	says := facts.Hold(r.pool, patience)
	s.Go("relay", func(ctx context.Context) error { _ = says.Run(ctx); return nil })
	s.Go("serve", func(ctx context.Context) error {
		for {
			in, err := r.Accept(ctx)
			if err != nil {
				return nil
			}
			s.Go("session", func(ctx context.Context) error {
				c := p2p.Conn{Peer: in.Peer, Stream: in.Stream}
				if in.Protocol == facts.Protocol().ID() {
					_ = facts.Serve(ctx, c, says)
				} else {
					_ = advertise.Serve(ctx, c, r)
				}
				return nil
			})
		}
	})
	for _, p := range others {
		for id, talk := range map[string]func(context.Context, p2p.Conn) error{facts.Protocol().ID(): wants.Pull, advertise.Protocol().ID(): r.peers[p].Fetch} {
			st, err := r.Open(ctx, p, id)
			if err != nil {
				return err
			}
			s.Go("session", func(ctx context.Context) error { _ = talk(ctx, p2p.Conn{Peer: p, Stream: st}); return nil })
		}
	}
	return nil
}

// ours gives a function that publishes a block at the first node and waits until all have it.
func ours(ctx context.Context, s *registry.Scope) (func(bs ...chain.Block) error, error) {
	c, err := connect(ctx, s, facts.Protocol().ID(), advertise.Protocol().ID())
	if err != nil {
		return nil, err
	}
	var all []*replica
	for i, n := range c.nets {
		r, err := newReplica(ctx, n)
		if err != nil {
			return nil, err
		}
		all = append(all, r)
		var others []p2p.PeerID
		for j, o := range c.nets {
			if i != j {
				others = append(others, o.Self())
			}
		}
		if err := r.run(ctx, s, others); err != nil {
			return nil, err
		}
	}
	return func(bs ...chain.Block) error {
		for _, b := range bs {
			if err := all[0].publish(ctx, b); err != nil {
				return err
			}
		}
		for _, r := range all {
			for _, b := range bs {
				if err := stm.Do(ctx, func(tx *stm.Tx) error { tx.Check(r.has(tx, b.Header.Fields().BodyHash)); return nil }); err != nil {
					return err
				}
			}
		}
		return nil
	}, nil
}

// rumour is gossipsub on such a cluster: the first node publishes, and every arrival is told.
type rumour struct {
	topic    *pubsub.Topic
	arrivals chan int // by node
}

func gossipsub(ctx context.Context, s *registry.Scope, options ...pubsub.Option) (*rumour, error) {
	c, err := connect(ctx, s, facts.Protocol().ID())
	if err != nil {
		return nil, err
	}
	r := &rumour{arrivals: make(chan int, 1<<16)}
	for i, h := range c.hosts {
		ps, err := pubsub.NewGossipSub(ctx, h, options...)
		if err != nil {
			return nil, err
		}
		err = ps.RegisterTopicValidator("blocks", func(_ context.Context, _ peer.ID, m *pubsub.Message) bool {
			b, err := chain.DecodeBlock(m.Data)
			return err == nil && check(b.Header) == nil
		})
		if err != nil {
			return nil, err
		}
		t, err := ps.Join("blocks")
		if err != nil {
			return nil, err
		}
		sub, err := t.Subscribe(pubsub.WithBufferSize(1 << 14))
		if err != nil {
			return nil, err
		}
		if i == 0 {
			r.topic = t
		}
		s.Go("subscriber", func(ctx context.Context) error {
			for {
				if _, err := sub.Next(ctx); err != nil {
					return nil
				}
				r.arrivals <- i
			}
		})
	}
	return r, env.Sleep(ctx, 3*time.Second) // its mesh is built by heartbeats
}

// say publishes blocks and counts arrivals until all have come, or none for two seconds.
func (r *rumour) say(ctx context.Context, bs ...chain.Block) (arrived int, err error) {
	for _, b := range bs {
		if err := r.topic.Publish(ctx, b.Bytes()); err != nil {
			return 0, err
		}
	}
	for ; arrived < nodes*len(bs); arrived++ {
		select {
		case <-r.arrivals:
		case <-time.After(2 * time.Second):
			return arrived, nil
		}
	}
	return arrived, nil
}

// both runs f with the two ways side by side, so that they are measured in turn.
func both(b *testing.B, f func(ctx context.Context, mine func(...chain.Block) error, theirs *rumour) error) {
	b.Helper()
	ctx, cancel := env.WithCancel(context.Background())
	defer cancel()
	err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		theirs, err := gossipsub(ctx, s, pubsub.WithMessageSignaturePolicy(pubsub.StrictSign))
		if err != nil {
			return err
		}
		mine, err := ours(ctx, s)
		if err != nil {
			return err
		}
		err = f(ctx, mine, theirs)
		cancel()
		return err
	})
	if err != nil && !errors.Is(err, context.Canceled) {
		b.Fatal(err)
	}
}

func median(ds []time.Duration) time.Duration {
	slices.Sort(ds)
	return ds[len(ds)/2]
}

// BenchmarkBlockToAll is one block after the other, published at one node and awaited at all. The figures are medians, and their ratio.
func BenchmarkBlockToAll(b *testing.B) {
	for _, bytes := range []int{1 << 10, 64 << 10} {
		b.Run(fmt.Sprintf("bytes=%d", bytes), func(b *testing.B) {
			both(b, func(ctx context.Context, mine func(...chain.Block) error, theirs *rumour) error {
				var us, them []time.Duration
				no := uint64(0)
				for b.Loop() {
					no++
					block := forge(no, bytes)
					start := time.Now()
					if err := mine(block); err != nil {
						return err
					}
					us = append(us, time.Since(start))
					if err := env.Sleep(ctx, pause); err != nil { // what is relayed in vain is part of neither
						return err
					}
					start = time.Now()
					if n, err := theirs.say(ctx, block); err != nil || n < nodes {
						return fmt.Errorf("gossipsub brought a block to %d nodes: %w", n, err)
					}
					them = append(them, time.Since(start))
					if err := env.Sleep(ctx, pause); err != nil {
						return err
					}
				}
				b.ReportMetric(0, "ns/op")
				b.ReportMetric(float64(median(us).Microseconds()), "ours-µs")
				b.ReportMetric(float64(median(them).Microseconds()), "gossipsub-µs")
				b.ReportMetric(float64(median(us))/float64(median(them)), "ratio")
				return nil
			})
		})
	}
}

// BenchmarkBurst publishes 3,000 blocks of 1 KB at once, and counts those that do not reach every node.
func BenchmarkBurst(b *testing.B) {
	both(b, func(ctx context.Context, mine func(...chain.Block) error, theirs *rumour) error {
		const burst = 3000
		no, lost := uint64(0), 0
		var us, them time.Duration
		for b.Loop() {
			var bs []chain.Block
			for range burst {
				no++
				bs = append(bs, forge(no, 1<<10))
			}
			start := time.Now()
			if err := mine(bs...); err != nil {
				return err
			}
			us += time.Since(start)
			start = time.Now()
			n, err := theirs.say(ctx, bs...)
			if err != nil {
				return err
			}
			them += time.Since(start)
			lost += nodes*burst - n
		}
		b.ReportMetric(0, "ns/op")
		b.ReportMetric(us.Seconds()/float64(b.N), "ours-s")
		b.ReportMetric(0, "ours-lost-%") // it would have waited for ever
		b.ReportMetric(them.Seconds()/float64(b.N), "gossipsub-s")
		b.ReportMetric(100*float64(lost)/float64(b.N*nodes*burst), "gossipsub-lost-%")
		return nil
	})
}
