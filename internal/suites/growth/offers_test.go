//go:build wide

package growth

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/stm"
)

// Each peer measures another state, and a round of all of them takes longer than an offer stands.
func TestStateSyncAmongManySlowPeers(t *testing.T) {
	const peers = 10
	const seconds = 70
	for _, name := range []string{"join", "configured", "public"} {
		if !long.Runs(name, "join") {
			continue
		}
		t.Run(name, func(t *testing.T) {
			simulateWith(t, "raft", 1, peers, blobsFor(seconds), func(c *cluster) {
				c.Genesis.SlotLength = 10 * time.Second
				slowDown(c, 20)
				c.Topology(func(from, to int) bool {
					if name == "public" {
						return to == peers && from > 0 || to == 0 && from < peers
					}
					return from == peers || to == 0
				})
				c.Start(c.Except(peers)...)
				c.Reach(60, 0)
				began := env.Now(c.Ctx)
				if name == "join" {
					_, err := join(c, peers)
					c.Must(err)
				}
				c.Start(peers)
				c.Reach(c.Height(0), peers)
				took := env.Since(c.Ctx, began)
				require.Less(c, took, 8*seconds*time.Second)
			})
		})
	}
}

func TestJoinTellsThatAPeerMeasures(t *testing.T) {
	simulateSlow(t, "raft", 1, 150, 0, func(c slowCluster) {
		cfg, err := c.Config(c.Ctx, 1)
		c.Must(err)
		ctx, cancel := env.WithTimeout(c.Ctx, 2*time.Minute)
		defer cancel()
		_, err = node.Join(ctx, cfg)
		require.ErrorIs(c, err, node.ErrNotJoined, "so that the caller can replay the chain")
		require.ErrorContains(c, err, "measuring")
	})
	simulateSlow(t, "raft", 1, 150, 20, func(c slowCluster) {
		c.Reach(60, 0)
		c.Start(1)
		c.Sleep(2 * time.Minute)
		cause := nodetest.Query(c, func(tx *stm.Tx) string {
			condition, _ := c.Running(tx, 1).Health().Get(tx, health.Syncing)
			return condition.Cause
		})
		require.Contains(c, cause, "measure its state")
	})
}

func TestEngineThatKeepsOnlyItsRetentionProvesItsOffers(t *testing.T) {
	const retain = 40
	for _, pause := range []time.Duration{time.Second, time.Minute} { // within the rest after a pass, and beyond it
		simulateWith(t, "tendermint", 1, 2, blobsFor(12), func(c *cluster) {
			slowDown(c, retain)
			configure := c.BeforeStart
			c.BeforeStart = func(i int, cfg *config) {
				configure(i, cfg)
				whole := *cfg.Engine.Finality
				proof := func(ctx context.Context, h *chain.Header) ([]byte, error) {
					if newest := stm.Peek(ctx, whole.Height); h.BlockNo()+retain <= newest {
						return nil, light.ErrNotFound
					}
					return whole.Proof(ctx, h)
				}
				cfg.Engine.Finality = &node.Finality{Height: whole.Height, Proof: proof, Verifier: whole.Verifier}
			}
			c.Start(0)
			c.Reach(30, 0)
			for _, i := range c.Except(0) {
				_, err := join(c, i)
				c.Must(err)
				c.Sleep(pause)
			}
		})
	}
}
