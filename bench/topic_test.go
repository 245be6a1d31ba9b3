package bench

import (
	"context"
	"fmt"
	"testing"
	"time"

	pubsub "github.com/libp2p/go-libp2p-pubsub"
	pb "github.com/libp2p/go-libp2p-pubsub/pb"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/topic"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// spreader publishes blocks at the first node, and waits until all nodes have them.
type spreader func(blocks []chain.Block) error

func startTopics(ctx context.Context, s *registry.Scope) (spreader, error) {
	var taken [nodes]stm.Var[int]
	var topics [nodes]*topic.Topic[[]byte]
	for i := range topics {
		var err error
		topics[i], err = topic.New(ctx, topic.Config[[]byte]{
			Name: "blocks", Version: 1, MessageBytes: 16 << 10,
			Verify: func(raw []byte) error {
				b, err := chain.DecodeBlock(raw)
				if err != nil {
					return err
				}
				return check(b.Header)
			},
			Take: func(tx *stm.Tx, _ []byte) { taken[i].Set(tx, taken[i].Get(tx)+1) },
		})
		if err != nil {
			return nil, err
		}
	}
	c, err := start(s, nodes, topics[0].Session().Protocol.ID())
	if err != nil {
		return nil, err
	}
	for i, network := range c.nets {
		config := mesh.Config{Network: network, Dial: c.addrs[:i], Sessions: []mesh.Session{topics[i].Session()}}
		s.Go("mesh", func(ctx context.Context) error { return mesh.Run(ctx, config) })
	}
	published := 0
	return func(blocks []chain.Block) error {
		for _, b := range blocks {
			if err := topics[0].Publish(ctx, b.Bytes()); err != nil {
				return err
			}
		}
		published += len(blocks)
		for i := range taken {
			if err := stm.Await(ctx, func(tx *stm.Tx) bool { return taken[i].Get(tx) == published }); err != nil {
				return err
			}
		}
		return nil
	}, nil
}

// startUnsignedGossipsub gives the guarantees of a topic: a message is known by its hash, and has only its own signature.
func startUnsignedGossipsub(ctx context.Context, s *registry.Scope) (spreader, error) {
	const queue = 1 << 14 // with the default of 32, gossipsub drops most of a burst
	r, err := gossipsub(ctx, s,
		pubsub.WithMessageSignaturePolicy(pubsub.StrictNoSign), pubsub.WithNoAuthor(),
		pubsub.WithMessageIdFn(func(m *pb.Message) string {
			id := chain.HashOf(m.Data)
			return string(id[:])
		}),
		pubsub.WithPeerOutboundQueueSize(queue), pubsub.WithValidateQueueSize(queue))
	if err != nil {
		return nil, err
	}
	return func(blocks []chain.Block) error {
		arrived, err := r.say(ctx, blocks...)
		if err == nil && arrived < nodes*len(blocks) {
			return fmt.Errorf("gossipsub has delivered %d of %d messages", arrived, nodes*len(blocks))
		}
		return err
	}, nil
}

// BenchmarkTopic reports the median time until all nodes have a burst of messages, and its ratio to gossipsub's.
func BenchmarkTopic(b *testing.B) {
	err := registry.Run(b.Context(), func(ctx context.Context, s *registry.Scope) error {
		defer s.Stop()
		mine, err := startTopics(ctx, s)
		if err != nil {
			return err
		}
		theirs, err := startUnsignedGossipsub(ctx, s) // the topics connect while it builds its mesh
		if err != nil {
			return err
		}
		number := uint64(0)
		turn := func(b *testing.B, spread spreader, messages, bytes int) time.Duration {
			var blocks []chain.Block
			for range messages {
				number++
				blocks = append(blocks, forge(number, bytes))
			}
			began := time.Now()
			if err := spread(blocks); err != nil {
				b.Fatal(err)
			}
			elapsed := time.Since(began)
			if err := env.Sleep(ctx, max(pause, elapsed/2)); err != nil { // late copies must not slow the other side
				b.Fatal(err)
			}
			return elapsed
		}
		for _, load := range []struct{ messages, bytes int }{{1, 1 << 10}, {1, 10 << 10}, {100, 1 << 10}, {1000, 1 << 10}} {
			b.Run(fmt.Sprintf("messages=%d/bytes=%d", load.messages, load.bytes), func(b *testing.B) {
				var us, them []time.Duration
				for b.Loop() {
					us = append(us, turn(b, mine, load.messages, load.bytes))
					them = append(them, turn(b, theirs, load.messages, load.bytes))
				}
				b.ReportMetric(0, "ns/op")
				b.ReportMetric(float64(median(us).Microseconds()), "ours-µs")
				b.ReportMetric(float64(median(them).Microseconds()), "gossipsub-µs")
				b.ReportMetric(float64(median(us))/float64(median(them)), "ratio")
			})
		}
		return nil
	})
	if err != nil {
		b.Fatal(err)
	}
}
