package node

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/trust"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

const (
	// readersMax is the number of places for public peers, and also of those for trusted ones.
	readersMax = 4
	// lightReadersMax is the number of further places for light validators.
	lightReadersMax = 2
	// readerIdle is how long a reader may read nothing while another needs its place.
	readerIdle = 10 * time.Second
	// readerRest is how long a place and its peer rest if over skippedPerSent times as much was
	// skipped as sent. A correct peer skips only the parts that it has from elsewhere.
	readerRest     = 10 * time.Second
	skippedPerSent = 2 * sourcesMax
	// restPerSkip is how many times as long as its skips such a place rests, if that is longer.
	restPerSkip = 4
)

// readerPlaces bounds the sessions, of both snapshot protocols, for which a state is being encoded.
// With Config.States a snapshot is not stored as bytes, so each reader costs an encoder, and any
// peer may ask for one. A plain limit would not do. Readers could occupy it without reading. They
// could also ask only for the last part, so that the node encodes a whole state at almost no cost
// to them.
//
//  1. open takes a place before it opens the snapshot. Each trust.Class of peers has its own
//     places. If all are taken, the newcomer evicts the reader that has been idle for longest, or
//     gets chainsel.ErrLimit.
//  2. A placedState notes the time of reads, and counts the bytes that it encodes and skips.
//  3. At the end of the session, detach stops the encoder and leaves the place. If nearly all bytes
//     were skipped, the place rests: it stays taken for restPerSkip times as long as the skips
//     took, and at least for readerRest. The peer gets no other place for readerRest.
//
// take counts, evicts and inserts in one transaction, so concurrent sessions cannot exceed a limit.
// It also removes the places whose rest is over, so no task has to. The long rest belongs to the
// place, so a peer cannot escape it with a new identity. A correct peer skips only the parts that
// its other sources send, and skippedPerSent leaves room for those.
//
// Invariants:
//
//   - No class exceeds its limit or takes another's places: take counts only equals
//     (TestEachClassOfReadersHasItsOwnPlaces).
//   - Only a reader that has been idle for over readerIdle is evicted, and its stream is reset. A
//     state that is still being opened does not count as idle: take and longestIdle
//     (TestOnlyTheLongestIdleReaderLosesItsPlace).
//   - A reader that makes progress is not idle: Read calls touch
//     (TestReaderIsIdleFromItsLastReadToWithinASecond).
//   - Skipping most of a state costs a rest: the ratio in detach, and peerRests in take
//     (TestReaderThatSkipsMostOfAStateRests).
//   - A resting place counts as taken: take removes it only after placeRest.place
//     (TestReaderNeedsAFreePlaceAndNoRest).
//   - A snapshot that fails to open, or needs no encoder, keeps no place: open leaves it at once
//     (TestSnapshotThatIsNotEncodedKeepsNoPlace).
type readerPlaces struct{ taken stm.Var[[]*readerPlace] }

type readerPlace struct {
	conn     p2p.Conn
	class    trust.Class
	lastRead stm.Var[time.Time]  // zero while the state is being opened, and after the session
	rest     stm.Var[*placeRest] // nil during the session
}

// placeRest has the times of the monotonic clock until which a place and its last peer rest.
type placeRest struct{ place, peer time.Duration }

// take returns a place, or chainsel.ErrLimit. If all are taken, it resets the session that has been
// idle for the longest time.
func (r *readerPlaces) take(ctx context.Context, c p2p.Conn) (*readerPlace, error) {
	place := &readerPlace{conn: c, class: trust.OfConn(ctx, c)}
	limit := readersMax
	if place.class == trust.Light {
		limit = lightReadersMax
	}
	now := env.Now(ctx)
	elapsed := env.ClockOf(ctx).Elapsed()
	evicted, err := stm.Atomically(ctx, func(tx *stm.Tx) (evicted *readerPlace, _ error) {
		taken := slices.DeleteFunc(slices.Clone(r.taken.Get(tx)), func(p *readerPlace) bool {
			rest := p.rest.Get(tx)
			return rest != nil && elapsed >= rest.place
		})
		peerRests := slices.ContainsFunc(taken, func(p *readerPlace) bool {
			rest := p.rest.Get(tx)
			return p.conn.Peer == c.Peer && rest != nil && elapsed < rest.peer
		})
		if peerRests {
			return nil, fmt.Errorf("%w: the peer has skipped most of a state within %v", chainsel.ErrLimit, readerRest)
		}
		equals := slices.DeleteFunc(slices.Clone(taken), func(p *readerPlace) bool { return p.class != place.class })
		if len(equals) >= limit {
			if evicted = longestIdle(tx, equals, now.Add(-readerIdle)); evicted == nil {
				return nil, fmt.Errorf("%w: all %d places for readers are taken", chainsel.ErrLimit, limit)
			}
		}
		r.taken.Set(tx, append(slices.DeleteFunc(taken, func(p *readerPlace) bool { return p == evicted }), place))
		return evicted, nil
	})
	if evicted != nil {
		evicted.conn.Stream.Reset(p2p.CodeShutdown)
	}
	return place, err
}

// longestIdle returns nil if all readers have read since a time.
func longestIdle(tx *stm.Tx, places []*readerPlace, since time.Time) (idle *readerPlace) {
	for _, p := range places {
		if at := p.lastRead.Get(tx); !at.IsZero() && at.Before(since) {
			idle = p
			since = at
		}
	}
	return idle
}

// open opens a snapshot in a place. If its state has to be encoded, that is a *placedState.
func (r *readerPlaces) open(ctx context.Context, session *registry.Scope, c p2p.Conn, open func() (chain.Snapshot, error)) (chain.Snapshot, error) {
	place, err := r.take(ctx, c)
	if err != nil {
		return chain.Snapshot{}, err
	}
	leave := func(rest time.Duration) {
		place.lastRead.Store(ctx, time.Time{})
		now := env.ClockOf(ctx).Elapsed()
		place.rest.Store(ctx, &placeRest{place: now + rest, peer: now + min(rest, readerRest)})
	}
	s, err := open()
	export, encodes := s.State.(io.ReadCloser)
	if err != nil || !encodes {
		leave(0)
		return s, err
	}
	var noted time.Time
	touch := func() {
		if now := env.Now(ctx); now.Sub(noted).Abs() >= time.Second {
			noted = now
			place.lastRead.Store(ctx, now)
		}
	}
	touch()
	e := &encoder{scope: session, state: export}
	s.State = &placedState{
		export: export, touch: touch, leave: leave, clock: env.ClockOf(ctx),
		read: func(b []byte) (int, error) { return e.read(ctx, b) },
		stop: func() { e.stop(ctx) },
	}
	return s, nil
}

// skipper is a state that can advance without returning its bytes.
type skipper interface{ Skip(bytes uint64) error }

// placedState is a state that is encoded as one session reads it.
type placedState struct {
	export io.Closer
	read   func([]byte) (int, error)
	stop   func()
	touch  func()
	leave  func(rest time.Duration)
	clock  env.Clock

	encoded, skipped uint64
	skipping         time.Duration
}

// Read implements io.Reader.
func (p *placedState) Read(b []byte) (int, error) {
	n, err := p.read(b)
	p.encoded += uint64(n)
	p.touch()
	return n, err
}

// Skip implements skipper.
func (p *placedState) Skip(bytes uint64) error {
	began := p.clock.Elapsed()
	n, err := io.CopyN(io.Discard, p, int64(bytes))
	p.skipping += p.clock.Elapsed() - began
	p.skipped += uint64(n)
	return err
}

// detach gives the place up, and returns the export, which is still open.
func (p *placedState) detach() io.Closer {
	p.stop()
	if p.skipped > skippedPerSent*(p.encoded-p.skipped) {
		p.leave(max(readerRest, restPerSkip*p.skipping))
	} else {
		p.leave(0)
	}
	return p.export
}

// Close implements io.Closer.
func (p *placedState) Close() error {
	return p.detach().Close()
}
