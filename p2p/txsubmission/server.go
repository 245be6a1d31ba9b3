package txsubmission

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// Source has the transactions to serve, each after those it depends on. mempool.Lane is one.
type Source interface {
	// After is the first transaction with a greater ticket than the one given, 0 at first; the transaction that sees none can Retry. One of
	// no bytes is passed over: the peer has it.
	After(tx *stm.Tx, ticket uint64) (next uint64, id chain.Hash, bytes int, ok bool)
	// Urgent reports whether one after that ticket is to be announced soon, because the peer may hear of it from nobody else. Others may wait for company.
	Urgent(tx *stm.Tx, ticket uint64) bool
	// Bytes is the transaction itself, as long as it is there.
	Bytes(tx *stm.Tx, id chain.Hash) ([]byte, bool)
}

// Serve runs the responder's side until the client says Done (nil) or the session ends otherwise.
// It announces transactions again while they stay in the source, so that a peer that has refused or
// dropped one gets another chance.
func Serve(ctx context.Context, c p2p.Conn, src Source) error {
	return runServer(ctx, c, src, repeater{interval: repeatMin})
}

func runServer(ctx context.Context, c p2p.Conn, src Source, repeat repeater) error {
	idle, session := newResponder(ctx, c)
	defer func() { _ = session.Close(closeLimit) }() // if it has not ended by an error of its own, what was sent still arrives
	s := &server{s: session, src: src, rest: restMin, repeat: repeat}
	s.routes.src, _ = src.(RelaySource)
	for {
		m, err := idle.Recv()
		if err != nil {
			return err
		}
		switch m := m.(type) {
		case *responderIdleAwaitIDs:
			idle, err = s.awaited(ctx, m)
		case *responderIdleRequestIDs:
			idle, err = s.requested(ctx, m)
		case *responderIdleRequestTxs:
			idle, err = s.txs(ctx, m)
		case *responderIdleDone:
			return session.Close(closeLimit)
		}
		if err != nil {
			return err
		}
	}
}

// server is one session.
type server struct {
	s           *p2p.Session
	src         Source
	ticket      uint64        // of the last one announced or passed over
	rest        time.Duration // after an answer with few ids
	rested      time.Time     // before this only urgent ones are announced to who waits
	pace        urgentPace
	repeat      repeater
	routes      routes
	outstanding []announcement // announced and not acknowledged, oldest first; at most the window
	buffer      []Announced    // of the last answer, which has been encoded; next reuses it
}

// announcement is an outstanding id. The same id may stand there twice: a transaction that was rolled back is announced again.
type announcement struct {
	Announced
	urgent bool // it, or one announced with it
	asked  bool
	swept  bool   // it was announced in a turn
	route  *route // nil for a local transaction
}

// The server rests after an answer with few ids; after windowMin or more not at all. So what comes after a quiet time is announced at once, and on a busy network a peer
// hears of several transactions together, most of which others have told it of as well. It rests restMin, and up to restMax while the peer asks for none of them.
const (
	restMin = 500 * time.Millisecond
	restMax = 2 * time.Second

	restMuted = 100 * time.Millisecond // after it has held back all that was new
)

// awaited announces what there is, once there is something.
func (s *server) awaited(ctx context.Context, m *responderIdleAwaitIDs) (idle responderIdle, err error) {
	s.acknowledge(m.Ack)
	for {
		b, err := p2p.Wait(ctx, s.s, func(tx *stm.Tx) *batch { // a pointer, since what is waited for lies on the stack several times
			b, _ := stm.Select(tx, func(tx *stm.Tx) (*batch, error) { return s.ready(tx, int(m.Max)) }) // it waits nearly each time, and this saves the panic
			return b
		})
		if err != nil {
			return idle, err
		}
		reply, now := s.announce(ctx, b), env.Now(ctx)
		if len(b.ids) > 0 {
			s.rested = now.Add(s.rest * time.Duration(windowMin-len(b.ids)) / windowMin)
			if b.urgent {
				s.pace.announced(now, b.ids[len(b.ids)-1].ID, b.drained)
			}
			return m.Next.ReplyIDs(reply)
		}
		if b.heldBack && now.Before(s.repeat.turn) { // or each transaction would wake every session
			s.rested = now.Add(restMuted)
		}
	}
}

// ready is what to announce to who waits.
func (s *server) ready(tx *stm.Tx, most int) (*batch, error) {
	if !env.Reached(tx, s.rested) && !s.mustHurry(tx) { // first: nothing else that comes meanwhile wakes it
		return nil, stm.ErrRetry
	}
	if b := s.next(tx, most); b.ticket != s.ticket || b.repeat != s.repeat {
		b.drained = b.urgent && s.pace.hasDrained(tx, s.src)
		return b, nil
	}
	return nil, stm.ErrRetry
}

// mustHurry reports whether an urgent transaction ends the rest. It asks the pace first, so that the
// transactions which arrive meanwhile do not wake the session.
func (s *server) mustHurry(tx *stm.Tx) bool {
	return s.pace.allows(tx, s.src) && s.src.Urgent(tx, s.ticket)
}

// requested announces what there is now.
func (s *server) requested(ctx context.Context, m *responderIdleRequestIDs) (idle responderIdle, err error) {
	if s.acknowledge(m.Ack); len(s.outstanding) == 0 {
		return idle, s.s.Invalid(errors.New("txsubmission: no wait while nothing is outstanding"))
	}
	b, err := stm.Query(ctx, func(tx *stm.Tx) *batch { return s.next(tx, int(m.Max)) })
	if err != nil {
		return idle, err
	}
	return m.Next.ReplyIDs(s.announce(ctx, b))
}

// acknowledge forgets the oldest ids, and learns whether it was of use to tell of them. That so many are outstanding is a rule of the table.
func (s *server) acknowledge(ack uint16) {
	told, asked := false, false
	for _, a := range s.outstanding[:ack] {
		told, asked = told || !a.urgent, asked || !a.urgent && a.asked
	}
	switch {
	case asked:
		s.rest = restMin
	case told:
		s.rest = min(2*s.rest, restMax)
	}
	s.repeat.turn = s.routes.postpone(s.repeat.turn, s.outstanding[:ack])
	if settleRoutes(s.outstanding[:ack]) {
		s.repeat.turn = s.routes.lastTurn // at once: what follows may depend on what was held back
	}
	s.outstanding = append(s.outstanding[:0], s.outstanding[ack:]...)
}

// announce moves the session past a batch, and returns the batch's message.
func (s *server) announce(ctx context.Context, b *batch) *MsgReplyIDs {
	if s.ticket, s.repeat, s.buffer = b.ticket, b.repeat, b.ids; b.tookTurn {
		s.repeat.turn = s.routes.nextTurn(ctx)
	}
	for i, a := range b.ids {
		s.outstanding = append(s.outstanding, announcement{Announced: a, urgent: b.urgent, swept: i < b.swept, route: s.routes.named(b.from[i])})
	}
	return &MsgReplyIDs{IDs: b.ids}
}

// batch is what is announced next, and the ticket where it ends.
type batch struct {
	ids      []Announced
	from     []string // the route of each
	swept    int      // so many of the first belong to a sweep
	ticket   uint64
	urgent   bool     // one of them is
	drained  bool     // see urgentPace.hasDrained
	heldBack bool     // it leaves out ids of muted routes
	tookTurn bool     // it begins a sweep
	repeat   repeater // after this batch
}

func (b *batch) add(a Announced, from string) { b.ids, b.from = append(b.ids, a), append(b.from, from) }

// next takes up to most ids.
func (s *server) next(tx *stm.Tx, most int) *batch {
	b := &batch{ids: s.buffer[:0], ticket: s.ticket, urgent: s.src.Urgent(tx, s.ticket), repeat: s.repeat.begin(tx, s.src, s.ticket)}
	b.tookTurn = b.repeat.sweeping && !s.repeat.sweeping
	fresh := most
	if b.repeat.sweeping && b.repeat.overdue {
		fresh /= 2 // a flood of new transactions must not keep the others from the peer
	}
	for len(b.ids) < fresh {
		ticket, id, bytes, ok := s.src.After(tx, b.ticket)
		if !ok {
			break
		}
		if b.ticket = ticket; bytes <= 0 || bytes > TxBytesMax {
			continue
		}
		if from := s.routes.from(tx, ticket); s.routes.muted(from) {
			b.heldBack, b.repeat.held = true, cmp.Or(b.repeat.held, ticket)
		} else {
			b.add(Announced{ID: id, Bytes: uint32(bytes)}, from)
		}
	}
	// Repetitions get the room that new ids leave, but go first: the new ones may depend on them.
	var again batch
	repeat := b.repeat.step(tx, s.src, most-len(b.ids), func(ticket uint64, a Announced) { again.add(a, s.routes.from(tx, ticket)) })
	if b.repeat = repeat.plan(tx, b.ticket); len(again.ids) > 0 {
		b.ids, b.from, b.swept = append(again.ids, b.ids...), append(again.from, b.from...), len(again.ids)
	}
	return b
}

// txs sends what is asked for and still there.
func (s *server) txs(ctx context.Context, m *responderIdleRequestTxs) (idle responderIdle, err error) {
	asked, err := s.ask(m.IDs)
	if err != nil {
		return idle, s.s.Invalid(err)
	}
	txs, err := stm.Query(ctx, func(tx *stm.Tx) [][]byte {
		txs := make([][]byte, 0, len(asked))
		for _, a := range asked {
			if raw, ok := s.src.Bytes(tx, a.ID); ok && len(raw) == int(a.Bytes) {
				txs = append(txs, raw)
			}
		}
		return txs
	})
	if err != nil {
		return idle, err
	}
	return m.Next.ReplyTxs(&MsgReplyTxs{Txs: txs})
}

// ask marks ids as asked for. They must be outstanding, not asked for before, in order, and together within RequestBytesMax.
func (s *server) ask(ids []chain.Hash) ([]Announced, error) {
	asked := make([]Announced, 0, len(ids))
	bytes, at := 0, 0
	for _, id := range ids {
		for at < len(s.outstanding) && (s.outstanding[at].asked || s.outstanding[at].ID != id) {
			at++
		}
		if at == len(s.outstanding) {
			return nil, fmt.Errorf("txsubmission: transaction %v is not outstanding, asked for before, or out of order", id)
		}
		a := &s.outstanding[at]
		a.asked = true
		asked = append(asked, a.Announced)
		if bytes += int(a.Bytes); bytes > RequestBytesMax {
			return nil, fmt.Errorf("txsubmission: more than %d bytes asked for", RequestBytesMax)
		}
	}
	return asked, nil
}
