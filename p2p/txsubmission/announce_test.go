package txsubmission

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// Each answer has half a window of IDs, so the server rests for half of its time.
func TestRestGrowsWhileThePeerAsksForNothing(t *testing.T) {
	listen(t, Serve, func(l *listener) {
		for i, step := range []struct {
			urgent, ask bool
			after       time.Duration
		}{
			{ask: true},
			{after: 250 * ms},
			{after: 250 * ms},
			{urgent: true, ask: true}, // proves nothing about the others
			{after: 1000 * ms},
			{after: 1000 * ms, ask: true},
			{after: 1000 * ms, ask: true},
			{urgent: true}, // nor does this
			{after: 250 * ms},
			{after: 250 * ms},
			{after: 500 * ms},
			{after: 1000 * ms, ask: true},
			{after: 1000 * ms},
			{after: 250 * ms}, // one request is enough for the shortest rest
		} {
			l.add(slices.Repeat([]entry{{bytes: 1, urgent: step.urgent}}, windowMin/2)...)
			_, took := l.await(windowMin)
			require.Equal(t, step.after, took, "step %d", i)
			if step.ask {
				l.askFirst()
			}
		}
	})
}

func TestWhatStaysPendingIsRepeated(t *testing.T) {
	withoutTurns := func(ctx context.Context, c p2p.Conn, src Source) error { return Serve(ctx, c, struct{ Source }{src}) }
	listen(t, withoutTurns, func(l *listener) {
		l.add(entry{bytes: TxBytesMax}, entry{}, entry{bytes: TxBytesMax + 1}, entry{bytes: 1})
		l.expect(0, 1, 4)
		first, took := l.await(1)
		require.Equal(t, []uint64{1}, first)
		require.Equal(t, 10*time.Second, took)

		l.add(entry{bytes: 1, urgent: true})
		fresh, _ := l.await(1)
		require.Equal(t, []uint64{5}, fresh, "a new one has priority")
		require.NoError(t, env.Sleep(l.ctx, time.Second))
		l.add(entry{bytes: 1, urgent: true})
		l.expect(0, 4, 6) // but goes behind what it may depend on
		l.expect(20*time.Second, 1, 4, 5, 6)
	})
}

func TestIntervalStartsAnewOnceTheOldOnesHaveGone(t *testing.T) {
	var seconds []int
	simulate(t, func(ctx context.Context) {
		l := &listener{listing: listing{entries: stm.NewVar([]entry{{bytes: 1}})}, ctx: ctx}
		s := &server{src: l.listing, repeat: repeater{interval: repeatMin}}
		for second := range 75 {
			if second == 25 {
				l.remove(1)
				l.add(entry{bytes: 1})
			}
			b, err := stm.Query(ctx, func(tx *stm.Tx) *batch { return s.next(tx, windowMin) })
			require.NoError(t, errors.Join(err, env.Sleep(ctx, time.Second)))
			for range s.announce(ctx, b).IDs {
				seconds = append(seconds, second)
			}
		}
	})
	require.Equal(t, []int{0, 10, 25, 40, 60}, seconds)
}

func TestOnlyARelaySourceHasRoutesHeldBack(t *testing.T) {
	relayed := entry{from: "a", bytes: 1}
	needless := func(l *listener) {
		for range creditInitial + 1 { // the last comes with the first turn
			l.add(relayed)
			l.await(windowMin)
		}
		require.NoError(t, env.Sleep(l.ctx, restMax))
		l.add(relayed, entry{bytes: 1})
	}
	listen(t, func(ctx context.Context, c p2p.Conn, src Source) error {
		return Serve(ctx, c, struct{ Source }{src})
	}, func(l *listener) {
		needless(l)
		l.expect(0, 10, 11)
	})
	listen(t, func(ctx context.Context, c p2p.Conn, src Source) error {
		return Serve(ctx, c, crowded{src.(listing)})
	}, func(l *listener) {
		needless(l)
		tickets, _ := l.await(windowMin)
		require.Equal(t, []uint64{11}, tickets)
	})
}

// crowded has so many peers that a turn is unlikely to come soon.
type crowded struct{ listing }

func (crowded) Peers(*stm.Tx) int { return 1000 }

// Otherwise each transaction of a muted route would wake every session.
func TestServerRestsAfterItHasHeldAllBack(t *testing.T) {
	for _, c := range []struct {
		first  entry
		turn   time.Duration
		want   time.Duration
		ticket uint64
	}{
		{entry{from: "a", bytes: 1}, time.Hour, 100 * ms, 2},
		{entry{from: "a", bytes: 1}, 0, 0, 1}, // no rest delays a turn that is due
		{entry{}, time.Hour, ms, 2},
	} {
		muted := func(ctx context.Context, conn p2p.Conn, src Source) error {
			idle, session := newResponder(ctx, conn)
			s := &server{s: session, src: src, repeat: repeater{interval: repeatMin, turn: env.Now(ctx).Add(c.turn)}}
			s.routes = routes{src: src.(listing), byPeer: map[string]*route{"a": {muted: true}}, lastTurn: env.Now(ctx)}
			m, err := idle.Recv()
			require.NoError(t, err)
			idle, err = s.awaited(ctx, m.(*responderIdleAwaitIDs))
			require.NoError(t, err)
			_, err = idle.Recv()
			return errors.Join(err, session.Close(time.Second))
		}
		listen(t, muted, func(l *listener) {
			l.add(c.first)
			require.NoError(t, registry.Run(l.ctx, func(_ context.Context, scope *registry.Scope) error {
				scope.Go("add", func(ctx context.Context) error {
					err := env.Sleep(ctx, ms)
					l.entries.Store(ctx, []entry{c.first, {bytes: 1}})
					return err
				})
				l.expect(c.want, c.ticket)
				return nil
			}))
		})
	}
}
