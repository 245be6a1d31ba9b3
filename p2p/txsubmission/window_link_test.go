package txsubmission

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

// numbered is an endless source of transactions of 150 bytes, numbered from 1, and the sink that pulls them.
type numbered struct {
	isKnown, isRefused, isMissing func(number int) bool // nil: none is

	numbers   map[chain.Hash]int
	announced int
	verified  int // the last number that VerifyBatch saw
	accepted  []int
	refused   int
	batchMax  int
	tap       tap
}

func (e *numbered) raw(number int) []byte { return transaction(number, 0, 150) }

func numberOf(raw []byte) int { return int(binary.BigEndian.Uint32(raw)) }

func (e *numbered) After(_ *stm.Tx, ticket uint64) (uint64, chain.Hash, int, bool) {
	number := int(ticket) + 1
	id := chain.HashOf(e.raw(number))
	e.numbers[id], e.announced = number, max(e.announced, number)
	return ticket + 1, id, 150, true
}

func (e *numbered) Urgent(*stm.Tx, uint64) bool { return true }

func (e *numbered) Bytes(_ *stm.Tx, id chain.Hash) ([]byte, bool) {
	return e.raw(e.numbers[id]), e.isMissing == nil || !e.isMissing(e.numbers[id])
}

func (e *numbered) Has(_ *stm.Tx, id chain.Hash) bool {
	return e.isKnown != nil && e.isKnown(e.numbers[id])
}

func (e *numbered) Room(*stm.Tx, int) bool { return true }

func (e *numbered) VerifyBatch(raws [][]byte) {
	if len(raws) > 0 {
		e.verified, e.batchMax = numberOf(raws[len(raws)-1]), max(e.batchMax, len(raws))
	}
}

func (e *numbered) Offer(_ context.Context, raw []byte) error {
	switch number := numberOf(raw); {
	case number > e.verified:
		return errMalformed
	case e.isRefused != nil && e.isRefused(number):
		e.refused++
		return errRefused
	default:
		e.accepted = append(e.accepted, number)
		return nil
	}
}

// pullFor runs one session for 5 s, with 100 ms per round trip. A bandwidth of 0 is unlimited.
func (e numbered) pullFor(t *testing.T, bytesPerSecond int) *numbered {
	e.numbers = map[chain.Hash]int{}
	cfg := config(nil)
	cfg.Sink = func(p2p.PeerID) Sink { return &e }
	c := client(cfg)
	r := sim.Run(1, func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			link := simnet.Config{Latency: 50 * time.Millisecond, BytesPerSecond: bytesPerSecond, WindowBytes: 256 << 10}
			a, b := simnet.NewLink(ctx, link).Pipe()
			e.tap = tap{Stream: a, bytesMax: RequestBytesMax}
			s.Go("server", func(ctx context.Context) error { return Serve(ctx, p2p.Conn{Peer: "client", Stream: b}, &e) })
			s.Go("client", func(ctx context.Context) error { return c.Pull(ctx, p2p.Conn{Peer: "server", Stream: &e.tap}) })
			return errors.Join(env.Sleep(ctx, 5*time.Second), errEnough)
		})
	})
	require.ErrorIs(t, r.Err, errEnough)
	require.NotErrorIs(t, r.Err, errMalformed, "a transaction was offered before VerifyBatch saw it")
	require.NoError(t, e.tap.err)
	require.True(t, slices.IsSorted(e.accepted))
	return &e
}

// withSmallWindow is what pullFor would bring if the window never grew: one window per two round trips.
const withSmallWindow = 25 * windowMin

func TestWindowGrowsOnALongLink(t *testing.T) {
	e := numbered{}.pullFor(t, 0)
	require.Greater(t, len(e.accepted), 13*withSmallWindow)
	require.Equal(t, len(e.accepted), e.accepted[len(e.accepted)-1], "none is left out")
	require.Equal(t, verifyMax, e.batchMax)
}

func TestWindowLeavesRoomOnASlowLink(t *testing.T) {
	const bandwidth = 500_000
	e := numbered{}.pullFor(t, bandwidth)
	require.Greater(t, len(e.accepted), withSmallWindow*5/4)
	require.Less(t, len(e.accepted)*150, 5*bandwidth/3)
}

func TestWindowGivesAUselessPeerNoMore(t *testing.T) {
	for name, e := range map[string]numbered{
		"all refused":  {isRefused: func(int) bool { return true }},
		"half refused": {isRefused: func(n int) bool { return n%2 == 0 }},
		"all known":    {isKnown: func(int) bool { return true }},
		"mostly known": {isKnown: func(n int) bool { return n%8 != 0 }},
	} {
		t.Run(name, func(t *testing.T) {
			require.InDelta(t, windowMin, e.pullFor(t, 0).tap.widest, 1)
		})
	}
}

func TestWindowShrinksWhenAPeerTurnsUseless(t *testing.T) {
	const useful = 1984 // windows of 64 to 1024
	e := numbered{isRefused: func(n int) bool { return n > useful }}.pullFor(t, 0)
	require.Len(t, e.accepted, useful)
	require.GreaterOrEqual(t, e.refused, WindowMax)
	require.LessOrEqual(t, e.refused, WindowMax+5*windowMin, "then one small window for each pause of 1 s")
}

func TestWindowPausesForAPeerThatWithholdsTransactions(t *testing.T) {
	const useful = 1984
	e := numbered{isMissing: func(n int) bool { return n > useful }}.pullFor(t, 0)
	honest := numbered{}.pullFor(t, 0)
	require.Len(t, e.accepted, useful)
	require.Less(t, e.announced-useful, honest.announced/2)
}

func TestWindowRecoversOnASlowerRoute(t *testing.T) {
	w, now := adaptiveWindow{}, time.Unix(1, 0)
	run := func(roundTrip, length time.Duration) int {
		for end := now.Add(length); now.Before(end); now = now.Add(roundTrip) {
			for range w.size() {
				w.accepted()
			}
			w.replied(now, now.Add(roundTrip))
		}
		return w.size()
	}
	require.Equal(t, WindowMax, run(20*time.Millisecond, time.Second))
	require.Equal(t, windowMin, run(200*time.Millisecond, fastestPeriod))
	require.Equal(t, WindowMax, run(200*time.Millisecond, fastestPeriod+5*time.Second))
}

// A window that has shrunk below the pending IDs has no room to ask for more.
func TestNoRequestForIDsWhileTheWindowIsOverfull(t *testing.T) {
	p := pull{settled: 500, pending: make([]Announced, 500)}
	require.False(t, p.short())
	p.pending = p.pending[:windowMin/2]
	require.True(t, p.short())
}
