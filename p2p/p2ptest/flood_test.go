package p2ptest_test

import (
	"context"
	"errors"
	"iter"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/advertise"
	"github.com/synodkit/synod/p2p/blockfetch"
	"github.com/synodkit/synod/p2p/chainsync"
	"github.com/synodkit/synod/p2p/facts"
	"github.com/synodkit/synod/p2p/handshake"
	"github.com/synodkit/synod/p2p/keepalive"
	"github.com/synodkit/synod/p2p/lossy"
	"github.com/synodkit/synod/p2p/peersharing"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/p2p/statesync"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/p2p/txsubmission"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/topic"
)

// talk is a shipped protocol: how the besieged node answers, and what a peer asks for the n-th time in a session.
type talk struct {
	*table.Protocol
	answer func(g *siege, ctx context.Context, c p2p.Conn) error
	ask    func(n int) table.Message // nil: only greedily, which is an attack of its own
}

// always asks the same.
func always(m table.Message) func(int) table.Message { return func(int) table.Message { return m } }

// then asks one thing first, and another for ever.
func then(first, rest table.Message) func(int) table.Message {
	return func(n int) table.Message {
		if n == 0 {
			return first
		}
		return rest
	}
}

// echoes is a protocol of package request.
var echoes = request.Kind[[]byte, []byte]{Name: "echo", Version: 1, QuestionBytes: 100, AnswerBytes: 100, Within: time.Second}

// talks are all shipped protocols, by their identifiers.
var talks = func() map[string]talk {
	all := map[string]talk{}
	for _, t := range []talk{
		{keepalive.Protocol(), func(_ *siege, ctx context.Context, c p2p.Conn) error { return keepalive.Answer(ctx, c) }, always(&keepalive.MsgPing{Cookie: 7})},
		{facts.Protocol(), func(g *siege, ctx context.Context, c p2p.Conn) error { return facts.Serve(ctx, c, g.pool) },
			then(&facts.MsgBegin{}, &facts.MsgGrant{Facts: 1, Bytes: 100})},
		{advertise.Protocol(), func(g *siege, ctx context.Context, c p2p.Conn) error { return advertise.Serve(ctx, c, g) }, nil},
		{lossy.Protocol(), hint, always(&lossy.MsgGrant{Credits: 1})},
		{echoes.Protocol(), func(_ *siege, ctx context.Context, c p2p.Conn) error {
			return echoes.Serve(ctx, c, func(_ context.Context, q []byte) ([]byte, error) { return q, nil })
		}, always(echoes.Protocol().Messages[0].New())},
		{peersharing.Protocol(), func(_ *siege, ctx context.Context, c p2p.Conn) error {
			return peersharing.Answer(ctx, c, func(context.Context, *peersharing.MsgAsk) []string { return []string{"/ip4/1.2.3.4/p2p/a"} })
		}, always(&peersharing.MsgAsk{Most: 5})},
		{statesync.Protocol(), func(_ *siege, ctx context.Context, c p2p.Conn) error { return statesync.Serve(ctx, c, young{}) }, always(&statesync.MsgGetSnapshot{Depth: 1})},
		{chainsync.Protocol(), func(_ *siege, ctx context.Context, c p2p.Conn) error { return chainsync.Serve(ctx, c, young{}) },
			always(&chainsync.MsgFindIntersect{Points: []chain.Point{{}}})},
		{blockfetch.Protocol(), func(_ *siege, ctx context.Context, c p2p.Conn) error { return blockfetch.Serve(ctx, c, young{}) }, always(&blockfetch.MsgRequestRange{})},
		{txsubmission.Protocol(), func(_ *siege, ctx context.Context, c p2p.Conn) error { return txsubmission.Serve(ctx, c, young{}) },
			then(&txsubmission.MsgAwaitIDs{Max: 1}, &txsubmission.MsgAwaitIDs{Ack: 1, Max: 1})},
		{handshake.Protocol(), func(_ *siege, ctx context.Context, c p2p.Conn) error {
			_, err := handshake.Answer(ctx, c, handshake.Config{Network: "siege", Versions: []uint16{1}})
			return err
		}, always(&handshake.MsgPropose{Network: "siege", Versions: []uint16{1}})},
	} {
		all[t.ID()] = t
	}
	return all
}()

// hint says something now and then to a session of package lossy.
func hint(g *siege, ctx context.Context, c p2p.Conn) error {
	hints := topic.New[[]byte](8)
	from, err := stm.Query(ctx, func(tx *stm.Tx) *topic.Subscription[[]byte] {
		sub := hints.Subscribe(tx, 8)
		for range 8 {
			_, _ = hints.Put(tx, []byte("hint"))
		}
		return sub
	})
	if err != nil {
		return err
	}
	return lossy.Serve(ctx, c, from)
}

// young is a chain of the genesis alone, with a transaction for whoever asks.
type young struct{}

func (young) OpenSnapshot(context.Context, int) (chain.Snapshot, error) {
	return chain.Snapshot{}, errors.New("none")
}
func (young) Intersect(*stm.Tx, []chain.Point) (p chain.Point, ok bool) { return p, false }
func (young) Next(*stm.Tx) (s chain.Step, err error)                    { return s, stm.ErrRetry }
func (young) Range(context.Context, chain.Point, chain.Point) iter.Seq2[chain.Block, error] {
	return func(func(chain.Block, error) bool) {}
}
func (young) After(_ *stm.Tx, ticket uint64) (next uint64, id chain.Hash, bytes int, ok bool) {
	return ticket + 1, chain.Hash{byte(ticket), byte(ticket >> 8)}, 10, true
}
func (young) Urgent(*stm.Tx, uint64) bool              { return true }
func (young) Bytes(*stm.Tx, chain.Hash) ([]byte, bool) { return nil, false }

// floods adds to attacks one in each protocol that breaks no rule: to ask again as soon as the answer is there.
func floods(attacks map[string]func(*siege, context.Context, *simnet.Node) error) map[string]func(*siege, context.Context, *simnet.Node) error {
	for _, t := range talks {
		if t.ask != nil {
			attacks["asks in "+t.Name+" without a pause"] = func(_ *siege, ctx context.Context, n *simnet.Node) error { return t.flood(ctx, n) }
		}
	}
	return attacks
}

func (t talk) flood(ctx context.Context, n *simnet.Node) error {
	st, err := n.Open(ctx, "hub", t.ID())
	if err != nil {
		return err
	}
	s := p2p.NewSession(ctx, t.Protocol, table.Initiator, p2p.Conn{Stream: st})
	for asked := 0; err == nil; {
		switch t.State(s.State()).Agency {
		case table.Initiator:
			err = s.Send(t.ask(asked))
			asked++
		case table.Responder:
			_, err = s.Recv()
		default:
			return s.Close(time.Second)
		}
	}
	return err
}
