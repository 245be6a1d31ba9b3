package main

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	pubsub "github.com/libp2p/go-libp2p-pubsub"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/registry"
)

// asNode is set for the children of --processes, which are this test binary.
const asNode = "HEARTBEAT_AS_NODE"

func TestMain(m *testing.M) {
	if os.Getenv(asNode) != "" {
		main()
		return
	}
	os.Setenv(asNode, "1")
	m.Run()
}

func play(t *testing.T, program spec.Ledger[kvledger.State, kvledger.Tx], file string, flags ...string) {
	var out, log bytes.Buffer
	err := testnet.Run(t.Context(), program, append([]string{"scenario", file}, flags...), &out, &log)
	require.NoError(t, err, "%s%s", &out, &log)
}

func scenario(t *testing.T, text string) string {
	file := filepath.Join(t.TempDir(), "scenario.yaml")
	require.NoError(t, os.WriteFile(file, []byte("consensus: tendermint\n"+text), 0o600))
	return file
}

func TestBothProtocolsAreCutAndHeal(t *testing.T) {
	pause := scenario(t, `nodes: 1
full-nodes: 1
steps:
  - expect: {query: reports/node0, value: {Gossip: node0 node1, DHT: node0 node1}, within: 2m}
  - pause: node1
  - expect: {query: reports/node0, value: {Gossip: node0, DHT: node0}, nodes: [node0], within: 2m}
  - resume: node1
  - expect: {query: reports/node0, value: {Gossip: node0 node1, DHT: node0 node1}, within: 2m}
`)
	for name, flags := range map[string][]string{"one process": nil, "processes": {"--processes"}} {
		t.Run(name+"/kill and partition", func(t *testing.T) { play(t, program(), "faults.yaml", flags...) })
		t.Run(name+"/pause", func(t *testing.T) { play(t, program(), pause, flags...) })
	}
}

// flood publishes large messages, and opens streams that it never closes, until the host refuses more.
type flood struct{ received, refused atomic.Int64 }

func (f *flood) start(ctx context.Context, s *registry.Scope, on attached) ([]mesh.Session, error) {
	h, err := on.Libp2p(s)
	if err != nil {
		return nil, err
	}
	h.SetStreamHandler("/hoard/1", func(network.Stream) {})
	router, err := pubsub.NewGossipSub(ctx, h)
	if err != nil {
		return nil, err
	}
	topic, err := router.Join("flood")
	if err != nil {
		return nil, err
	}
	subscription, err := topic.Subscribe()
	if err != nil {
		return nil, err
	}
	s.Go("receive", func(ctx context.Context) error {
		for {
			message, err := subscription.Next(ctx)
			if err != nil {
				return err
			}
			if message.ReceivedFrom != h.ID() {
				f.received.Add(1)
			}
		}
	})
	s.Go("publish", func(ctx context.Context) error {
		for env.Sleep(ctx, 20*time.Millisecond) == nil {
			_ = topic.Publish(ctx, make([]byte, 64<<10))
			f.hoard(ctx, h)
		}
		return nil
	})
	return nil, nil
}

func (f *flood) hoard(ctx context.Context, h host.Host) {
	for _, peer := range h.Network().Peers() {
		stream, err := h.NewStream(ctx, peer, "/hoard/1")
		if err != nil {
			f.refused.Add(1)
			continue
		}
		_, _ = stream.Write([]byte{0})
	}
}

// All three validators must vote, also over the new connections after a restart and a partition.
func TestAFloodLeavesConsensusItsStreams(t *testing.T) {
	f := new(flood)
	flooded := kvledger.App[action]{Name: "flood", Rules: 2, Execute: func(*kvledger.Context, action) error { return nil }}.Spec()
	play(t, flooded.Attach("flood", f.start), scenario(t, `nodes: 3
steps:
  - expect: {blocks: 5, within: 2m}
  - restart: node2
  - expect: {blocks: 5, within: 2m}
  - partition: [node1]
  - wait: 1s
  - heal
  - expect: {blocks: 5, within: 2m}
`))
	require.Greater(t, f.received.Load(), int64(100))
	require.Greater(t, f.refused.Load(), int64(100))
}
