package recovery_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/chainrules"
	"github.com/synodkit/synod/consensus/icc"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/store"
)

type chainState = chainrules.State

// certified returns a protocol without timeouts whose blocks are finalized by the votes in a pool.
func certified(finalizing string, more ...rule.Rule[*chainState]) host.Family[*chainState] {
	quorum := func(pool string) chainrules.Quorum { return chainrules.Quorum{Pool: pool, Weight: consensus.TwoThirds} }
	config := chainrules.Config{Name: "certified", Notarize: quorum("vote"), Finalize: quorum(finalizing), Nullify: quorum("nullify")}
	return config.Protocol(append(more,
		chainrules.Learn(), chainrules.Prune(), chainrules.Work(), chainrules.Wake(), chainrules.Notarization(), chainrules.Nullification(),
		chainrules.Finalization(), chainrules.Build(), chainrules.Propose(), chainrules.Validate(),
		rule.On("vote",
			func(tx *rule.Tx, s *chainState, m host.Validated) bool {
				return s.Accepted(tx, m) && chainrules.MaySign(tx, s.Epoch, s.Notarizes, m.Token)
			},
			func(tx *rule.Tx, s *chainState, m host.Validated) { s.Notarizes.Say(tx, m.Token, s.Candidate.Get(tx)) }),
	)...)
}

func oneVote() host.Family[*chainState] { return certified("vote") }

func twoVotes() host.Family[*chainState] {
	return certified("finalize", rule.For("finalize", chainrules.Notarized,
		func(tx *rule.Tx, s *chainState, b chainrules.Block) bool {
			return b.View > 0 && b.View+1 == s.View.Get(tx) && chainrules.MaySign(tx, s.Epoch, s.Finalizes, b.View)
		},
		func(tx *rule.Tx, s *chainState, b chainrules.Block) { s.Finalizes.Say(tx, b.View, b) }))
}

// without returns a protocol that lacks one rule.
func without[P any](f host.Family[P], name string) host.Protocol {
	table := f.Table
	f.Table = func(e host.Epoch) rule.Table[P] {
		t := table(e)
		t.Rules = slices.DeleteFunc(slices.Clone(t.Rules), func(r rule.Rule[P]) bool { return r.Name() == name })
		return t
	}
	return f
}

// The proof of the checkpoint's last block has the votes for a descendant, which the restore loses. The
// members first run without finalizing, so that they then commit several blocks at once.
func TestAllMembersRestartFromInsideACommitOfSeveralBlocks(t *testing.T) {
	long.Slow.SkipUnlessWide(t)
	const pending = 8 // blocks in the commit
	open := func(_ context.Context, g chain.Genesis, _ store.Store) (core.Config, error) { return core.NewConfig(g) }
	skewed := []uint64{1, 2, 6, 9}
	for name, test := range map[string]struct {
		whole, stalling host.Protocol
		weights         []uint64
	}{
		"icc":             {icc.Protocol(), without(icc.Protocol(), "Finalizer"), nil},
		"icc,skewed":      {icc.Protocol(), without(icc.Protocol(), "Finalizer"), skewed},
		"twovotes":        {twoVotes(), without(twoVotes(), "finalize"), nil},
		"twovotes,skewed": {twoVotes(), without(twoVotes(), "finalize"), skewed},
		"onevote":         {oneVote(), without(oneVote(), "finalization"), nil},
		"onevote,skewed":  {oneVote(), without(oneVote(), "finalization"), skewed},
	} {
		if !long.Runs(name, "icc") {
			continue
		}
		for _, blocks := range []chain.BlockNo{2, pending, 1, 3, 4, 5, 6, 7}[:long.N(2, pending)] {
			t.Run(fmt.Sprint(name, blocks), func(t *testing.T) {
				p := test.whole
				setup := nodetest.Setup{
					Validators: members, FullNodes: 2, Net: simnet.Config{Latency: 20 * time.Millisecond}, Disk: &simdisk.Config{WriteTime: time.Millisecond},
					Engine: func(c hosted.Config) (*node.Engine, error) { return catalog.Of(p, "", nil).Engine(c) },
				}
				require.NoError(t, nodetest.Simulate(1, setup, open, func(c *cluster) {
					c.Genesis.Weights = test.weights
					validators := c.All()[:members]
					restartWith := func(next host.Protocol) {
						c.Stop(validators...)
						p = next
						c.Start(validators...)
						c.Reach(0, 0)
					}
					c.Start(validators...)
					grow(c, 3*time.Second, validators...)
					restartWith(test.stalling)
					c.Sleep(pending * time.Second)
					before := c.Height(0)
					restartWith(test.whole)
					c.Reach(before+blocks, 0)
					backup := c.Checkpoint(0)
					c.Sleep(20 * time.Millisecond)
					require.Equal(c, before+pending, c.Height(0))

					c.Stop(validators...)
					for i := range members + 1 {
						cfg := recovery.Config{Genesis: c.Genesis, Key: keyOf(i), Protocol: p, Stopped: env.Now(c.Ctx), Unsafe: true, Era: 1, Follower: i == members}
						require.NoError(c, c.Rejoin(i, backup, cfg))
					}
					c.Start(0, 1) // no quorum: a restart must keep what the restore has written
					c.Sleep(2 * time.Second)
					c.Crash(0, 1)
					c.Start(c.Except(members + 1)...)
					grow(c, 10*time.Second, c.Except(members+1)...)
					c.Start(members + 1) // it catches up, and relays old certificates
					grow(c, 3*time.Second, c.All()...)
				}))
			})
		}
	}
}
