package txsubmission

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

// relaying is a server at a node with ten peers, and its source. An ID is the transaction's ticket.
type relaying struct {
	Source
	server *server
	ctx    context.Context
	lanes  []string // by ticket, from 1
}

const longestTurn = 10 * (turnWaitPerPeer + turnWaitPerID)

func (*relaying) Urgent(*stm.Tx, uint64) bool            { return false }
func (*relaying) Peers(*stm.Tx) int                      { return 10 }
func (r *relaying) From(_ *stm.Tx, ticket uint64) string { return r.lanes[ticket-1] }

func (r *relaying) After(_ *stm.Tx, ticket uint64) (next uint64, id chain.Hash, bytes int, ok bool) {
	binary.BigEndian.PutUint64(id[:], ticket+1)
	return ticket + 1, id, 10, ticket < uint64(len(r.lanes))
}

// add returns the ticket of the last transaction that it adds.
func (r *relaying) add(lane string, count int) uint64 {
	for range count {
		r.lanes = append(r.lanes, lane)
	}
	return uint64(len(r.lanes))
}

// round returns the tickets of one answer. The peer asks for all of them, or for none.
func (r *relaying) round(ask bool) (tickets []uint64) {
	s := r.server
	b := stm.Peek(r.ctx, func(tx *stm.Tx) *batch { return s.next(tx, windowMin) })
	for i, a := range s.announce(r.ctx, b).IDs {
		tickets, s.outstanding[i].asked = append(tickets, binary.BigEndian.Uint64(a.ID[:])), ask
	}
	s.acknowledge(uint16(len(tickets)))
	return tickets
}

// withMutedRoute runs body once route "a" is muted and the session has just had a turn.
func withMutedRoute(t *testing.T, body func(r *relaying)) {
	for seed := range uint64(5) {
		require.NoError(t, sim.Run(seed, func(ctx context.Context) error {
			r := &relaying{ctx: ctx}
			r.server = &server{src: r, routes: routes{src: r}, repeat: repeater{interval: time.Hour}}
			r.add("a", creditInitial)
			require.Len(t, r.round(false), creditInitial)
			r.add("a", 1)
			require.Len(t, append(r.round(false), r.round(false)...), 1, "the first turn comes at once")
			body(r)
			return nil
		}).Err)
	}
}

func TestOnlyTheMutedRouteIsHeldBack(t *testing.T) {
	withMutedRoute(t, func(r *relaying) {
		r.add("a", 100)
		want := []uint64{r.add("", 1), r.add("b", 1)}
		require.Equal(t, want, r.round(false))
		require.Empty(t, r.round(false))
	})
}

func TestAFloodCannotHideWhatWasHeldBack(t *testing.T) {
	withMutedRoute(t, func(r *relaying) {
		hidden := r.add("a", 1)
		r.add("", 100*windowMin)
		require.NotContains(t, r.round(true), hidden)
		require.NoError(t, env.Sleep(r.ctx, longestTurn))
		require.Contains(t, r.round(true), hidden)
	})
}

func TestARouteReopensWhenThePeerAsks(t *testing.T) {
	withMutedRoute(t, func(r *relaying) {
		first := r.add("a", 1)
		require.Empty(t, r.round(true))
		require.NoError(t, env.Sleep(r.ctx, longestTurn))
		second := r.add("a", 1)
		require.Equal(t, []uint64{first}, r.round(true))
		third := r.add("a", 1)
		require.Equal(t, []uint64{second, third}, r.round(true))
	})
}

func TestANeedlessBacklogPostponesTheNextTurn(t *testing.T) {
	withMutedRoute(t, func(r *relaying) {
		r.add("a", 20_000)
		require.Empty(t, r.round(false))
		require.NoError(t, env.Sleep(r.ctx, longestTurn))
		for len(r.round(false)) > 0 {
		}
		hidden := r.add("a", 1)
		require.NoError(t, env.Sleep(r.ctx, turnWaitMax-time.Second))
		require.Empty(t, append(r.round(false), r.round(false)...))
		require.NoError(t, env.Sleep(r.ctx, time.Second))
		require.Equal(t, []uint64{hidden}, r.round(false))
	})
}

func TestRepeatingABacklogDoesNotMuteItsRoute(t *testing.T) {
	withMutedRoute(t, func(r *relaying) {
		const backlog = 4 * creditMax
		r.add("b", backlog)
		for len(r.round(true)) > 0 {
		}
		require.NoError(t, env.Sleep(r.ctx, r.server.repeat.interval))
		repeated := 0
		for ids := r.round(false); len(ids) > 0; ids = r.round(false) {
			repeated += len(ids)
		}
		require.GreaterOrEqual(t, repeated, backlog)
		next := r.add("b", 1)
		require.Equal(t, []uint64{next}, r.round(true))
	})
}

func TestOneRequestInALongTurnLeavesARouteMuted(t *testing.T) {
	r := &route{muted: true}
	turn := slices.Repeat([]announcement{{swept: true, route: r}}, 2*creditPerRequest)
	turn[0].asked = true
	require.False(t, settleRoutes(turn))
	require.True(t, r.muted)
}

func TestRoutesAreBounded(t *testing.T) {
	var rs routes
	for i := range 3 * routesMax {
		rs.named(fmt.Sprint(i))
	}
	require.Len(t, rs.byPeer, routesMax)
}

func TestRouteLivesOnOneRequestInEight(t *testing.T) {
	untilMuted := func(r *route) (needless int) {
		for ; !r.muted; needless++ {
			settleRoutes([]announcement{{route: r}})
		}
		return needless
	}
	for name, c := range map[string]struct {
		before   announcement
		times    int
		needless int
	}{
		"a new route":                {needless: 8},
		"one request":                {announcement{asked: true}, 1, 15},
		"a request for a repetition": {announcement{asked: true, swept: true}, 1, 15},
		"at most 512":                {announcement{asked: true}, 100, 512},
	} {
		c.before.route = new(routes).named("a")
		require.False(t, settleRoutes(slices.Repeat([]announcement{c.before}, c.times)), name)
		require.Equal(t, c.needless, untilMuted(c.before.route), name)
	}

	muted, open := &route{muted: true}, &route{credit: 9}
	settleRoutes(slices.Repeat([]announcement{{route: muted}}, 100))
	require.True(t, settleRoutes([]announcement{{route: muted, asked: true}, {route: open}}), "a route has no debts")
}

func TestWaitForATurnGrowsWithThePeers(t *testing.T) {
	for peers, longest := range map[int]time.Duration{0: 4 * time.Second, 10: 40 * time.Second, 1000: 2 * time.Minute} {
		simulate(t, func(ctx context.Context) {
			rs, now := routes{src: listing{peers: peers}}, env.Now(ctx)
			var waits []time.Duration
			for range 200 {
				waits = append(waits, rs.nextTurn(ctx).Sub(now))
			}
			require.Less(t, slices.Min(waits), longest/10)
			require.Greater(t, slices.Max(waits), longest*9/10)
			require.Less(t, slices.Max(waits), longest)

			acknowledged := []announcement{{swept: true}, {swept: true}, {swept: true, asked: true}, {}}
			require.Equal(t, time.Second+time.Duration(2*max(peers, 1))*ms, rs.postpone(now.Add(time.Second), acknowledged).Sub(now))
		})
	}
}

// New IDs keep coming while a turn of several answers is under way.
func TestTurnSharesItsAnswersAndIsNotBegunAgain(t *testing.T) {
	withMutedRoute(t, func(r *relaying) {
		last := r.add("a", 2*windowMin)
		require.Empty(t, r.round(false))
		var held []uint64
		for range 4 {
			require.NoError(t, env.Sleep(r.ctx, turnWaitMax))
			r.add("a", 1)
			r.add("", windowMin/2)
			tickets := r.round(false)
			require.Len(t, tickets, windowMin)
			held = append(held, tickets[:windowMin/2]...)
		}
		require.Equal(t, last, held[len(held)-1])
		require.Len(t, slices.Compact(held), 2*windowMin)
	})
}

// One answer has both: an ID that was held back, and a new one.
func TestAnnouncementKeepsItsRouteInATurn(t *testing.T) {
	withMutedRoute(t, func(r *relaying) {
		r.add("a", 1)
		require.Empty(t, r.round(false))
		require.NoError(t, env.Sleep(r.ctx, longestTurn))
		r.add("b", 1)
		s := r.server
		b, err := stm.Query(r.ctx, func(tx *stm.Tx) *batch { return s.next(tx, windowMin) })
		require.NoError(t, err)
		require.Len(t, s.announce(r.ctx, b).IDs, 2)
		require.Same(t, s.routes.named("a"), s.outstanding[0].route)
		require.Same(t, s.routes.named("b"), s.outstanding[1].route)
		require.Equal(t, []bool{true, false}, []bool{s.outstanding[0].swept, s.outstanding[1].swept})
	})
}
