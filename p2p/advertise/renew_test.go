package advertise

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

// holder is a peer that has advertised a body.
type holder struct {
	source    Source
	rate      int // bytes per second; 0 is unbounded
	essential bool
}

// counted is a source that counts how often it is asked.
type counted struct {
	Source
	asked *int
}

func (c counted) Body(tx *stm.Tx, id chain.Hash) ([]byte, bool) {
	tx.OnCommit(func() { *c.asked++ })
	return c.Source.Body(tx, id)
}

// forged is a source that answers every request with the same bytes.
type forged []byte

func (f forged) Body(*stm.Tx, chain.Hash) ([]byte, bool) { return f, true }

// offer connects the holders to c, a millisecond apart, so that they are asked in their order.
func (s stage) offer(c *Client, body []byte, holders ...holder) {
	for _, h := range holders {
		s.connect(c, idsOf(body), h)
		s.sleep(time.Millisecond)
	}
}

// connect starts the sessions with a holder that has advertised ids.
func (s stage) connect(c *Client, ids []chain.Hash, h holder) {
	mine, theirs := simnet.NewLink(s.ctx, simnet.Config{Latency: 10 * time.Millisecond, BytesPerSecond: h.rate}).Pipe()
	p := c.Peer()
	assert.NoError(s.t, s.advertise(p, ids...))
	conn := p2p.Conn{Stream: mine, Essential: func(context.Context) bool { return h.essential }}
	s.scope.Go("serve", func(ctx context.Context) error { _ = Serve(ctx, p2p.Conn{Stream: theirs}, h.source); return nil })
	s.scope.Go("fetch", func(ctx context.Context) error { _ = p.Fetch(ctx, conn); return nil })
}

// timeUntil returns how long it takes until us holds n bodies, or an hour.
func (s stage) timeUntil(us *shelf, n int) time.Duration {
	ctx, cancel := env.WithTimeout(s.ctx, time.Hour)
	defer cancel()
	began := env.Now(ctx)
	_ = us.holds(ctx, n)
	return env.Since(ctx, began)
}

func TestOnlyASlowRequestIsHedged(t *testing.T) {
	body := make([]byte, 256<<10)
	for rate, want := range map[int]int{100 << 10: 1, 20 << 10: 1, 12 << 10: 3} {
		onStage(t, func(s stage) {
			us, asked := newShelf(), 0
			h := holder{source: counted{newShelf(body), &asked}, rate: rate}
			s.offer(us.client(time.Second), body, h, h, h)
			assert.Less(t, s.timeUntil(us, 1), bodyLimit)
			assert.Equal(t, want, asked, "at %d bytes per second", rate)
		})
	}
}

func TestBestRateTellsASlowPeerUntilItHasDecayed(t *testing.T) {
	first, second := make([]byte, 1<<20), make([]byte, 1<<20+1)
	for pause, overtaken := range map[time.Duration]bool{time.Second: true, 10 * time.Minute: false} {
		onStage(t, func(s stage) {
			us, all := newShelf(), newShelf(first, second)
			c := us.client(0)
			s.offer(c, first, holder{source: all})
			s.sleep(pause)
			s.offer(c, second, holder{source: all, rate: 200 << 10}, holder{source: all})
			assert.Equal(t, overtaken, s.timeUntil(us, 2) < time.Second, "after %v", pause)
		})
	}
}

func TestManyHoldersThatFailCostOneRequest(t *testing.T) {
	body := make([]byte, BodyBytesMax)
	for name, bad := range map[string]holder{
		"late":  {source: newShelf(body), rate: 100 << 10},
		"wrong": {source: forged(body[:2<<20]), rate: 100 << 10},
	} {
		onStage(t, func(s stage) {
			us := newShelf()
			c := us.client(0)
			for range 10 {
				s.offer(c, body, bad)
			}
			s.sleep(40 * time.Second) // the first has failed, and the others have been asked
			s.offer(c, body, holder{source: newShelf(body)})
			assert.Less(t, s.timeUntil(us, 1), 3*time.Second, name)
			s.sleep(2 * bodyLimit)
			assert.Zero(t, c.inflow.Load(s.ctx).receiving, name)
		})
	}
}

func TestFailureDeniesRenewalForAMinuteAndNotToEssentialPeers(t *testing.T) {
	body := make([]byte, 1<<20)
	for name, c := range map[string]struct {
		pause     time.Duration
		essential bool
		asked     int
	}{"public": {time.Second, false, 3}, "later": {spentFor, false, 1}, "essential": {time.Second, true, 1}} {
		onStage(t, func(s stage) {
			us, asked := newShelf(), 0
			client := us.client(time.Second)
			s.offer(client, body, holder{source: forged(body[:100<<10]), rate: 100 << 10})
			s.sleep(2*time.Second + c.pause)
			h := holder{counted{newShelf(body), &asked}, 100 << 10, c.essential}
			s.offer(client, body, h, h, h)
			assert.Less(t, s.timeUntil(us, 1), bodyLimit, name)
			assert.Equal(t, c.asked, asked, name)
		})
	}
}

// A peer could otherwise hold a body behind one of its own, say that it is gone, and begin again.
func TestBodyThatARenewedRequestLeavesOutIsDeniedRenewal(t *testing.T) {
	own, body := make([]byte, 100<<10), make([]byte, 1<<20)
	onStage(t, func(s stage) {
		us, asked := newShelf(), 0
		client := us.client(time.Second)
		s.connect(client, idsOf(own, body), holder{source: newShelf(own), rate: 100 << 10})
		s.sleep(3 * time.Second)
		h := holder{source: counted{newShelf(body), &asked}, rate: 100 << 10}
		s.offer(client, body, h, h, h)
		assert.Less(t, s.timeUntil(us, 2), bodyLimit)
		assert.Equal(t, 3, asked)
	})
}

func TestExpiredDenialsAreForgotten(t *testing.T) {
	onStage(t, func(s stage) {
		c := newClaims("test")
		for i := range 10 {
			held, err := stm.Query(s.ctx, func(tx *stm.Tx) int { c.spend(tx, []chain.Hash{{byte(i)}}); return c.spent.Len(tx) })
			assert.NoError(t, err)
			assert.Equal(t, min(i+1, 2), held)
			s.sleep(spentFor / 2)
		}
	})
}

type (
	unprobed struct{ p2p.Stream }
	probed   struct{ p2p.Stream }
)

func (probed) Probe() error { return p2p.ErrGone }

func TestMeterOffersProbeOnlyIfItsStreamDoes(t *testing.T) {
	onStage(t, func(s stage) {
		stream, _ := p2ptest.Pipe(s.ctx)
		assert.NotImplements(t, (*p2p.Prober)(nil), metered(unprobed{stream}, nil))
		assert.Equal(t, p2p.ErrGone, metered(probed{stream}, nil).(p2p.Prober).Probe())
	})
}
