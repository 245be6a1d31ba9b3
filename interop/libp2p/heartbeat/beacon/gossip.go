package beacon

import (
	"context"

	pubsub "github.com/libp2p/go-libp2p-pubsub"
	"github.com/libp2p/go-libp2p/core/host"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
)

// startGossip publishes the node's name on a topic, and notes the names that arrive. Gossipsub ends with ctx.
func (b *Beacon) startGossip(ctx context.Context, s *registry.Scope, h host.Host) error {
	router, err := pubsub.NewGossipSub(ctx, h)
	if err != nil {
		return err
	}
	topic, err := router.Join("heartbeats")
	if err != nil {
		return err
	}
	subscription, err := topic.Subscribe()
	if err != nil {
		return err
	}
	s.Go("publish", repeat(func(ctx context.Context) {
		_ = topic.Publish(ctx, []byte(b.name)) // the next heartbeat makes up for it
	}))
	s.Go("receive", func(ctx context.Context) error {
		for {
			message, err := subscription.Next(ctx)
			if err != nil {
				return err
			}
			b.gossip.note(ctx, string(message.Data), env.Now(ctx))
		}
	})
	return nil
}
