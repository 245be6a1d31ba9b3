package node

import (
	"testing"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/store"
)

func TestInvalidConfigIsNamedAndWritesNothing(t *testing.T) {
	runRig(t, func(r *rig) {
		for _, c := range []struct {
			want  string
			spoil option
		}{
			{"Config.Genesis", func(c *settings) { c.Genesis.Network = "" }},
			{"the same key twice", func(c *settings) { c.Genesis.Keys = [][]byte{c.Genesis.Keys[0], c.Genesis.Keys[0]} }},
			{"Config.Initial", withStake(func(any, chain.Slot) (ledger.Epoch, bool) { return epochOf(0, 1, 2), true })},
			{"Config.Network is missing", func(c *settings) { c.Network = nil }},
			{"Config.Store is missing", func(c *settings) { c.Store = nil }},
			{"Config.Ledger is missing", func(c *settings) { c.Ledger = nil }},
			{"Config.Peers is missing", func(c *settings) { c.Peers = nil }},
			{"Config.K is 0, want", func(c *settings) { c.K = 0 }},
			{"TrustPeriod is -1ns", func(c *settings) { c.CatchUp.TrustPeriod = -1 }},
			{"Config.BodyBytesMax is -1", func(c *settings) { c.BodyBytesMax = -1 }},
			{"Config.BodyBytesMax is", func(c *settings) { c.BodyBytesMax = chain.BodyBytesMax + 1 }},
			{"Config.Mempool.TxBytesMax is -1", func(c *settings) { c.Mempool.TxBytesMax = -1 }},
			{"Config.Mempool.TxBytesMax is 1001", func(c *settings) { c.BodyBytesMax, c.Mempool.TxBytesMax = 1000, 1001 }},
			{"node: Config.RetryMax is 10s and RetryMin -1ns", func(c *settings) { c.RetryMin = -1 }},
			{"node: Config.RetryMax is 1ns", func(c *settings) { c.RetryMin, c.RetryMax = 2, 1 }},
			{"Config.Engine is missing: make one with hosted.New", func(c *settings) { c.Engine = nil }},
			{"Engine.Name is missing", func(c *settings) { c.Engine.Name = "" }},
			{"Engine.Run is missing", func(c *settings) { c.Engine.Run = nil }},
			{"Engine.Forks needs", func(c *settings) { c.Engine.Forks = new(Forks) }},
			{"Engine.Finality needs", func(c *settings) { c.Engine.Finality.Verifier = nil }},
		} {
			cfg := r.config()
			st := cfg.Store
			c.spoil(cfg)
			_, err := startErased(r.ctx, r.scope, cfg)
			r.ErrorContains(err, c.want)
			for entry := range st.Scan(nil, nil) {
				r.FailNow("the store was written", "%s: %q", c.want, entry.Key)
			}
		}
		_, err := startErased(r.ctx, r.scope, r.config())
		r.NoError(err)

		_, err = RoundRobin(RoundRobinConfig{Genesis: r.genesis, Key: rigKey(0)})
		r.ErrorContains(err, "RoundRobinConfig.Store is missing")
		_, err = RoundRobin(RoundRobinConfig{Genesis: r.genesis, Key: rigKey(7), Store: store.NewMemory()})
		r.ErrorContains(err, "RoundRobinConfig.Key")
	})
}

func TestJoinWithoutAnEngineWritesNothing(t *testing.T) {
	runRig(t, func(r *rig) {
		cfg := r.config(func(c *settings) { c.Engine = nil })
		_, err := joinErased(r.ctx, cfg)
		r.ErrorIs(err, ErrNoEngine)
		for entry := range cfg.Store.Scan(nil, nil) {
			r.FailNow("the store was written", "%q", entry.Key)
		}
	})
}
