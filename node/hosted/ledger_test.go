package hosted_test

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// drifting computes another root once account 9 has coins.
type drifting struct{ coin.Ledger }

func (l drifting) StateRoot(s coin.State) chain.Hash {
	root := l.Ledger.StateRoot(s)
	root[0] ^= byte(s.Account(address(9)).Balance)
	return root
}

// follower returns a validator that does not lead.
func (c *cluster) follower() int {
	c.Reach(1, 0, 1, 2, 3)
	if nodetest.Query(c, c.Node(3).Forged) > 0 {
		return 2
	}
	return 3
}

func TestDivergedNodeStopsAndResumes(t *testing.T) {
	simulate(t, sample("tendermint raft leaderschedule", every), func(c *cluster) {
		c.Start(0, 1, 2, 3)
		faulty, fixed := []int{c.follower(), 4}, c.Tune
		c.Crash(faulty...)
		c.Tune = func(_ int, cfg *config, _ *hosted.Config) { cfg.Ledger = drifting{cfg.Ledger.(coin.Ledger)} }
		c.Start(faulty...)
		c.Reach(4, faulty...)
		c.send(0, 5, coin.Transfer{To: address(9), Amount: 1})
		for _, i := range faulty {
			var differs *ledger.RootError
			c.ErrorIs(c.Ended(i), node.ErrDiverged)
			c.ErrorAs(c.Ended(i), &differs)
			c.Reach(differs.Height, 0)
			b, err := c.Node(0).Chain().BlockAt(c.Ctx, differs.Height)
			c.NoError(err)
			c.True(bytes.Contains(b.Body, differs.Block[:]))
			c.Equal(differs.Block[0]^1, differs.Local[0])
		}
		c.Crash(faulty...)
		c.Tune = fixed
		c.Start(faulty...)
		c.Reach(c.Height(0)+3, faulty...)
		c.Await(4, "the payment", func(tx *stm.Tx, n *replica) bool { return n.Selection(tx).State.Account(address(9)).Balance == 1 })
		c.Unblamed(0, 1)
	})
}

// watched calls a function before each Apply.
type watched struct {
	coin.Ledger
	before func(chain.Block) error
}

func (l watched) Apply(s coin.State, b chain.Block) (coin.State, error) {
	if err := l.before(b); err != nil {
		return s, err
	}
	return l.Ledger.Apply(s, b)
}

// The read error hits the proposer and then each other node. Nobody is blamed and nothing rejected.
func TestLocalFailureIsNoVerdict(t *testing.T) {
	simulate(t, sample("jolteon leaderschedule", every), func(c *cluster) {
		var failing [validators]error
		c.Tune = func(i int, cfg *config, _ *hosted.Config) {
			cfg.Ledger = watched{cfg.Ledger.(coin.Ledger), func(chain.Block) error { return failing[i] }}
		}
		c.Start(0, 1, 2, 3)
		c.Reach(1, 0, 1, 2, 3)
		for i := range validators {
			_, err := c.Node(i).Pool().Submit(c.Ctx, coin.Sign(key(i), c.Genesis.Hash(), coin.Transfer{To: address(9), Amount: 1, Fee: 1}).Bytes())
			c.NoError(err)
			failing[i] = fmt.Errorf("%w: read error", ledger.ErrLocal)
			c.ErrorIs(c.Ended(i), ledger.ErrLocal)
			c.NotErrorIs(c.Ended(i), chainsel.ErrInvalid)
			c.NoError(c.At[i].Warned())
			c.Crash(i)
			failing[i] = nil
			c.Start(i)
			c.Await(i, "the payment", func(tx *stm.Tx, n *replica) bool {
				return n.Selection(tx).State.Account(address(9)).Balance > uint64(i)
			})
		}
	})
}

func TestBlocksFollowAsFastAsConsensusAllows(t *testing.T) {
	simulate(t, decided, func(c *cluster) {
		c.slots(time.Millisecond, 1e6)
		executed, events := map[chain.Hash]int{}, 0
		c.Tune = func(i int, cfg *config, h *hosted.Config) {
			h.Timeout = 5 * time.Second
			if i == 0 {
				cfg.Ledger = watched{cfg.Ledger.(coin.Ledger), func(b chain.Block) error { executed[b.Header.Hash()]++; return nil }}
				cfg.Trace.Consensus = func(context.Context, host.Event) { events++ }
			}
		}
		c.Start(0, 1, 2, 3)
		c.Reach(3, 0)
		since := env.Now(c.Ctx)
		c.Reach(23, 0)
		c.Less(env.Since(c.Ctx, since)/20, 70*time.Millisecond, "a few message delays of 10 ms")
		c.Equal(1, slices.Max(slices.Collect(maps.Values(executed))), "executions of a block")
		c.Positive(events)
	})
}

// Every block of a mostly idle chain has the time at which it was needed.
func TestWrongClockDoesNotMoveBlockTime(t *testing.T) {
	long.SkipUnlessWide(t)
	for _, corrected := range []bool{true, false} {
		for _, skew := range []time.Duration{20 * time.Second, -20 * time.Second} {
			protocols := map[bool]string{true: sample("jolteon", decided), false: sample("tendermint", bft)}[corrected]
			t.Run(fmt.Sprint(corrected, skew), func(t *testing.T) {
				simulate(t, protocols, func(c *cluster) { checkBlockTime(c, skew, corrected) })
			})
		}
	}
}

func checkBlockTime(c *cluster, skew time.Duration, corrected bool) {
	c.slots(100*time.Millisecond, 1e6)
	c.Tune = func(_ int, _ *config, h *hosted.Config) { h.Idle, h.Timeout = time.Hour, 3*time.Second }
	c.BeforeStart = func(_ int, cfg *config) { cfg.Engine.NetworkTime = corrected }
	const right, wrong = 0, 3
	c.At[wrong].StepClock(skew)
	c.Start(0, 1, 2, 3)
	for c.name == "raft" { // elect it
		c.Sleep(15 * time.Second)
		s := c.Status(0)
		leader := slices.IndexFunc(c.Genesis.Keys, func(k []byte) bool { return s.Leader >= 0 && consensus.ID(k) == s.Members[s.Leader].ID })
		if leader == wrong {
			break
		}
		c.Crash(max(leader, 0))
		c.Start(max(leader, 0))
	}
	for nonce := range uint64(6) {
		c.Sleep(25 * time.Second)
		before, sent := c.Height(right), c.Genesis.SlotAt(env.Now(c.Ctx))
		c.send(right, 5, coin.Transfer{To: address(9), Amount: 1, Nonce: nonce})
		tip := c.Tip(right)
		c.Greater(tip.BlockNo, before)
		c.GreaterOrEqual(tip.Point.Slot, sent-1)
		c.LessOrEqual(tip.Point.Slot, c.Genesis.SlotAt(env.Now(c.Ctx))+1)
	}
	c.Equal(corrected, nodetest.Query(c, c.Node(wrong).Forged) > 0, "blocks of the validator with the wrong clock")
	c.Zero(nodetest.Query(c, c.Node(right).ClockOffset))
}

func TestConfigErrors(t *testing.T) {
	g, err := genesisAt(time.Unix(1e9, 0), time.Second, 10)
	require.NoError(t, err)
	for want, c := range map[string]hosted.Config{
		"Standby":        {Genesis: g, Store: store.NewMemory(), Key: key(4)},
		"Timeout is -1s": {Genesis: g, Store: store.NewMemory(), Timeout: -time.Second},
		"Store":          {Genesis: g},
	} {
		for name := range strings.FieldsSeq(decided) {
			_, err := hosted.New(protocol(name), c)
			require.ErrorContains(t, err, want, name)
		}
	}
}

// A ledger that compares the roots itself need not know the height.
func TestDivergenceFoundByTheLedger(t *testing.T) {
	simulate(t, "raft", func(c *cluster) {
		c.Genesis.Keys = c.Genesis.Keys[:1]
		c.Tune = func(i int, cfg *config, _ *hosted.Config) {
			cfg.Ledger = watched{cfg.Ledger.(coin.Ledger), func(b chain.Block) error {
				if i == 4 && b.Header.BlockNo() == 3 {
					return &coin.BodyError{Transfer: -1, Err: &coin.RootError{Got: chain.Hash{1}, Want: chain.Hash{2}}}
				}
				return nil
			}}
		}
		c.Start(0, 4)
		var roots *ledger.RootError
		c.ErrorAs(c.Ended(4), &roots)
		c.Equal(ledger.RootError{Height: 3, Block: chain.Hash{1}, Local: chain.Hash{2}}, *roots)
	})
}
