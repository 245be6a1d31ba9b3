package recovery_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/gasper"
	"github.com/synodkit/synod/consensus/grandpa"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/jolteon"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// foreign is the state of a user's protocol. Its hook sets the durable cell, and a rule reports it.
type foreign[P any] struct {
	inner     P
	recovered *rule.Var[bool]
}

// reported has the cells in which running rules have found what the hook wrote.
var reported = map[*rule.Var[bool]]bool{}

func foreignTable[P any](inner rule.Table[P]) rule.Table[foreign[P]] {
	report := rule.Upon("report",
		func(tx *rule.Tx, s foreign[P]) bool { return s.recovered.Get(tx) },
		func(tx *rule.Tx, s foreign[P]) { s.recovered.Set(tx, false); reported[s.recovered] = true })
	return rule.Table[foreign[P]]{
		New:   func(s *rule.Space) foreign[P] { return foreign[P]{inner.New(s), rule.Durable(s, "recovered", false)} },
		Rules: append(rule.Embed(inner.Rules, func(s foreign[P]) P { return s.inner }), report),
	}
}

func foreignHook[P any](inner func(*rule.Tx, P, host.Recovery) error) func(*rule.Tx, foreign[P], host.Recovery) error {
	return func(tx *rule.Tx, s foreign[P], r host.Recovery) error {
		s.recovered.Set(tx, true)
		if inner == nil {
			return nil
		}
		return inner(tx, s.inner, r)
	}
}

func foreignFamily[P any](name string, f host.Family[P]) host.Family[foreign[P]] {
	return host.Family[foreign[P]]{
		Name: name, Traits: f.Traits, Facts: f.Facts, Direct: f.Direct, VerifyDecision: f.VerifyDecision, Recover: foreignHook(f.Recover),
		Table: func(e host.Epoch) rule.Table[foreign[P]] { return foreignTable(f.Table(e)) },
	}
}

func foreignLog[P any](name string, f host.LogFamily[P]) host.LogFamily[foreign[P]] {
	return host.LogFamily[foreign[P]]{
		Name: name, Messages: f.Messages, WriteBytes: f.WriteBytes, Changes: f.Changes, Numbers: f.Numbers, Recover: foreignHook(f.Recover),
		Table: func(s replog.Setup) rule.Table[foreign[P]] { return foreignTable(f.Table(s)) },
	}
}

type foreignCluster struct {
	*cluster
	protocol host.Protocol
}

func (c *foreignCluster) engine(h hosted.Config) (*node.Engine, error) {
	h.Recent = 4
	if _, traits := c.protocol.Describe(); !traits.Gadget {
		return hosted.New(c.protocol, h)
	}
	producer, err := node.RoundRobin(node.RoundRobinConfig{Genesis: h.Genesis, Key: h.Key, Store: h.Store})
	if err != nil {
		return nil, err
	}
	return hosted.NewGadget(c.protocol, producer, h)
}

func (c *foreignCluster) configOf(i int, unsafe bool) recovery.Config {
	cfg := recovery.Config{Genesis: c.Genesis, Key: keyOf(i), Protocol: c.protocol, Stopped: env.Now(c.Ctx), ClockSkew: 1, Unsafe: unsafe}
	if unsafe {
		cfg.Era = 1
	}
	return cfg
}

func (c *foreignCluster) finalize(blocks chain.BlockNo, who ...int) {
	c.Reach(1, who...)
	height := c.Height(who[0]) + blocks
	for _, i := range who {
		c.Await(i, "finality", func(tx *stm.Tx, n *core.Node) bool { return n.Finalized(tx).BlockNo >= height })
		require.Empty(c, nodetest.Query(c, c.Node(i).Equivocations))
	}
	c.Unblamed(who...)
}

func simulateForeign(t *testing.T, p host.Protocol, body func(c *foreignCluster)) {
	name, _ := p.Describe()
	t.Run(name, func(t *testing.T) {
		clear(reported)
		c := &foreignCluster{protocol: p}
		open := func(_ context.Context, g chain.Genesis, _ store.Store) (core.Config, error) { return core.NewConfig(g) }
		setup := nodetest.Setup{Validators: members, Engine: c.engine, Net: simnet.Config{Latency: 20 * time.Millisecond}, Link: simnet.NodeConfig{AcceptMax: 256}}
		require.NoError(t, nodetest.Simulate(1, setup, open, func(nodes *cluster) {
			c.cluster = nodes
			c.Start(c.All()...)
			c.finalize(11, 0)
			body(c)
		}))
	})
}

// Some of the names belong to built-in protocols of another shape.
func TestForeignProtocolRestarts(t *testing.T) {
	long.SkipUnlessWide(t)
	for _, p := range []host.Protocol{
		foreignFamily("slots", gasper.Protocol()), foreignFamily("gadget", grandpa.Protocol()),
		foreignFamily("raft", jolteon.Protocol()), foreignLog("babe-log", raft.Protocol()),
	} {
		simulateForeign(t, p, func(c *foreignCluster) {
			saved := c.Checkpoint(0)
			c.Crash(c.All()...)
			for _, i := range c.All() {
				c.Must(c.Rejoin(i, saved, c.configOf(i, true)))
			}
			c.Start(c.All()...)
			c.finalize(2, c.All()...)
			require.Len(c, reported, members)
		})
	}
}

func TestForeignProtocolRejoins(t *testing.T) {
	for _, p := range []host.Protocol{foreignFamily("votes", jolteon.Protocol()), foreignLog("entries", raft.Protocol())} {
		simulateForeign(t, p, func(c *foreignCluster) {
			c.Crash(3)
			cfg := c.configOf(3, false)
			require.ErrorIs(c, c.Rejoin(3, c.Checkpoint(0), cfg), recovery.ErrTooOld)
			c.finalize(8, 0)
			c.Must(c.Rejoin(3, c.Checkpoint(0), cfg))
			c.Start(3)
			c.Crash(1) // now every quorum needs the rejoined member
			c.finalize(3, 0, 2, 3)
			require.Len(c, reported, 1)
		})
	}
}

func TestForeignProtocolRefuses(t *testing.T) {
	p, refusal := foreignLog("entries", raft.Protocol()), errors.New("refused")
	simulateForeign(t, p, func(c *foreignCluster) {
		c.Crash(3)
		st := restoredCopy(c.Ctx, t, c.At[0].Store)

		p.Recover = func(*rule.Tx, foreign[*raft.Server], host.Recovery) error { return refusal }
		c.protocol = p
		require.ErrorIs(c, recovery.Rejoin(c.Ctx, st, c.configOf(3, true)), refusal)

		p.Recover = nil
		c.protocol = p
		require.ErrorIs(c, recovery.Rejoin(c.Ctx, st, c.configOf(3, false)), host.ErrNeedsRestart)
		require.ErrorIs(c, store.CheckRestored(st), store.ErrRestored)
	})
}
