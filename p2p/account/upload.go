package account

import (
	"context"
	"io"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/gate"
)

// uploadBurst is how much unused time of the uplink is saved up.
const uploadBurst = time.Second

// greetingBytes is how much of a stream's start counts as its greeting.
const greetingBytes = 1 << 10

// uplink enforces Config.PublicUploadBytesPerSecond. Streams take turns of one piece each, so that a
// short message never waits for the whole of a long one. Greetings get every other turn, because a
// validator is public until it has proved itself.
type uplink struct {
	rate, pieceBytes int
	greetings, bulk  *gate.Semaphore // each lets one stream wait for turn
	turn             *gate.Semaphore
	paidUntil        time.Duration // by the clock's Elapsed; guarded by turn
}

func newUplink(rate int) *uplink {
	return &uplink{
		rate: rate, pieceBytes: min(max(rate/1000, 1<<10), 32<<10),
		greetings: gate.NewSemaphore(1), bulk: gate.NewSemaphore(1), turn: gate.NewSemaphore(1),
	}
}

// await returns once a stream may write some bytes. One that has ended meanwhile uses up nothing.
func (u *uplink) await(ctx context.Context, s p2p.Stream, bytes int) error {
	return u.turn.With(ctx, 1, func(ctx context.Context) error {
		if gone := stm.Do(ctx, s.Gone); gone != nil && gone != io.EOF { // after EOF the peer still reads
			return gone
		}
		now := env.ClockOf(ctx).Elapsed()
		u.paidUntil = max(u.paidUntil, now) + time.Duration(bytes)*time.Second/time.Duration(u.rate)
		if wait := u.paidUntil - now - uploadBurst; wait > 0 {
			return env.Sleep(ctx, wait)
		}
		return nil
	})
}

func (a *accounts) LimitUpload(ctx context.Context, s p2p.Stream, peer p2p.PeerID) p2p.Stream {
	if a.uplink.rate <= 0 {
		return s
	}
	var asked int64
	grant := func(bytes int) (int, error) {
		essential, err := stm.Query(ctx, func(tx *stm.Tx) bool { return a.cfg.Essential(tx, peer) })
		if essential || err != nil {
			return bytes, err
		}
		queue := a.uplink.bulk
		if asked+int64(bytes) <= greetingBytes {
			queue = a.uplink.greetings
		}
		bytes = min(bytes, a.uplink.pieceBytes)
		asked += int64(bytes)
		return bytes, queue.With(ctx, 1, func(ctx context.Context) error { return a.uplink.await(ctx, s, bytes) })
	}
	limited := &limitedStream{Stream: s, clock: env.ClockOf(ctx), grant: grant}
	if prober, ok := s.(p2p.Prober); ok {
		return limitedProber{limited, prober}
	}
	return limited
}

// limitedStream writes only what the uplink grants.
type limitedStream struct {
	p2p.Stream
	clock    env.Clock
	grant    func(bytes int) (int, error) // waits, and returns how many of them may be written
	deadline time.Time                    // for writing
}

type limitedProber struct {
	*limitedStream
	p2p.Prober
}

// Write implements p2p.Stream. Waiting puts off the deadline, because it is not the peer's fault.
func (s *limitedStream) Write(p []byte) (written int, _ error) {
	for written < len(p) {
		began := s.clock.Elapsed()
		granted, err := s.grant(len(p) - written)
		if err == nil && !s.deadline.IsZero() {
			err = s.SetWriteDeadline(s.deadline.Add(s.clock.Elapsed() - began))
		}
		if err != nil {
			return written, err
		}
		n, err := s.Stream.Write(p[written : written+granted])
		written += n
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

// SetWriteDeadline implements p2p.Stream.
func (s *limitedStream) SetWriteDeadline(t time.Time) error {
	s.deadline = t
	return s.Stream.SetWriteDeadline(t)
}

// Tap passes on that of a simulated stream, as a meter does.
func (s *limitedStream) Tap() func(*p2p.Session, table.Step) error {
	return (&meter{Stream: s.Stream}).Tap()
}
