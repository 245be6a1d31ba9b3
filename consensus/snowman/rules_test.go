package snowman

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/ruletest"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnode"
)

// member runs the rules of the third proposer of seven, while the test plays its host and its peers.
// Samples are so large that five members never give confidence, and six always do.
type member struct {
	*require.Assertions
	do     func(func(context.Context) error)
	epoch  host.Epoch
	peers  []rule.Peer // the first two proposers come first
	node   *simnode.Node
	disk   *simdisk.Disk
	module *rule.Module[*state]
	sent   []rule.Message
}

func withMember(t *testing.T, test func(m *member)) {
	var members []consensus.Member
	for i := range 7 {
		members = append(members, consensus.Member{ID: assure.ID(i), Weight: 1})
	}
	set, err := consensus.NewSet(members...)
	require.NoError(t, err)
	order := stakesOf(set).proposers(chain.Hash{}, 1)[:3]
	rest := slices.DeleteFunc([]rule.Peer{0, 1, 2, 3, 4, 5, 6}, func(p rule.Peer) bool { return slices.Contains(order, p) })
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		m := &member{
			Assertions: require.New(t), peers: slices.Concat(order[:2], rest),
			epoch: host.Epoch{First: 1, Members: set, Self: order[2], Pace: consensus.Pacemaker{First: time.Second}},
			node:  simnode.New(ctx, "member", simnode.Clock{}), disk: simdisk.New(simdisk.Config{}),
		}
		m.do = func(f func(context.Context) error) { m.NoError(errors.Join(f(ctx), env.Sleep(ctx, time.Microsecond))) }
		m.start()
		test(m)
		m.crash()
		return nil
	}).Err)
}

func (m *member) start() {
	m.do(func(ctx context.Context) error { return m.node.Start(ctx, m.run) })
	m.receive(host.Applied{Restored: true}, rule.Host)
}

func (m *member) run(ctx context.Context) error {
	p := withThresholds(1000, 501, 790, 8)
	p.ConcurrentPolls = 4
	st, err := m.disk.Open(ctx)
	m.NoError(err)
	m.module, err = rule.Open(ctx, family(p).Table(m.epoch), rule.Wiring{Self: m.epoch.Self, Store: st, Out: func(_ context.Context, ms []rule.Message) error {
		m.sent = append(m.sent, ms...)
		return nil
	}})
	m.NoError(err)
	return m.module.Run(ctx)
}

func (m *member) crash() { m.do(m.node.Crash); m.do(m.disk.PowerLoss); m.sent = nil }

func (m *member) sleep(d time.Duration) {
	m.do(func(ctx context.Context) error { return env.Sleep(ctx, d) })
}

func (m *member) receive(message any, senders ...rule.Peer) {
	for _, from := range senders {
		m.do(func(ctx context.Context) error { return m.module.Post(ctx, from, message) })
	}
}

// take removes what the member has sent of one type.
func take[M any](m *member) (all []M) {
	m.sent = slices.DeleteFunc(m.sent, func(sent rule.Message) bool {
		body, ok := sent.Body.(M)
		if ok {
			all = append(all, body)
		}
		return ok
	})
	return all
}

type (
	proposal   = rule.Fact[proposalSlot, block]
	acceptance = rule.Fact[uint64, chain.Hash]
)

func (m *member) bootstrap() { take[query](m); m.receive(chits{}, m.peers...) }

func (m *member) propose(name rune, by rule.Peer) {
	m.receive(proposal{Author: by, Slot: proposalSlot{Height: 1}, Value: block{Height: 1, ID: named(name)}}, rule.Host)
}

func (m *member) validate(valid bool) int {
	requests := take[host.Validate](m)
	for _, v := range requests {
		m.receive(host.Validated{Token: v.Token, Body: v.Body, Valid: valid}, rule.Host)
	}
	return len(requests)
}

// rivals makes the member poll about a, which it prefers, and b.
func (m *member) rivals() {
	m.bootstrap()
	for i, name := range "ab" {
		m.propose(name, m.peers[i])
		m.Equal(1, m.validate(true))
	}
}

// voteFor returns an answer to the latest query.
func (m *member) voteFor(name rune) chits {
	queries := take[query](m)
	m.NotEmpty(queries)
	return chits{Batch: queries[len(queries)-1].Batch, Height: 1, Chain: []chain.Hash{named(name)}}
}

func (m *member) prefers(name rune) {
	m.receive(query{Height: 1}, m.peers[0])
	m.Equal([]chain.Hash{named(name)}, take[chits](m)[0].Chain)
}

func (m *member) sign(name rune, authors ...rule.Peer) {
	for _, by := range authors {
		m.receive(acceptance{Author: by, Slot: 1, Value: named(name)}, rule.Host)
	}
}

func TestPollsEndEarlyAndCountEachAnswerOnce(t *testing.T) {
	withMember(t, func(m *member) {
		m.rivals()
		first := m.voteFor('a')
		m.receive(first, m.peers[:5]...)
		second := m.voteFor('a')
		m.receive(first, m.peers...)
		m.receive(second, slices.Repeat(m.peers[:4], 3)...)
		m.Empty(take[acceptance](m))
		m.receive(second, m.peers[4])
		m.Len(take[acceptance](m), 1, "two batches are eight polls, and the last peer is not needed")
		m.sleep(time.Minute)
		m.Empty(take[query](m))
	})
}

func TestPreferenceSurvivesACrash(t *testing.T) {
	withMember(t, func(m *member) {
		m.rivals()
		old := m.voteFor('b')
		m.receive(old, m.peers...)
		m.crash()
		m.start()
		m.prefers('b')
		m.bootstrap()
		m.NotEqual(old.Batch, m.voteFor('b').Batch, "an answer from before the crash must not count")
	})
}

func TestSilentMembersAreBenched(t *testing.T) {
	withMember(t, func(m *member) {
		m.rivals()
		undecided := func() {
			vote := m.voteFor('a')
			m.receive(vote, m.peers[:4]...)
			m.receive(chits{Batch: vote.Batch}, m.peers[4])
		}
		undecided()
		m.Empty(take[query](m), "the last peer could still tip the polls")
		m.sleep(time.Second)
		undecided()
		m.Empty(take[query](m), "fruitless polls pause")
		m.sleep(time.Second / 8)
		open := m.voteFor('a')
		m.sleep(time.Minute)
		m.Equal(open, m.voteFor('a'), "without enough stake, the same polls wait")
	})
}

func TestALateAnswerLengthensTheTimeout(t *testing.T) {
	withMember(t, func(m *member) {
		m.rivals()
		poll := func(delay time.Duration) { // which needs the last peer's vote
			vote := m.voteFor('a')
			m.receive(vote, m.peers[:4]...)
			m.receive(chits{Batch: vote.Batch}, m.peers[4])
			m.sleep(delay)
			m.receive(vote, m.peers[5])
		}
		poll(1500 * time.Millisecond)
		poll(0) // it has begun with the old timeout
		poll(1500 * time.Millisecond)
		m.Len(take[acceptance](m), 1)
	})
}

func TestProposersWaitForTheirWindows(t *testing.T) {
	withMember(t, func(m *member) {
		m.bootstrap()
		m.sleep(time.Minute)
		m.propose('b', m.peers[1])
		m.receive(host.Work{}, rule.Host)
		m.Zero(m.validate(true))
		m.sleep(time.Second)
		m.Equal(1, m.validate(false))
		m.Empty(take[host.Build](m))
		m.sleep(time.Second)
		token := take[host.Build](m)[0].Token
		m.receive(host.Built{Token: token + 1, Body: named('x')}, rule.Host)
		m.receive(host.Built{Token: token, Body: named('c')}, rule.Host)
		m.Len(take[proposal](m), 1)
		m.prefers('c')
		m.receive(m.voteFor('b'), m.peers[0])
		m.Equal(1, m.validate(true), "a refused block is tried again if a peer prefers it")
	})
}

// undrawn returns a peer that is none of the first height's proposers.
func (m *member) undrawn() rule.Peer {
	drawn := stakesOf(m.epoch.Members).proposers(chain.Hash{}, 1)
	return m.peers[slices.IndexFunc(m.peers, func(p rule.Peer) bool { return !slices.Contains(drawn, p) })]
}

func TestProposerWithoutWorkUsesItsTurnIfABlockWaits(t *testing.T) {
	for name, offer := range map[string]func(m *member){
		"a proposal": func(m *member) { m.propose('x', m.undrawn()) },
		"a hint":     func(m *member) { m.receive(query{Height: 1, Chain: []chain.Hash{named('x')}}, m.undrawn()) },
	} {
		withMember(t, func(m *member) {
			m.bootstrap()
			offer(m)
			m.sleep(2 * time.Second)
			m.Len(take[host.Build](m), 1, name)
			m.Zero(m.validate(true), name)
		})
	}
}

func TestRivalOfAnUndrawnMemberWaitsForAPoll(t *testing.T) {
	withMember(t, func(m *member) {
		m.rivals()
		vote := m.voteFor('x')
		m.propose('x', m.undrawn())
		m.receive(query{Height: 1, Chain: []chain.Hash{named('y')}}, m.undrawn())
		m.receive(chits{Batch: vote.Batch + 1, Height: 1, Chain: []chain.Hash{named('z')}}, m.undrawn())
		m.sleep(time.Minute)
		m.Zero(m.validate(true))
		m.Empty(take[host.Build](m), "a rival is no work")
		m.receive(vote, m.undrawn())
		m.Equal(1, m.validate(true))
	})
}

func TestBodyIsFetchedOnlyInItsProposersWindow(t *testing.T) {
	e := ruletest.Epoch(0, 1e9, 1e9, 1)
	require.NoError(t, ruletest.RunSolo(Protocol(), ruletest.Config(e), func(s *ruletest.Solo) {
		for height := uint64(1); height <= 3; height++ {
			body := ruletest.Body(height, chain.Hash{}, "junk")
			fact := ruletest.Fact(0, 2, proposalSlot{Height: height}, block{Height: height, ID: chain.HashOf(body)})
			s.Receive("peer", fact)
			require.True(t, s.Relays(fact))
			require.False(t, s.Offer(body))
		}
		s.Wait(windows * time.Second)
		require.True(t, s.Offer(ruletest.Body(1, chain.Hash{}, "junk")), "after the windows anybody may propose")
	}))
}

func TestFollowerFetchesTheFirstProposersBodyBeforeTheDecision(t *testing.T) {
	e := ruletest.Epoch(0, 1e9, 1)
	c := ruletest.Config(e)
	c.Self = assure.ID(2)
	require.NoError(t, ruletest.RunSolo(Protocol(), c, func(s *ruletest.Solo) {
		for _, author := range []int{0, 1} {
			body := ruletest.Body(1, chain.Hash{}, string(assure.ID(author)))
			s.Receive("peer", ruletest.Fact(0, author, proposalSlot{Height: 1}, block{Height: 1, ID: chain.HashOf(body)}))
			require.Equal(t, author == 0, s.Offer(body))
		}
	}))
}

func TestBootstrapWaitsForTheFrontier(t *testing.T) {
	withMember(t, func(m *member) {
		bootstrapped := func() bool {
			return slices.ContainsFunc(take[host.Entered](m), func(e host.Entered) bool { return e.Idle })
		}
		m.Len(take[query](m), 6)
		m.receive(chits{Applied: 5}, m.peers[:4]...)
		m.receive(chits{Applied: 1 << 60}, m.peers[4])
		m.propose('a', m.peers[0])
		m.validate(true)
		m.sleep(time.Second)
		m.Len(take[query](m), 1, "no polls, and only the silent peer is asked again")
		m.False(bootstrapped())
		m.receive(host.Learned{Decide: host.Decide{Height: 5, Bodies: []chain.Hash{named('e')}}}, rule.Host)
		m.receive(host.Applied{Height: 5}, rule.Host)
		m.True(bootstrapped())
	})
}

func TestVotesForUnknownBlocksAreRationed(t *testing.T) {
	withMember(t, func(m *member) {
		m.rivals()
		for name := 'A'; name <= 'Z'; name++ {
			m.receive(chits{Height: 1, Chain: slices.Repeat([]chain.Hash{named(name)}, 1000)}, m.peers[0])
			m.receive(query{Height: 1<<64 - 1}, m.peers[0])
		}
		take[chits](m)
		m.Len(take[host.Validate](m), hintsMax)
		vote := m.voteFor('c')
		m.receive(vote, m.peers[1])
		m.Equal(1, m.validate(true), "another peer's block is still fetched")
		m.receive(vote, m.peers...)
		m.prefers('c')
	})
}

func TestCertificateOverrulesPolls(t *testing.T) {
	withMember(t, func(m *member) {
		m.rivals()
		m.receive(m.voteFor('a'), m.peers...)
		m.receive(m.voteFor('a'), m.peers...)
		m.sign('b', m.peers[:4]...)
		m.prefers('a')
		m.Empty(take[host.Decide](m))
		m.sign('b', m.peers[4])
		m.prefers('b')
		m.Equal(named('b'), take[host.Decide](m)[0].Bodies[0])
		m.Equal([]acceptance{{Author: m.epoch.Self, Slot: 1, Value: named('a')}}, take[acceptance](m))
	})
}

func TestNothingIsSignedTwice(t *testing.T) {
	build := func(m *member, name rune) int {
		m.receive(host.Work{}, rule.Host)
		m.sleep(time.Minute)
		builds := take[host.Build](m)
		for _, b := range builds {
			m.receive(host.Built{Token: b.Token, Body: named(name)}, rule.Host)
		}
		return len(builds)
	}
	accept := func(m *member, name rune) {
		for range 2 {
			m.receive(m.voteFor(name), m.peers...)
		}
	}
	withMember(t, func(m *member) {
		m.rivals()
		m.Equal(1, build(m, 'A'))
		m.receive(m.voteFor('b'), m.peers...)
		m.crash()
		m.start()
		m.bootstrap()
		m.Zero(build(m, 'B'), "its proposal on an undecided parent is spent")
		m.receive(m.voteFor('A'), m.peers...) // its own vote is still for b
		accept(m, 'A')
		m.Len(take[acceptance](m), 2)
		m.crash()
		m.start()
		m.bootstrap()
		m.Len(take[acceptance](m), 2, "they are repeated")
		m.sign('b', m.peers...)
		m.Equal(1, build(m, 'B'))
		accept(m, 'B')
		m.Empty(take[query](m), "B is accepted")
		m.Empty(take[acceptance](m))
	})
}
