package main

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

// The same nodes in a simulation. A node that is cut off decides nothing, so its claim loses to the rival; once the partition has healed, it agrees.
func TestRivalsAcrossAPartition(t *testing.T) {
	for seed := range uint64(20) {
		r := sim.Run(seed, func(ctx context.Context) error {
			ctx, cancel := env.WithTimeout(ctx, time.Minute)
			defer cancel()
			return registry.Run(ctx, rivals)
		})
		require.NoError(t, r.Err, "seed %d", seed)
	}
}

func rivals(ctx context.Context, s *registry.Scope) error {
	genesis, keys := genesisAt(env.Now(ctx))
	net, replicas := simnet.New(simnet.Config{Latency: 20 * time.Millisecond}), make([]replica, len(keys))
	for i, key := range keys {
		name := fmt.Sprintf("node%d", i)
		cfg, err := configOf(genesis, key)
		if err != nil {
			return err
		}
		network, err := net.Join(ctx, p2p.PeerID(name), simnet.NodeConfig{})
		if err != nil {
			return err
		}
		cfg.Network = network
		for _, older := range replicas[:i] {
			cfg.Dial = append(cfg.Dial, older.address)
		}
		n, err := start(ctx, s, cfg)
		if err != nil {
			return err
		}
		replicas[i] = replica{n, name}
	}
	if err := net.Part(ctx, "node0"); err != nil {
		return err
	}
	if err := submit(ctx, newLedger(genesis), replicas, keys); err != nil {
		return err
	}
	if err := stm.Do(ctx, func(tx *stm.Tx) error {
		here, there := replicas[0].Selection(tx).State, replicas[1].Selection(tx).State
		tx.Check(len(here) == 0 && len(there) == 2 && there["alice"] == keys[1].Public())
		return nil
	}); err != nil {
		return err
	}
	if err := net.Heal(ctx); err != nil {
		return err
	}
	return stm.Do(ctx, func(tx *stm.Tx) error { agreement(tx, replicas); return nil })
}

// start runs a node as a daemon of s, which ends with the body of s.
func start(ctx context.Context, s *registry.Scope, cfg node.Config[names, claim]) (n *node.Node[names, claim], err error) {
	err = s.Daemon(ctx, "node", func(ctx context.Context, ready func()) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) (err error) {
			if n, err = node.Start(ctx, s, cfg); err == nil {
				ready()
			}
			return err
		})
	})
	return n, err
}
