package scenarios_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// toyApp fails if a decision comes out of order, and reach compares the payloads.
func TestEveryShapeDecidesInOrderThroughFaults(t *testing.T) {
	for name, p := range map[string]host.Protocol{"chained": chainedToy(), "forking": forkingToy(), "dag": dagToy(), "sampling": samplingToy()} {
		t.Run(name, func(t *testing.T) {
			withToys(t, p, func(n *toyNet) {
				n.start(0, 1, 2, 3)
				n.reach(3, 0, 1, 2, 3)
				n.cut = toyApart(3)
				n.run(40)
				n.cut = toyNever
				n.reach(len(n.nodes[0].app.applied)+2, 0, 1, 2, 3)
				before := slices.Clone(n.nodes[0].app.applied)
				n.start(0, 1, 2, 3)
				n.reach(len(before)+3, 0, 1, 2, 3)
				n.Equal(before, n.nodes[0].app.applied[:len(before)])
				n.Zero(n.status(0).Stats.Offences)
			})
		})
	}
}

func TestLosingBranchIsRolledBack(t *testing.T) {
	withToys(t, forkingToy(), func(n *toyNet) {
		n.cut = toyApart(3)
		n.start(0, 1, 2, 3)
		n.run(38)
		alone := n.nodes[3].app
		n.Equal([][]byte{[]byte("1/node3"), []byte("2/node3")}, alone.heads[len(alone.heads)-1])
		n.cut = toyNever
		n.reach(12, 0, 3)
		n.Equal([]string{"1/node0", "2/node1"}, alone.applied[:2])
		n.GreaterOrEqual(n.count(3, host.EventDiscarded), 2)
		n.GreaterOrEqual(alone.deepest, toyDepth)
	})
}

func TestBatchesOfADecisionAreMerged(t *testing.T) {
	withToys(t, dagToy(), func(n *toyNet) {
		n.start(0, 1, 2, 3, 4)
		n.reach(1, 0, 4)
		n.ElementsMatch([]string{"1/node0", "1/node1", "1/node2", "1/node3"}, strings.Split(n.nodes[4].app.applied[0], "+"))
	})
}

func TestUnprovableDecisionNeedsAThirdOfTheWeight(t *testing.T) {
	withToys(t, samplingToy(), func(n *toyNet) {
		n.noFacts = toyApart(3)
		n.cut = func(from, to int) bool { return to == 3 && from != 0 }
		n.start(0, 1, 2, 3)
		n.reach(5, 0)
		n.Zero(n.status(3).Height)
		n.cut = func(from, to int) bool { return to == 3 && from == 2 }
		n.reach(5, 0, 3)
	})
}

func TestFullNodeDecidesFromVotesOrCertificates(t *testing.T) {
	withToys(t, chainedToy(), func(n *toyNet) {
		n.start(0, 1, 2, 3, 4)
		n.reach(4, 0, 4)
		n.Zero(n.status(4).Stats.Learned)
		n.noFacts = toyApart(4)
		n.reach(8, 0, 4)
		n.EqualValues(4, n.status(4).Stats.Learned)
		n.Zero(n.status(4).Stats.Signed)
		n.Zero(n.keys(4, "rule/") + n.keys(4, "toy/journal/") + n.keys(4, "toy/block/"))
	})
}

func TestMemoryAndStoreStayFlat(t *testing.T) {
	withToys(t, chainedToy(), func(n *toyNet) {
		n.nodes[1].config.SnapshotEvery, n.nodes[1].config.Keep = 5, 5
		n.start(0, 1, 2, 3)
		n.reach(50, 1)
		n.LessOrEqual(n.status(1).Stats.Bodies, 4)
		n.LessOrEqual(len(toyQueryOf(n, n.nodes[1].Current)), 15)
		n.LessOrEqual(n.keys(1, ""), 35)
		_, err := n.nodes[1].Decision(n.ctx, 30)
		n.ErrorIs(err, host.ErrPruned)
	})
}

func TestSlowApplicationDelaysNeitherVotesNorTimers(t *testing.T) {
	withToys(t, samplingToy(), func(n *toyNet) {
		n.nodes[3].app.delay = time.Hour
		n.start(0, 1, 2, 3)
		n.reach(8, 0)
		s := n.status(3)
		n.Zero(s.Height)
		n.Greater(s.Round, uint64(4), "its timer drives the polls")
		n.Contains(s.Explain(nil), "the application to apply")
	})
	echo := toyFamily(host.Traits{Speculates: true}, toyBasics(toyLead(false), toyEcho())...)
	withToys(t, echo, func(n *toyNet) {
		n.nodes[1].app.judge = func(ctx context.Context) error { return env.Sleep(ctx, time.Hour) }
		n.start(0, 1)
		n.run(3)
		n.Contains(n.status(1).Waiting, "validate")
		n.receive(1, "peer", toyVote(2, 1))
		n.EqualValues(1, n.status(1).Stats.Signed)
	})
}

func TestBodyIsDurableBeforeTheVoteLeaves(t *testing.T) {
	withToys(t, chainedToy(), func(n *toyNet) {
		n.start(0, 1)
		n.NoError(n.nodes[1].disk.Stall(n.ctx, 100*time.Millisecond))
		n.run(5)
		n.Equal(1, n.count(1, host.EventValidated))
		n.Zero(n.status(1).Stats.Signed)
		for i := 0; i < 100 && n.status(1).Stats.Signed == 0; i++ {
			n.run(1)
		}
		n.EqualValues(1, n.status(1).Stats.Signed)
		n.crash(0)
		for _, n.nodes[1].disk = range n.nodes[1].disk.Images(n.ctx) {
			n.start(1)
			n.Equal(1, n.status(1).Stats.Bodies)
			n.Len(toyQueryOf(n, n.nodes[1].Current), 3, "the leader's proposal and vote, and its own vote")
		}
	})
}

func TestVerdictsOfTheApplication(t *testing.T) {
	for verdict, check := range map[error]func(*toyNet){
		errors.New("invalid"):          func(n *toyNet) { n.NoError(n.ended(1)); n.Zero(n.status(1).Stats.Signed) },
		host.ErrLocal:                  func(n *toyNet) { n.ErrorIs(n.ended(1), host.ErrLocal) },
		&host.Later{Wait: time.Second}: func(n *toyNet) { n.EqualValues(1, n.status(1).Stats.Signed) },
	} {
		withToys(t, chainedToy(), func(n *toyNet) {
			n.nodes[1].app.judge = func(context.Context) error { return verdict }
			n.start(0, 1)
			n.run(5)
			n.nodes[1].app.judge = nil
			n.sleep(900 * time.Millisecond)
			n.Zero(n.status(1).Stats.Signed)
			n.sleep(100 * time.Millisecond)
			check(n)
		})
	}
}

func TestDivergedReplicaStops(t *testing.T) {
	withToys(t, chainedToy(), func(n *toyNet) {
		n.nodes[3].app.salt = "other"
		n.start(0, 1, 2, 3)
		n.reach(5, 0)
		n.ErrorIs(n.ended(3), host.ErrDiverged)
		n.ErrorContains(n.ended(3), "after height 1")
	})
}

func TestEmptiedMemberStopsAndReturnsWithVoteFrom(t *testing.T) {
	withToys(t, chainedToy(), func(n *toyNet) {
		n.start(0, 1, 3)
		n.reach(3, 3)
		n.nodes[3].disk = simdisk.New(simdisk.Config{})
		n.start(2, 3)
		n.run(1)
		n.ErrorIs(n.ended(3), host.ErrDataLost)
		n.nodes[3].config.VoteFrom = 8
		n.start(3)
		n.reach(6, 0, 3)
		n.Zero(n.status(3).Stats.Signed)
		n.reach(9, 0, 3)
		n.crash(1)
		n.reach(12, 0, 3)
	})
}

func TestStatusExplainsAStall(t *testing.T) {
	withToys(t, chainedToy(), func(n *toyNet) {
		n.start(0, 1, 2, 3)
		n.reach(2, 0)
		since := n.status(0).Since
		n.crash(2, 3)
		n.run(20)
		s := n.status(0)
		n.Equal("no quorum at height 3, round 4: no votes from node2, node3", s.Explain(nil))
		n.Equal([]string{"block", "vote"}, s.Members[s.Leader].Votes)
		n.Equal(since, s.Since)
		n.Equal([]int{1, 4, 2, 1}, []int{n.count(0, host.EventEpoch), n.count(0, host.EventRound), n.count(0, host.EventDecided), n.count(0, host.EventStalled)})
		text, err := json.Marshal(s)
		n.NoError(err)
		n.Contains(string(text), `"missing":[2,3]`)
	})
}

func TestNewNamesWhatAFamilyLacks(t *testing.T) {
	plain := struct{ consensus.App }{new(toyApp)}
	for want, change := range map[string]func(*host.Family[*toy], *host.Config){
		"Speculator": func(_ *host.Family[*toy], c *host.Config) { c.App = plain },
		"Merger":     func(f *host.Family[*toy], c *host.Config) { *f, c.App = dagToy(), plain },
		"Slots":      func(f *host.Family[*toy], _ *host.Config) { *f = forkingToy() },
		"Name":       func(f *host.Family[*toy], _ *host.Config) { f.Name = "a/b" },
		`"vote"`:     func(f *host.Family[*toy], _ *host.Config) { f.Facts[0] = f.Facts[1] },
		"Pace":       func(_ *host.Family[*toy], c *host.Config) { c.Pace.First = -1 },
		"Members":    func(_ *host.Family[*toy], c *host.Config) { c.Members = []consensus.Member{{}} },
		"Store":      func(_ *host.Family[*toy], c *host.Config) { c.Store = nil },
	} {
		f, c := chainedToy(), host.Config{App: new(toyApp), Verify: toyVerify, Store: store.NewMemory()}
		change(&f, &c)
		_, err := f.New(c)
		require.ErrorIs(t, err, host.ErrConfig)
		require.ErrorContains(t, err, want)
	}
}

func TestLongUndecidedChainIsValidatedInAnyOrderOfArrival(t *testing.T) {
	withToys(t, toyFamily(host.Traits{Speculates: true}, toyBasics()...), func(n *toyNet) {
		const length = 100
		x := n.nodes[4]
		x.config.Limits.Rounds = length
		n.start(4)
		var proposals []wire.Fact
		var bodies [][]byte
		for b := (toyBlock{Height: 1}); b.Height <= length; b.Height, b.Parent = b.Height+1, b.Body {
			raw := toyFormat(chain.Hash{}, "toy").EncodeBody(wire.Body{Height: b.Height, Parent: b.Parent, Payload: fmt.Appendf(nil, "%d/", b.Height)})
			b.Body, bodies = chain.HashOf(raw), append(bodies, raw)
			proposals = append(proposals, toyVote(0, b.Height, func(f *wire.Fact) { f.Pool, f.Value = 0, b }))
		}
		n.receive(4, "peer", proposals...)
		for _, raw := range slices.Backward(bodies) {
			n.Zero(n.count(4, host.EventValidated))
			n.NoError(stm.Do(n.ctx, func(tx *stm.Tx) error { return x.ReceiveBody(tx, "peer", raw) }))
			n.sleep(time.Microsecond)
		}
		n.Equal(length, n.count(4, host.EventValidated))
		n.Equal(length-1, x.app.deepest)
	})
}

func TestConflictingDecisionStopsTheReplica(t *testing.T) {
	withToys(t, chainedToy(), func(n *toyNet) {
		n.start(0, 1, 2, 4)
		n.reach(1, 4)
		stray := toyFormat(chain.Hash{}, "toy").EncodeBody(wire.Body{Height: 2, Parent: chain.Hash{1}})
		n.ErrorIs(n.nodes[4].Learn(n.ctx, "peer", 2, toyDecision(2, stray)), host.ErrStopped)
		n.sleep(time.Millisecond)
		n.ErrorIs(n.ended(4), host.ErrForked)
		n.Len(n.nodes[4].app.applied, 1)
	})
}
