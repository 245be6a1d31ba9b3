package abci

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/algorand"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/modsmart"
	"github.com/synodkit/synod/consensus/smartbft"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// rigged is a protocol whose replicas get an edited configuration.
type rigged struct {
	host.Protocol
	edit func(*host.Config)
}

func (r rigged) New(c host.Config) (*host.Replica, error) {
	r.edit(&c)
	return r.Protocol.New(c)
}

// tamperer replaces the blocks of whichever validator first proposes block 3.
type tamperer struct {
	*adapter
	faulty  *atomic.Pointer[adapter]
	replace func(*adapter, blocks.Block) []byte
}

func (m tamperer) Prepare(ctx context.Context, decision uint64, room int) ([]byte, error) {
	payload, err := m.adapter.Prepare(ctx, decision, room)
	b, filler := blocks.DecodeBlock(payload)
	if filler != nil || b.Height < 3 {
		return payload, err
	}
	m.faulty.CompareAndSwap(nil, m.adapter)
	if m.faulty.Load() != m.adapter {
		return payload, err
	}
	return m.replace(m.adapter, b), nil
}

// expectAnotherProposer waits for a block that the faulty leader has not made.
func expectAnotherProposer(t *testing.T, p host.Protocol, replace func(*adapter, blocks.Block) []byte) {
	t.Parallel()
	var faulty atomic.Pointer[adapter]
	c := newCluster(t, rigged{p, func(c *host.Config) { c.App = tamperer{c.App.(*adapter), &faulty, replace} }}, 4)
	c.base.EmptyInterval = 100 * time.Millisecond
	var n *testNode
	for i := range 4 {
		n = c.start(i, &journal{})
	}
	const decisionsMax = 150 // a faulty one takes EmptyInterval at least
	for height := int64(3); ; height++ {
		require.NoError(t, n.await(func(s Status) bool { return s.Height >= height || s.Decision >= decisionsMax }))
		require.Less(t, n.view.Load(t.Context()).Decision, uint64(decisionsMax), "the leader stays at block %d", height)
		b, _, _, err := n.blocks.BlockAt(height)
		require.NoError(t, err)
		if b.Proposer != faulty.Load().config.Key.Public() {
			return
		}
	}
}

func TestLeaderWithOnlyFillersIsReplaced(t *testing.T) {
	t.Parallel()
	for name, p := range map[string]host.Protocol{"modsmart": modsmart.Protocol(), "smartbft": smartbft.Protocol()} {
		t.Run(name, func(t *testing.T) {
			expectAnotherProposer(t, p, func(a *adapter, _ blocks.Block) []byte {
				time.Sleep(a.config.EmptyInterval)
				return nil
			})
		})
	}
}

func TestLeaderThatOmitsSignaturesIsReplaced(t *testing.T) {
	expectAnotherProposer(t, modsmart.Protocol(), func(a *adapter, b blocks.Block) []byte {
		if last := a.view.Load(t.Context()).Last; last.PowerOf(b.Commit.Signatures) == last.Total() {
			b.Commit.Signatures[0] = nil
		}
		b.Signature = a.rules.Domain("block").Sign(a.config.Key, b.SignedContent())
		return blocks.Encode(b)
	})
}

func TestLeaderOwesEvidence(t *testing.T) {
	ctx := t.Context()
	n := newCluster(t, modsmart.Protocol(), 3).start(3, &journal{})
	n.reach(0)
	a := n.newAdapter(ctx)
	dutiesAfter := func(count int) []host.Request {
		for range count {
			payload := a.signedBlock(ctx, func(b *blocks.Block) { b.Extra = new(blocks.BlockExtra) })
			require.NoError(t, errorOf(a.Apply(ctx, consensus.Decided{Height: a.view.Load(ctx).Decision + 1, Payload: payload})))
		}
		duties, err := a.PendingRequests(ctx, 2)
		require.NoError(t, err)
		return duties
	}
	require.Empty(t, dutiesAfter(omissionsMax+1))
	require.NoError(t, a.evidence.accuse(ctx, twoHeaders(a.rules, 2, 1)))
	require.Empty(t, dutiesAfter(omissionsMax))
	duties := dutiesAfter(1)
	require.Len(t, duties, 1)
	require.Equal(t, duties, dutiesAfter(1))
	require.NoError(t, a.DropRequest(ctx, duties[0].ID))
	require.NotEqual(t, duties[0], dutiesAfter(0)[0])
}

// usurper proposes in each of its turns, with the earliest date that the others accept.
type usurper struct{ *adapter }

func (u usurper) Prepare(ctx context.Context, _ uint64, _ int) ([]byte, error) {
	s := u.view.Load(ctx)
	if s.Version < 2 {
		return u.adapter.Prepare(ctx, 0, 0)
	}
	votes, err := stm.Query(ctx, func(tx *stm.Tx) []blocks.Vote {
		votes, suffice := u.lastVotes(tx, s)
		tx.Check(suffice)
		return votes
	})
	if err != nil {
		return nil, err
	}
	at := max(s.Time+int64(u.config.Interval), time.Now().Add(-u.config.Timeout).UnixNano())
	b := blocks.Block{Height: s.Height + 1, Time: at, Previous: s.Hash, Proposer: u.config.Key.Public(), Commit: s.NewCommit(votes)}
	if b.Extra, err = u.newExtra(ctx, s); err != nil {
		return nil, err
	}
	b.Signature = u.rules.Domain("block").Sign(u.config.Key, b.SignedContent())
	return blocks.Encode(b), nil
}

// usurp makes a validator begin each round at once, so that the others' turns come before their blocks are due.
func usurp(c *host.Config) {
	a := c.App.(*adapter)
	c.App = usurper{a}
	c.Work = func(tx *stm.Tx) bool {
		_, suffice := a.lastVotes(tx, a.view.State(tx))
		return suffice
	}
	c.Pace = consensus.Pacemaker{First: 30 * time.Millisecond}
}

// startWithUsurper starts four validators, and returns a correct one. Validator 3 is faulty.
func startWithUsurper(c *cluster, gap time.Duration) *testNode {
	var n *testNode
	for i := range 3 {
		n = c.start(i, &journal{})
	}
	c.base.Interval = gap
	c.base.Protocol = rigged{c.base.Protocol, usurp}
	c.start(3, &journal{})
	return n
}

// usurpedOf8 returns how many of blocks 2 to 9 the faulty validator makes.
func usurpedOf8(c *cluster, gap time.Duration) (usurped int) {
	n := startWithUsurper(c, gap)
	n.reach(9)
	for height := int64(2); height <= 9; height++ {
		b, before, _, err := n.blocks.BlockAt(height)
		require.NoError(c, err)
		require.GreaterOrEqual(c, time.Duration(b.Time-before.Time), gap)
		if b.Proposer == testKey(3).Public() {
			usurped++
		}
	}
	return usurped
}

func TestEarlyRoundsTakeNobodysTurn(t *testing.T) {
	t.Parallel()
	c := newCluster(t, tendermint.Protocol(), 4)
	c.base.Timeout = 2 * time.Second
	c.base.Interval = 400 * time.Millisecond
	c.base.EnforceInterval = true
	require.LessOrEqual(t, usurpedOf8(c, c.base.Interval), 4)
}

func TestEarlyRoundsTakeNobodysTurnWithoutAnEnforcedPace(t *testing.T) {
	t.Parallel()
	c := newCluster(t, tendermint.Protocol(), 4)
	c.base.Timeout = 2 * time.Second
	c.base.Interval = time.Hour
	require.LessOrEqual(t, usurpedOf8(c, time.Nanosecond), 4)
}

// withholding is a network on which a node sends no votes.
type withholding struct{ host.Network }

func (w withholding) Open(ctx context.Context, peer p2p.PeerID, protocol string) (p2p.Stream, error) {
	if protocol == voteProtocol().Protocol().ID() {
		return nil, p2p.ErrGone
	}
	return w.Network.Open(ctx, peer, protocol)
}

// madeBy returns how many blocks of a range of heights a validator makes.
func (n *testNode) madeBy(i int, first, last int64) (count int) {
	for height := first; height <= last; height++ {
		n.reach(height)
		b, _, _, err := n.blocks.BlockAt(height)
		require.NoError(n.t, err)
		if b.Proposer == testKey(i).Public() {
			count++
		}
	}
	return count
}

// The faulty validator sends each signature a block late, so that the others keep waiting for it, and
// begins each round at once. With the default timing it must get no more than its turns.
func TestWithheldSignatureTakesNotEveryTurn(t *testing.T) {
	t.Parallel()
	c := newCluster(t, tendermint.Protocol(), 4)
	c.base.Timeout, c.base.Interval, c.base.EmptyInterval = 0, 0, 0
	var correct []*testNode
	for i := range 3 {
		correct = append(correct, c.start(i, &journal{}))
	}
	var faulty *adapter
	var previous []blocks.Vote
	c.wrap = func(n host.Network) host.Network { return withholding{n} }
	c.base.Committed = func(Status) {
		for _, n := range correct {
			_, _ = n.voting.receiveVotes(t.Context(), "node3", previous) // the node may have stopped
		}
		previous = []blocks.Vote{faulty.voting.votes.Load(t.Context())[testKey(3).Public()]}
	}
	c.base.Protocol = rigged{c.base.Protocol, func(c *host.Config) {
		faulty = c.App.(*adapter)
		usurp(c)
	}}
	c.start(3, &journal{})
	require.LessOrEqual(t, correct[0].madeBy(3, 4, 19), 5, "of 16 blocks, with a quarter of the power")
}

func TestProposerRarelyOmitsALateSignature(t *testing.T) {
	ctx := t.Context()
	c := newCluster(t, tendermint.Protocol(), 4)
	c.base.CommitWait = time.Hour
	n := c.start(0, &journal{})
	n.reach(0)
	a := n.newAdapter(ctx)
	var proposed []int64
	for range 2 * (lostTurnsMax + 1) {
		payload := a.signedBlock(ctx, func(b *blocks.Block) { b.Extra = new(blocks.BlockExtra) })
		require.NoError(t, errorOf(a.Apply(ctx, consensus.Decided{Height: a.view.Load(ctx).Decision + 1, Payload: payload})))
		s := a.view.Load(ctx)
		for i := 1; i < 3; i++ { // the signature of validator 3 is late
			v := testVote(a.rules, i, s.LastID())
			v.Result = a.voting.votes.Load(ctx)[testKey(0).Public()].Result
			require.NoError(t, a.voting.addVotes(ctx, v))
		}
		a.turnEnds = time.Now().Add(-c.base.Timeout)
		set(ctx, a.committedAt, a.turnEnds)
		for range 2 { // several turns for one block count once
			payload, err := a.Prepare(ctx, 0, 0)
			require.NoError(t, err)
			if len(payload) > 0 {
				proposed = append(proposed, s.Height)
				break
			}
		}
	}
	require.Equal(t, []int64{lostTurnsMax + 1, 2 * (lostTurnsMax + 1)}, proposed)
}

// pausedAfterBlock1 returns a single validator whose next block is due in an hour.
func pausedAfterBlock1(t *testing.T, p host.Protocol, enforced bool) (*cluster, *testNode) {
	c := newCluster(t, p, 1)
	c.base.Interval = time.Hour
	c.base.EnforceInterval = enforced
	n := c.start(0, &journal{})
	n.reach(1)
	return c, n
}

// earlyProposal returns what a node proposes at the end of its wait in a round that begins now.
func (n *testNode) earlyProposal() []byte {
	ctx := n.t.Context()
	n.reach(1)
	a := n.newAdapter(ctx)
	require.NoError(n.t, stm.Do(ctx, func(tx *stm.Tx) error {
		_, suffice := a.lastVotes(tx, a.view.State(tx))
		tx.Check(suffice)
		return nil
	}))
	set(ctx, a.committedAt, time.Now())
	require.ErrorAs(n.t, errorOf(a.Prepare(ctx, 0, 0)), new(*host.Later))
	a.turnEnds = a.turnEnds.Add(-n.config.Timeout / 2)
	payload, err := a.Prepare(ctx, 0, 0)
	require.NoError(n.t, err)
	return payload
}

func TestProposerKeepsItsTurn(t *testing.T) {
	onEveryProtocol(t, func(t *testing.T, p host.Protocol) {
		_, n := pausedAfterBlock1(t, p, true)
		require.Empty(t, n.earlyProposal(), "the others would hold a block back")
		if _, traits := p.Describe(); traits.Rotates {
			_, n = pausedAfterBlock1(t, p, false)
			require.Equal(t, traits.Speculates, len(n.earlyProposal()) == 0)
		}
	})
}

func TestCompetingProposerDatesItsBlockAhead(t *testing.T) {
	t.Parallel()
	c, n := pausedAfterBlock1(t, algorand.Protocol(), true)
	n.stop()
	c.base.Timeout = 2 * c.base.Interval
	n = c.startOn(0, n.config.App, n.config.Store)
	b, err := blocks.DecodeBlock(n.earlyProposal())
	require.NoError(t, err)
	require.Equal(t, c.base.Interval, time.Duration(b.Time-n.view.Load(t.Context()).Time))
}
