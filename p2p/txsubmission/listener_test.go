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
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

// listing is a RelaySource whose IDs are its tickets. It has no bodies.
type listing struct {
	entries *stm.Var[[]entry] // by ticket, from 1
	peers   int
}

type entry struct {
	from         string
	urgent, gone bool
	bytes        int
}

func (l listing) After(tx *stm.Tx, ticket uint64) (next uint64, id chain.Hash, bytes int, ok bool) {
	for i, e := range l.entries.Get(tx)[ticket:] {
		if !e.gone {
			next = ticket + uint64(i) + 1
			binary.BigEndian.PutUint64(id[:], next)
			return next, id, e.bytes, true
		}
	}
	return 0, id, 0, false
}

func (l listing) Urgent(tx *stm.Tx, ticket uint64) bool {
	return slices.ContainsFunc(l.entries.Get(tx)[ticket:], func(e entry) bool { return e.urgent })
}

func (l listing) Bytes(*stm.Tx, chain.Hash) ([]byte, bool) { return nil, false }
func (l listing) From(tx *stm.Tx, ticket uint64) string    { return l.entries.Get(tx)[ticket-1].from }
func (l listing) Peers(*stm.Tx) int                        { return l.peers }

// listener is a client of a server of a listing, without delay.
type listener struct {
	listing
	t           *testing.T
	ctx         context.Context
	s           *p2p.Session
	outstanding []Announced
}

type serveFunc = func(context.Context, p2p.Conn, Source) error

func listen(t *testing.T, serve serveFunc, body func(l *listener)) {
	t.Helper()
	simulate(t, func(ctx context.Context) {
		require.NoError(t, registry.Run(ctx, func(ctx context.Context, scope *registry.Scope) error {
			a, b := p2ptest.Pipe(ctx)
			l := &listener{listing: listing{stm.NewVar[[]entry](nil), 10}, t: t, ctx: ctx}
			l.s = p2p.NewSession(ctx, Protocol(), table.Initiator, p2p.Conn{Stream: a})
			scope.Go("server", func(ctx context.Context) error { return serve(ctx, p2p.Conn{Stream: b}, l.listing) })
			body(l)
			return errors.Join(l.s.Send(&MsgDone{}), l.s.Close(time.Second))
		}))
	})
}

func (l *listener) add(entries ...entry) {
	l.entries.Store(l.ctx, slices.Concat(l.entries.Load(l.ctx), entries))
}

func (l *listener) remove(ticket int) {
	entries := slices.Clone(l.entries.Load(l.ctx))
	entries[ticket-1].gone = true
	l.entries.Store(l.ctx, entries)
}

func (l *listener) exchange(request table.Message) table.Message {
	require.NoError(l.t, l.s.Send(request))
	reply, err := l.s.Recv()
	require.NoError(l.t, err)
	return reply
}

// await returns the tickets of the next answer of up to most IDs, and how long it took.
func (l *listener) await(most uint16) (tickets []uint64, took time.Duration) {
	began := env.Now(l.ctx)
	l.outstanding = l.exchange(&MsgAwaitIDs{Ack: uint16(len(l.outstanding)), Max: most}).(*MsgReplyIDs).IDs
	for _, a := range l.outstanding {
		tickets = append(tickets, binary.BigEndian.Uint64(a.ID[:]))
	}
	return tickets, env.Since(l.ctx, began)
}

func (l *listener) expect(took time.Duration, tickets ...uint64) {
	l.t.Helper()
	gotTickets, gotTook := l.await(windowMin)
	require.Equal(l.t, tickets, gotTickets)
	require.Equal(l.t, took, gotTook)
}

// askFirst asks for the first outstanding transaction.
func (l *listener) askFirst() { l.exchange(&MsgRequestTxs{IDs: idsOf(l.outstanding[:1])}) }

const ms = time.Millisecond

// simulate runs f in a simulation.
func simulate(t *testing.T, f func(ctx context.Context)) {
	t.Helper()
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		f(ctx)
		return nil
	}).Err)
}

func sleeping(d time.Duration) func(context.Context) error {
	return func(ctx context.Context) error { return env.Sleep(ctx, d) }
}
