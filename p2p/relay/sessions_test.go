package relay_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/keepalive"
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/p2p/relay"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// pipe runs the two sides of a session. The result receives the error of ours.
func (p *pair) pipe(ours, theirs func(context.Context, p2p.Conn) error, c p2p.Conn) *error {
	ended := new(error)
	var far p2p.Stream
	c.Stream, far = p2ptest.Pipe(p.ctx)
	p.scope.Go("ours", func(ctx context.Context) error {
		*ended = ours(ctx, c)
		return nil
	})
	p.scope.Go("theirs", func(ctx context.Context) error {
		_ = theirs(ctx, p2p.Conn{Stream: far})
		return nil
	})
	return ended
}

func keepSilent(ctx context.Context, _ p2p.Conn) error { return env.Sleep(ctx, time.Hour) }

func TestHoldsBackFollowsTheTrustOfEachHeader(t *testing.T) {
	withPair(t, chainsel.Config[int]{K: 8}, func(p *pair) {
		p.extend(p.ours, 4, 1)
		p.extend(p.theirs, 5, 0)
		r, trusted := relay.New(p.scope, p.ours, relay.Config{}), true
		p.pipe(r.Sessions[0].Start, relay.Blocks(p.scope, p.theirs)[0].Serve, p2p.Conn{
			Essential: func(context.Context) bool { return true },
			Light:     func(context.Context) bool { return !trusted },
		})
		for _, trusted = range []bool{true, false, true} {
			p.extend(p.theirs, 1, 0)
			p.heightAfter(time.Second)
			assert.Equal(t, trusted, must(stm.Query(p.ctx, r.HoldsBack)))
		}
	})
}

func TestBetterChainIsKeptWhileItsBodiesAreOnlyLate(t *testing.T) {
	withPair(t, chainsel.Config[int]{K: 8}, func(p *pair) {
		p.extend(p.theirs, 100, 0) // beyond the lookahead
		r := relay.New(p.scope, p.ours, relay.Config{})
		headers := p.pipe(r.Sessions[0].Start, relay.Blocks(p.scope, p.theirs)[0].Serve, p2p.Conn{})
		for range 12 { // whenever one times out, there is another
			p.pipe(r.Sessions[1].Start, keepSilent, p2p.Conn{})
			p.heightAfter(10 * time.Second)
		}
		assert.NoError(t, *headers)
	})
}

func TestOnlyTheDecliningPeerIsGivenUp(t *testing.T) {
	withPair(t, chainsel.Config[int]{K: 8}, func(p *pair) {
		p.extend(p.theirs, 8, 0)
		r, theirs := relay.New(p.scope, p.ours, relay.Config{}), relay.Blocks(p.scope, p.theirs)
		other := p.pipe(r.Sessions[0].Start, theirs[0].Serve, p2p.Conn{Peer: "other"})
		declining := p.pipe(r.Sessions[0].Start, theirs[0].Serve, p2p.Conn{Peer: "declining"})
		p.heightAfter(time.Millisecond) // so that no check falls on the instant of a retry
		p.pipe(r.Sessions[1].Start, declineAll, p2p.Conn{Peer: "declining"})
		p.heightAfter(59 * time.Second)
		assert.NoError(t, *declining)
		p.heightAfter(2 * time.Second)
		assert.ErrorIs(t, *declining, chainsel.ErrNotFound)
		assert.NoError(t, *other)
	})
}

func TestDecliningPeerIsKeptWhileOurChainGrows(t *testing.T) {
	withPair(t, chainsel.Config[int]{K: 8}, func(p *pair) {
		p.declines = true
		p.extend(p.theirs, 40, 0)
		p.connect()
		for range 4 {
			p.heightAfter(25 * time.Second)
			p.extend(p.ours, 1, 0)
		}
		assert.NoError(t, p.failures)
	})
}

func TestHeaderMayBeThirtySecondsEarly(t *testing.T) {
	for early, ends := range map[time.Duration]bool{30 * time.Second: false, 31 * time.Second: true} {
		withPair(t, chainsel.Config[int]{K: 8}, func(p *pair) {
			p.config.SlotStart = chain.Genesis{Start: env.Now(p.ctx), SlotLength: early}.SlotStart
			p.extend(p.theirs, 1, 0)
			p.connect()
			p.heightAfter(time.Second)
			assert.Equal(t, ends, p.failures != nil, early)
		})
	}
}

func TestInvalidHeaderIsBlamedBeforeItsSlot(t *testing.T) {
	var invalid error
	withPair(t, chainsel.Config[int]{K: 8, CheckHeader: func(*chain.Header) error { return invalid }}, func(p *pair) {
		p.config.SlotStart = chain.Genesis{Start: env.Now(p.ctx), SlotLength: time.Hour}.SlotStart
		p.extend(p.theirs, 1, 0)
		invalid = errors.New("invalid")
		p.connect()
		p.heightAfter(time.Second)
		assert.True(t, isViolation(p.failures))
	})
}

func TestKeepaliveNoticesASilentPeer(t *testing.T) {
	withPair(t, chainsel.Config[int]{K: 8}, func(p *pair) {
		session := relay.Blocks(p.scope, p.ours)[2]
		assert.Equal(t, keepalive.Protocol().ID(), session.Protocol.ID())
		answered := p.pipe(session.Start, session.Serve, p2p.Conn{})
		silent := p.pipe(session.Start, keepSilent, p2p.Conn{})
		p.heightAfter(5 * time.Minute)
		assert.NoError(t, *answered)
		assert.Error(t, *silent)
	})
}

func TestLookaheadEndsAtKPlus64Blocks(t *testing.T) {
	for beyond, reported := range map[byte]bool{71: false, 72: true} {
		short, long := &member{weights: []byte{200}}, new(member)
		for weight := range 1 + beyond {
			long.weights = append(long.weights, weight)
		}
		meet(t, short, long)
		assert.Equal(t, reported, errors.Is(short.failures, relay.ErrLookahead), beyond)
	}
}

// picky is a ledger whose Check returns an error.
type picky struct {
	member
	checkErr error
}

func (l *picky) Check(int, int) (int, error) { return 0, l.checkErr }

func (p *pair) pool(l *picky) *mempool.Pool[int, int] {
	return must(mempool.Open(p.ctx, p.scope, mempool.Config[int, int]{
		Ledger: l, Store: store.NewMemory(), Selection: p.ours.Selected, Block: p.ours.Block, K: 8, Limits: l.limits,
	}))
}

func TestOnlyASignatureThatParseRefusesIsBlamed(t *testing.T) {
	for _, ledger := range []*picky{{member: member{txErr: errors.New("unknown version")}}, {checkErr: sign.ErrSignature}} {
		withPair(t, chainsel.Config[int]{K: 8}, func(p *pair) {
			theirs := p.pool(new(picky))
			must(theirs.Submit(p.ctx, []byte{1}))
			ended := p.pipe(relay.Transactions(p.pool(ledger)).Start, relay.Transactions(theirs).Serve, p2p.Conn{Peer: "p"})
			p.heightAfter(time.Second)
			assert.NoError(t, *ended)
		})
	}
}

func TestEndedSessionFreesItsFollower(t *testing.T) {
	withPair(t, chainsel.Config[int]{K: 8, FollowersMax: 1}, func(p *pair) {
		serve := relay.Blocks(p.scope, p.ours)[0].Serve
		leave := func(ctx context.Context, c p2p.Conn) error {
			defer c.Stream.Reset(p2p.CodeShutdown)
			return env.Sleep(ctx, 2*time.Second)
		}
		for range 2 {
			first := p.pipe(serve, leave, p2p.Conn{})
			p.heightAfter(time.Second)
			second := p.pipe(serve, leave, p2p.Conn{})
			p.heightAfter(time.Minute)
			assert.ErrorAs(t, *first, new(*p2p.ResetError))
			assert.ErrorIs(t, *second, chainsel.ErrLimit)
		}
	})
}

func TestTransactionFillsItsPeersLaneAndIsNotSentBack(t *testing.T) {
	withPair(t, chainsel.Config[int]{K: 8}, func(p *pair) {
		ours, theirs, restarted := p.pool(new(picky)), p.pool(new(picky)), p.pool(new(picky))
		must(theirs.Submit(p.ctx, []byte{1}))
		session, c := relay.Transactions(ours), p2p.Conn{Peer: "p"}
		p.pipe(session.Serve, relay.Transactions(restarted).Start, c)
		p.heightAfter(time.Second)
		p.pipe(session.Start, relay.Transactions(theirs).Serve, c)
		p.heightAfter(time.Second)
		assert.Equal(t, 1, must(stm.Query(p.ctx, func(tx *stm.Tx) int {
			count, _ := ours.Lane("p").Held(tx)
			return count
		})))
		assert.Zero(t, must(stm.Query(p.ctx, restarted.Snapshot)).Len)
		p.pipe(session.Serve, relay.Transactions(restarted).Start, c)
		p.heightAfter(time.Second)
		assert.Equal(t, 1, must(stm.Query(p.ctx, restarted.Snapshot)).Len, "a new session is told of everything")
	})
}

func TestTransactionOver256KiBIsNeverRelayed(t *testing.T) {
	withPair(t, chainsel.Config[int]{K: 8}, func(p *pair) {
		roomy := &picky{member: member{limits: mempool.Limits{TxBytesMax: 1 << 20}}}
		ours, theirs := p.pool(roomy), p.pool(roomy)
		must(theirs.Submit(p.ctx, make([]byte, 256<<10+1)))
		must(theirs.Submit(p.ctx, make([]byte, 256<<10)))
		ended := p.pipe(relay.Transactions(ours).Start, relay.Transactions(theirs).Serve, p2p.Conn{Peer: "p"})
		p.heightAfter(time.Second)
		assert.NoError(t, *ended)
		assert.Equal(t, 1, must(stm.Query(p.ctx, ours.Snapshot)).Len)
	})
}
