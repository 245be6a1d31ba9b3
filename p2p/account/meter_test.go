package account_test

import (
	"context"
	"errors"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/account"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

// stub is a stream that fills every read and takes every write, each after a delay.
type stub struct {
	p2p.Stream
	ctx              context.Context
	delay            time.Duration
	gone, writeError error

	writes          []int
	watched         bool
	readBy, writeBy time.Time
}

func (s *stub) Read(p []byte) (int, error) { return len(p), env.Sleep(s.ctx, s.delay) }

func (s *stub) Write(p []byte) (int, error) {
	s.writes = append(s.writes, len(p))
	if s.writeError != nil {
		return 1, s.writeError
	}
	return s.Read(p)
}

func (s *stub) Watch()             { s.watched = true }
func (s *stub) Gone(*stm.Tx) error { return s.gone }

func (s *stub) SetReadDeadline(t time.Time) error {
	s.readBy = t
	return nil
}

func (s *stub) SetWriteDeadline(t time.Time) error {
	s.writeBy = t
	return nil
}

// books are accounts in a simulation.
type books struct {
	*account.Accounts
	t   *testing.T
	ctx context.Context
}

func withBooks(t *testing.T, cfg account.Config, script func(books)) {
	assert.NoError(t, sim.Run(1, func(ctx context.Context) error {
		b := books{account.New(cfg), t, ctx}
		b.sleep(time.Hour) // no session begins at time zero
		script(b)
		return nil
	}).Err)
}

func (b books) sleep(d time.Duration) { assert.NoError(b.t, env.Sleep(b.ctx, d)) }

func (b books) open(peer p2p.PeerID, ours bool) (p2p.Stream, func()) {
	return b.Open(b.ctx, &stub{ctx: b.ctx}, account.Usage{Peer: peer, Ours: ours})
}

// move calls a Read or a Write, and returns how long that took.
func (b books) move(f func([]byte) (int, error), bytes int) time.Duration {
	began := env.Now(b.ctx)
	n, err := f(make([]byte, bytes))
	assert.NoError(b.t, err)
	assert.Equal(b.t, bytes, n)
	return env.Since(b.ctx, began)
}

func (b books) sessions() []account.Usage {
	return stm.Peek(b.ctx, b.Sessions)
}

// load returns the part of a second's capacity that, used just now, would give the peer's load.
func (b books) load(peer p2p.PeerID) float64 {
	load := stm.Peek(b.ctx, func(tx *stm.Tx) float64 { return b.Load(tx, peer) })
	return load / math.Ln2
}

func TestHandlingLeavesOutWritingAndWaiting(t *testing.T) {
	withBooks(t, account.Config{}, func(b books) {
		raw := &stub{ctx: b.ctx, delay: 10 * time.Second}
		s, end := b.Open(b.ctx, raw, account.Usage{Peer: "p", Protocol: "echo", Read: 99, Waited: time.Hour, Ours: true})
		defer end()
		b.move(s.Read, 100)
		b.sleep(time.Second) // handling
		b.move(s.Write, 7)
		b.sleep(2 * time.Second) // handling
		s.Watch()
		b.sleep(20 * time.Second)
		b.move(s.Write, 3)
		b.sleep(4 * time.Second)
		b.move(s.Read, 0)
		b.sleep(8 * time.Second)
		b.move(s.Read, 50)
		s.Watch()
		want := account.Usage{Peer: "p", Protocol: "echo", Ours: true, Read: 150, Written: 10, Handling: 3 * time.Second, HeldBytes: 50}
		assert.Equal(t, []account.Usage{want}, b.sessions())
		assert.True(t, raw.watched)
	})
}

func TestLoadIsTheLargerShareAndHalvesEverySecond(t *testing.T) {
	for _, c := range []struct {
		cfg      account.Config
		bytes    int
		handling time.Duration
		want     float64
	}{
		{account.Config{}, 1 << 20, time.Millisecond, 1.0 / 64},
		{account.Config{}, 1 << 20, time.Second, 1.0 / 4},
		{account.Config{Handling: 10}, 1, time.Second, 1.0 / 10},
	} {
		withBooks(t, c.cfg, func(b books) {
			ctx, cancel := env.WithCancel(b.ctx)
			s, end := b.Open(ctx, &stub{ctx: ctx}, account.Usage{Peer: "p"})
			b.move(s.Read, c.bytes)
			b.sleep(c.handling)
			cancel()
			end()
			assert.Empty(t, b.sessions())
			assert.InEpsilon(t, c.want, b.load("p"), 1e-9)
			b.sleep(time.Second)
			assert.InEpsilon(t, c.want/2, b.load("p"), 1e-9)
		})
	}
}

func TestSessionsAreListedInOrderWhileTheyRun(t *testing.T) {
	withBooks(t, account.Config{}, func(b books) {
		want := []account.Usage{{Peer: "a", Protocol: "y"}, {Peer: "a", Protocol: "z"}, {Peer: "b", Protocol: "w"}, {Peer: "c", Protocol: "x", Ours: true}}
		for _, i := range []int{1, 2, 0} {
			b.Open(b.ctx, new(stub), want[i])
		}
		over := errors.New("over")
		assert.Equal(t, over, b.Count("x")(func(context.Context, p2p.Conn) error {
			assert.Equal(t, want, b.sessions())
			return over
		})(b.ctx, p2p.Conn{Peer: "c", Stream: new(stub)}))
		assert.Equal(t, want[:3], b.sessions())
	})
}

func TestQueryLagsByAThousandthOrTenSeconds(t *testing.T) {
	withBooks(t, account.Config{BytesPerSecond: 1e6}, func(b books) {
		s, _ := b.open("p", false)
		for i, step := range []struct {
			pause        time.Duration
			bytes, shown int
		}{{0, 999, 0}, {0, 1, 1000}, {10*time.Second - 1, 1, 1000}, {1, 1, 1002}, {time.Second, 1, 1002}} {
			b.sleep(step.pause)
			b.move(s.Write, step.bytes)
			assert.EqualValues(t, step.shown, b.sessions()[0].Written, i)
		}
	})
}

func TestGreedIsReportedAfterEachMinuteOfWaits(t *testing.T) {
	var greedy []p2p.PeerID
	cfg := account.Config{BytesPerSecond: 1, Greedy: func(_ context.Context, p p2p.PeerID) { greedy = append(greedy, p) }}
	withBooks(t, cfg, func(b books) {
		s, _ := b.open("p", false)
		for waits := 1; waits <= 120; waits++ {
			assert.Equal(t, time.Second, b.move(s.Write, 100), "the longest wait")
			assert.Len(t, greedy, waits/60)
		}
		assert.Equal(t, []p2p.PeerID{"p", "p"}, greedy)
		assert.Equal(t, 2*time.Minute, b.sessions()[0].Waited)
	})
}

func TestWaitPutsOffTheReadDeadline(t *testing.T) {
	withBooks(t, account.Config{BytesPerSecond: 1}, func(b books) {
		raw := &stub{ctx: b.ctx}
		s, _ := b.Open(b.ctx, raw, account.Usage{Peer: "p"})
		b.move(s.Read, 100)
		assert.Equal(t, time.Second, b.move(s.Read, 100))
		assert.Zero(t, raw.readBy)
		by := env.Now(b.ctx)
		assert.NoError(t, s.SetReadDeadline(by))
		for range 2 {
			by = by.Add(b.move(s.Read, 100))
			assert.Equal(t, by, raw.readBy)
		}
	})
}

func TestOurSessionIsChargedOnlyWhileItIsPushed(t *testing.T) {
	withBooks(t, account.Config{BytesPerSecond: 1}, func(b books) {
		s, end := b.open("p", true)
		pushed := false
		account.MeterPushed(s, func() bool { return pushed })
		account.MeterPushed(new(stub), nil) // does nothing
		assert.Zero(t, b.move(s.Write, 100))
		assert.Zero(t, b.load("p"))
		pushed = true
		assert.Equal(t, time.Second, b.move(s.Write, 100))
		end()
		assert.Empty(t, b.sessions())
		for ours, wait := range map[bool]time.Duration{true: 0, false: time.Second} {
			began := env.Now(b.ctx)
			b.open("p", ours)
			assert.Equal(t, wait, env.Since(b.ctx, began))
		}
	})
}

// probing is a stream with the optional methods.
type probing struct{ stub }

func (p *probing) Probe() error { return p.gone }

func (p *probing) Tap() func(*p2p.Session, table.Step) error {
	return func(*p2p.Session, table.Step) error { return p.gone }
}

func TestWrappedStreamKeepsItsOptionalMethods(t *testing.T) {
	type tapped interface {
		Tap() func(*p2p.Session, table.Step) error
	}
	for _, limit := range []int{0, 1000} {
		accounts := account.New(account.Config{PublicUploadBytesPerSecond: limit})
		plain, _ := accounts.Open(t.Context(), new(stub), account.Usage{})
		assert.NotImplements(t, (*p2p.Prober)(nil), plain)
		assert.Nil(t, plain.(tapped).Tap())
		full, _ := accounts.Open(t.Context(), &probing{stub{gone: p2p.ErrGone}}, account.Usage{})
		assert.Equal(t, p2p.ErrGone, full.(p2p.Prober).Probe())
		assert.Equal(t, p2p.ErrGone, full.(tapped).Tap()(nil, table.Step{}))
	}
}

func TestEveryWaitEndsWithItsContext(t *testing.T) {
	withBooks(t, account.Config{BytesPerSecond: 1}, func(b books) {
		ended, cancel := env.WithCancel(b.ctx)
		cancel()
		began := env.Now(b.ctx)
		for range 2 { // the second session would wait as it opens
			s, _ := b.Open(ended, &stub{ctx: b.ctx}, account.Usage{Peer: "p"})
			b.move(s.Write, 100)
		}
		assert.Equal(t, began, env.Now(b.ctx))
	})
}

func TestPeerWaitsForThoseOfItsClassAndAbove(t *testing.T) {
	cfg := account.Config{
		BytesPerSecond: 1000, PublicUploadBytesPerSecond: 1 << 20,
		Essential: func(_ *stm.Tx, p p2p.PeerID) bool { return p != "public" },
		Trusted:   func(_ *stm.Tx, p p2p.PeerID) bool { return p == "trusted" },
	}
	ranked := []p2p.PeerID{"public", "light", "trusted"}
	for i, first := range ranked {
		for j, second := range ranked {
			withBooks(t, cfg, func(b books) {
				a, _ := b.open(first, false)
				c, _ := b.open(second, false)
				assert.Zero(t, b.move(a.Write, 1000))
				assert.Equal(t, i >= j, b.move(c.Write, 1000) > 0, "%s after %s", second, first)
			})
		}
	}
	withBooks(t, cfg, func(b books) {
		assert.Zero(t, b.move(b.LimitUpload(b.ctx, &stub{ctx: b.ctx}, "light").Write, 2<<20), "only public peers are capped")
	})
}
