package node

import (
	"bytes"
	"context"
	"io"
	"math"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/trust"
	"github.com/synodkit/synod/node/internal/staging"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// fakeState is an encoded state that calls wait in each skip, and counts how often it is closed.
type fakeState struct {
	io.Reader
	wait   func()
	closed int
}

func (s *fakeState) Skip(uint64) error {
	s.wait()
	return nil
}

func (s *fakeState) Close() error {
	s.closed++
	return nil
}

// answer returns what a session of the snapshot protocol says.
func (r *rig) answer(s *snapshotSession, q snapshotQuestion) snapshotAnswer {
	a, err := s.answer(r.ctx, q)
	r.NoError(err)
	return a
}

func TestAnswerHasNoMoreHeadersThanWereAskedForOrFit(t *testing.T) {
	runRig(t, func(r *rig) {
		n := r.open()
		r.grow(n, r.longBranch(headersPerAnswer+1)...)
		session := &snapshotSession{snapshotServer: n.snapshots}
		r.Len(r.answer(session, snapshotQuestion{Kind: askHeaders, Height: 1, Number: 2}).Items, 2)
		r.Len(r.answer(session, snapshotQuestion{Kind: askHeaders, Height: 1, Number: math.MaxUint64}).Items, headersPerAnswer)
	})
}

func TestPartsOfASessionMustExistAndRise(t *testing.T) {
	runRig(t, func(r *rig) {
		n := r.open()
		offers := func() bool {
			return r.answer(&snapshotSession{snapshotServer: n.snapshots}, snapshotQuestion{Kind: askOffer}).Found
		}
		r.False(offers())
		state := append(make([]byte, staging.PartBytes), "last"...)
		r.NoError(r.install(n, &staging.Target{Block: branchAfter(r.genesis.Tip(), 5, "")[4]}, state))
		r.True(offers())

		session := &snapshotSession{snapshotServer: n.snapshots}
		ask := func(kind uint8, part uint64) snapshotAnswer {
			return r.answer(session, snapshotQuestion{Kind: kind, Height: 5, Number: part})
		}
		r.False(ask(askSeek, 2).Found, "there are two parts")
		r.True(ask(askPart, 0).Found)
		r.False(ask(askPart, 0).Found, "the session has passed it")
		r.EqualValues(staging.PartBytes, ask(askSeek, 1).Bytes)
		r.Equal([][]byte{[]byte("last")}, ask(askPart, 1).Items)
	})
}

func TestSeekReportsItsProgressAfterEachStep(t *testing.T) {
	runRig(t, func(r *rig) {
		state := &fakeState{wait: func() { r.sleep(seekStep / 2) }}
		session := &snapshotSession{
			current: chain.Snapshot{After: blockAfter(r.genesis.Tip(), 1, ""), Bytes: 10 * staging.PartBytes, State: state},
		}
		r.EqualValues(2*staging.PartBytes, r.answer(session, snapshotQuestion{Kind: askSeek, Height: 1, Number: 9}).Bytes)
	})
}

// openPlaced opens a state of 100 bytes for "peer".
func (r *rig) openPlaced(places *readerPlaces) *placedState {
	export := io.NopCloser(bytes.NewReader(make([]byte, 100)))
	s, err := places.open(r.ctx, r.scope, p2p.Conn{Peer: "peer"}, func() (chain.Snapshot, error) {
		return chain.Snapshot{State: export}, nil
	})
	r.NoError(err)
	return s.State.(*placedState)
}

func (r *rig) readByte(state io.Reader) {
	n, err := state.Read(make([]byte, 1))
	r.NoError(err)
	r.Equal(1, n)
}

func TestReaderThatSkipsMostOfAStateRests(t *testing.T) {
	runRig(t, func(r *rig) {
		for _, c := range []struct {
			skipped             uint64
			slow                bool
			peerRest, placeRest time.Duration
		}{
			{skipped: skippedPerSent},
			{skipped: skippedPerSent + 1, peerRest: readerRest, placeRest: readerRest},
			{skipped: skippedPerSent + 1, slow: true, peerRest: readerRest, placeRest: restPerSkip * readerRest},
		} {
			var places readerPlaces
			state := r.openPlaced(&places)
			r.readByte(state)
			if c.slow {
				read := state.read
				state.read = func(b []byte) (int, error) {
					r.sleep(readerRest)
					return read(b)
				}
			}
			r.NoError(state.Skip(c.skipped))
			r.NoError(state.Close())
			rest := places.taken.Load(r.ctx)[0].rest.Load(r.ctx)
			r.Equal(c.placeRest, rest.place-env.ClockOf(r.ctx).Elapsed(), "%+v", c)

			if c.peerRest > 0 {
				r.sleep(c.peerRest - 1)
				_, err := places.take(r.ctx, p2p.Conn{Peer: "peer"})
				r.ErrorIs(err, chainsel.ErrLimit, "%+v", c)
				r.sleep(1)
			}
			_, err := places.take(r.ctx, p2p.Conn{Peer: "peer"})
			r.NoError(err, "%+v", c)
		}
	})
}

func TestReaderIsIdleFromItsLastReadToWithinASecond(t *testing.T) {
	runRig(t, func(r *rig) {
		var places readerPlaces
		state := r.openPlaced(&places)
		idleSince := func(at time.Time) bool {
			return rigQuery(r, func(tx *stm.Tx) bool { return longestIdle(tx, places.taken.Get(tx), at) != nil })
		}
		r.sleep(time.Second)
		r.True(idleSince(env.Now(r.ctx)))
		r.readByte(state)
		r.False(idleSince(env.Now(r.ctx)))
		r.NoError(state.Close())
	})
}

func TestEachClassOfReadersHasItsOwnPlaces(t *testing.T) {
	runRig(t, func(r *rig) {
		var places readerPlaces
		yes := func(context.Context) bool { return true }
		for _, class := range []struct {
			conn  p2p.Conn
			limit int
		}{
			{p2p.Conn{Peer: "public"}, readersMax},
			{p2p.Conn{Peer: "light", Essential: yes, Light: yes}, lightReadersMax},
			{p2p.Conn{Peer: "trusted", Essential: yes}, readersMax},
		} {
			for range class.limit {
				_, err := places.take(r.ctx, class.conn)
				r.NoError(err, class.conn.Peer)
			}
			_, err := places.take(r.ctx, class.conn)
			r.ErrorIs(err, chainsel.ErrLimit, class.conn.Peer)
		}
	})
}

// resetRecorder is a stream that only notes whether it has been reset.
type resetRecorder struct {
	p2p.Stream
	reset bool
}

func (s *resetRecorder) Reset(p2p.Code) { s.reset = true }

func TestOnlyTheLongestIdleReaderLosesItsPlace(t *testing.T) {
	runRig(t, func(r *rig) {
		var places readerPlaces
		var streams [readersMax]resetRecorder
		now := env.Now(r.ctx)
		stillOpening := time.Time{}
		for i, lastRead := range []time.Time{stillOpening, now.Add(-readerIdle), now.Add(-3 * readerIdle), now.Add(-2 * readerIdle)} {
			place, err := places.take(r.ctx, p2p.Conn{Stream: &streams[i]})
			r.NoError(err)
			place.lastRead.Store(r.ctx, lastRead)
		}
		for _, evicted := range []int{2, 3} {
			r.False(streams[evicted].reset)
			_, err := places.take(r.ctx, p2p.Conn{Stream: new(resetRecorder)})
			r.NoError(err)
			r.True(streams[evicted].reset)
		}
		_, err := places.take(r.ctx, p2p.Conn{})
		r.ErrorIs(err, chainsel.ErrLimit)
	})
}

func TestSnapshotThatIsNotEncodedKeepsNoPlace(t *testing.T) {
	runRig(t, func(r *rig) {
		var places readerPlaces
		for _, failure := range []error{nil, chainsel.ErrNotFound} {
			for range readersMax + 1 {
				_, err := places.open(r.ctx, r.scope, p2p.Conn{Peer: "peer"}, func() (chain.Snapshot, error) {
					return chain.Snapshot{State: bytes.NewReader(nil)}, failure
				})
				r.ErrorIs(err, failure)
			}
		}
	})
}

func TestFewExportsAreHeldForAMinute(t *testing.T) {
	runRig(t, func(r *rig) {
		var held heldStates
		hold := func(class trust.Class) *fakeState {
			export := new(fakeState)
			r.NoError(held.hold(r.ctx, export, class))
			return export
		}
		r.beside(func(ctx context.Context) error {
			ctx, cancel := env.WithTimeout(ctx, 3*resumeWithin/2)
			defer cancel()
			return held.release(ctx)
		})
		var first []*fakeState
		for range heldMax {
			first = append(first, hold(trust.Public))
		}
		r.Equal(1, hold(trust.Public).closed, "there is no room")
		first = append(first, hold(trust.Light))
		closed := func(want int) {
			for _, export := range first {
				r.Equal(want, export.closed)
			}
		}
		r.sleep(resumeWithin - 1)
		closed(0)
		r.sleep(2)
		closed(1)

		last := hold(trust.Public)
		r.Zero(last.closed)
		r.sleep(resumeWithin / 2)
		r.Equal(1, last.closed, "the task has ended")
		r.Equal(1, hold(trust.Public).closed)
		closed(1)
	})
}
