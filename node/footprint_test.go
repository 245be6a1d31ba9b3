package node_test

import (
	"context"
	"crypto/ed25519"
	"fmt"
	"math"
	"os"
	"os/exec"
	"runtime/metrics"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// held is the memory of heap and stacks that is in use, in bytes: the least of many looks, until it has come to rest, since libp2p still has things to do after a
// connection is there.
func held() int {
	least := math.MaxInt
	for since := 0; since < 10; since++ {
		heap := heapBytes() // shrinks stacks, too
		stacks := []metrics.Sample{{Name: "/memory/classes/heap/stacks:bytes"}}
		metrics.Read(stacks)
		if now := heap + int(stacks[0].Value.Uint64()); now < least-least/100 {
			least, since = now, 0
		} else {
			least = min(least, now)
		}
	}
	return least
}

const (
	meshNodes = 9
	meshSides = meshNodes * (meshNodes - 1)
	sessions  = 4 // that a node opens with each peer for as long as it follows it: chainsync, blockfetch, txsubmission, keepalive
)

// mesh makes hosts, has start do something with each, connects them all, and tells by how much that has made memory grow, for each end of a connection.
func mesh(ctx context.Context, s *registry.Scope, start func(host.Host) error, opened func(all []host.Host) error) (int, error) {
	var all []host.Host
	for i := range meshNodes {
		seed := make([]byte, ed25519.SeedSize)
		seed[0] = byte(i)
		h, err := libp2p.NewHost(libp2p.HostConfig{Key: ed25519.NewKeyFromSeed(seed)})
		if err != nil {
			return 0, err
		}
		_, err = registry.Acquire(s, "host", func(context.Context) (host.Host, error) { return h, nil }, func(_ context.Context, h host.Host) error { return h.Close() })
		if err != nil {
			return 0, err
		}
		if err := start(h); err != nil {
			return 0, err
		}
		all = append(all, h)
	}
	before := held()
	for i, h := range all {
		for _, other := range all[:i] {
			if err := h.Connect(ctx, *host.InfoFromHost(other)); err != nil {
				return 0, err
			}
		}
	}
	if err := opened(all); err != nil {
		return 0, err
	}
	return (held() - before) / meshSides, nil
}

// bare is what a connection with as many streams costs libp2p alone.
func bare(ctx context.Context, s *registry.Scope) (int, error) {
	const id protocol.ID = "/bare/1"
	come := make(chan network.Stream, sessions*meshSides)
	return mesh(ctx, s, func(h host.Host) error {
		h.SetStreamHandler(id, func(s network.Stream) { come <- s })
		return nil
	}, func(all []host.Host) error {
		for _, h := range all {
			for _, other := range all {
				for range sessions {
					if h == other {
						continue
					}
					s, err := h.NewStream(ctx, other.ID(), id)
					if err == nil {
						_, err = s.Write([]byte("x")) // else the other side would not learn of it
					}
					if err != nil {
						return err
					}
				}
			}
		}
		for range sessions * meshSides {
			select {
			case <-come:
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		return nil
	})
}

// whole is what a peer costs a node, libp2p included.
func whole(ctx context.Context, s *registry.Scope) (int, error) {
	genesis := nodetest.Genesis(env.Now(ctx), 1)
	var nodes []*replica
	return mesh(ctx, s, func(h host.Host) error {
		engine, err := node.RoundRobin(node.RoundRobinConfig{Genesis: genesis})
		if err != nil {
			return err
		}
		net, err := libp2p.Bind(s, h, libp2p.Config{Protocols: engine.Protocols()})
		if err != nil {
			return err
		}
		n, err := node.Start(ctx, s, config{
			Genesis: genesis, K: 10, Ledger: registers{}, Store: store.NewMemory(), Network: net, Peers: peers.NewLedger(peers.Config{}), Engine: engine,
		})
		nodes = append(nodes, n)
		return err
	}, func([]host.Host) error {
		return stm.Do(ctx, func(tx *stm.Tx) error {
			for _, n := range nodes {
				tx.Check(len(n.Peers(tx)) == meshNodes-1 && len(n.Sessions(tx)) == 2*sessions*(meshNodes-1))
			}
			return nil
		})
	})
}

// TestFootprint: what a peer costs a node that follows it and serves it, over TCP, while nothing happens: heap and stacks, without what the same connection and streams cost
// libp2p alone. The limit leaves room for a stack that has just doubled. Each is measured in a process of its own, since stacks that others have left behind would count for nothing.
func TestFootprint(t *testing.T) {
	long.SkipUnlessWide(t)
	const most, variable = 128 << 10, "SYNOD_FOOTPRINT"
	kinds := map[string]func(context.Context, *registry.Scope) (int, error){"bare": bare, "whole": whole}
	if f := kinds[os.Getenv(variable)]; f != nil {
		ctx, cancel := env.WithTimeout(t.Context(), 2*time.Minute) // against a hang; nothing depends on it
		defer cancel()
		require.NoError(t, scoped(ctx, func(ctx context.Context, s *registry.Scope) error {
			cost, err := f(ctx, s)
			fmt.Println("cost", cost)
			return err
		}))
		return
	}
	measure := func(kind string) (bytes int) {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestFootprint$")
		cmd.Env = append(os.Environ(), variable+"="+kind, "GOMAXPROCS=2") // each processor keeps some for itself
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
		_, err = fmt.Sscanf(string(out), "cost %d", &bytes)
		require.NoError(t, err, "%s", out)
		return bytes
	}
	if raceDetector {
		measure("whole") // for its races: the detector's larger stacks break the bound
		return
	}
	ours := most
	for range 5 { // what else goes on in a process can only add to it
		libp2p := measure("bare")
		ours = measure("whole") - libp2p
		t.Logf("a peer costs %.1f KiB, and %.1f KiB of libp2p", float64(ours)/1024, float64(libp2p)/1024)
		if ours < most {
			break
		}
	}
	require.Less(t, ours, most)
}
