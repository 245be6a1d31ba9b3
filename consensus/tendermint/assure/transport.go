package assure

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/campaign"
	"github.com/synodkit/synod/stm"
)

// packet carries messages, or asks for decisions, or answers with them.
type packet struct {
	raw    [][]byte
	wanted tendermint.Height // the first decision that the sender lacks
	answer bool
}

const decisionsMax = 8 // in an answer

// transport connects one replica to the campaign's network. Its own messages leave at once. In a
// full mesh those of others are relayed only when a height takes long.
type transport struct {
	*system
	node    int
	replica *tendermint.Replica
	peers   []int
	cursors []cursor    // by node
	askNext []time.Time // by node: not before this, while a question is unanswered
}

// cursor is how far the feeds have been sent on a connection.
type cursor struct {
	session      int
	own, relayed uint64
}

type outgoing struct {
	to    int
	raw   [][]byte
	after cursor
}

func newTransport(s *system, node int, r *tendermint.Replica) *transport {
	return &transport{s, node, r, s.Peers[node].List(), make([]cursor, s.Nodes()), make([]time.Time, s.Nodes())}
}

func (t *transport) send(ctx context.Context) error {
	type work struct {
		out    []outgoing
		ticked bool
		height tendermint.Height
	}
	var height tendermint.Height // at the last tick
	for tick := env.Now(ctx).Add(timeout); ; {
		w, err := stm.Query(ctx, func(tx *stm.Tx) (w work) {
			if w.ticked = env.Reached(tx, tick); w.ticked {
				w.height = t.replica.Height(tx)
			}
			w.out = t.unsent(tx, w.ticked && w.height == height || t.Faults.Has(campaign.SparseTopology))
			tx.Check(w.ticked || len(w.out) > 0)
			return w
		})
		for _, o := range w.out {
			t.cursors[o.to] = o.after
			err = errors.Join(err, t.post(ctx, o.to, packet{raw: o.raw}))
		}
		if w.ticked {
			if w.height == height {
				err = errors.Join(err, t.ask(ctx, height+1))
			}
			height, tick = w.height, env.Now(ctx).Add(timeout)
		}
		if err != nil {
			return err
		}
	}
}

func (t *transport) unsent(tx *stm.Tx, relay bool) (out []outgoing) {
	for _, to := range t.peers {
		o := outgoing{to: to, after: t.cursors[to]}
		if session := t.net.Session(tx, t.node, to); session == 0 {
			continue
		} else if session != o.after.session {
			o.after = cursor{session: session}
		}
		o.raw, o.after.own = t.replica.Since(tx, o.after.own)
		if relay {
			var others [][]byte
			others, o.after.relayed = t.replica.Relayed(tx, o.after.relayed)
			o.raw = append(o.raw, others...)
		}
		if len(o.raw) > 0 {
			out = append(out, o)
		}
	}
	return out
}

// ask asks the peer whose turn it is for decisions.
func (t *transport) ask(ctx context.Context, wanted tendermint.Height) error {
	if len(t.peers) == 0 {
		return nil
	}
	peer := slices.MinFunc(t.peers, func(a, b int) int { return t.askNext[a].Compare(t.askNext[b]) })
	if env.Now(ctx).Before(t.askNext[peer]) {
		return nil
	}
	t.askNext[peer] = env.Now(ctx).Add(5 * timeout)
	return t.post(ctx, peer, packet{wanted: wanted})
}

func (t *transport) post(ctx context.Context, to int, p packet) error {
	size := 8
	for _, raw := range p.raw {
		size += len(raw)
	}
	return t.net.Send(ctx, t.node, to, p, size)
}

func (t *transport) receive(ctx context.Context) error {
	for {
		from, p, err := t.net.Receive(ctx, t.node)
		if err == nil {
			err = t.handle(ctx, from, p)
		}
		if errors.Is(err, tendermint.ErrStopped) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

func (t *transport) handle(ctx context.Context, from int, p packet) error {
	if p.wanted > 0 {
		answer := packet{answer: true}
		for h := range tendermint.Height(decisionsMax) {
			d, ok := t.replica.Decision(ctx, p.wanted+h)
			if !ok {
				break
			}
			answer.raw = append(answer.raw, d.Bytes())
		}
		return t.post(ctx, from, answer)
	}
	for some := range slices.Chunk(p.raw, 64) { // which fit into the replica's queue together
		err := stm.Do(ctx, func(tx *stm.Tx) error {
			for _, raw := range some {
				if t.Byzantine(t.node) && byFirstValidator(raw) {
					continue
				}
				if err := t.replica.Receive(tx, strconv.Itoa(from), raw); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	if !p.answer {
		return nil
	}
	if len(p.raw) < decisionsMax {
		t.askNext[from] = env.Now(ctx)
		return nil
	}
	last, err := tendermint.DecodeDecision(p.raw[decisionsMax-1])
	return errors.Join(err, t.post(ctx, from, packet{wanted: last.Height + 1}))
}

// byFirstValidator reports whether raw is a message of the validator that has twins. They ignore
// each other, or they would stop with ErrDataLost before they did any harm.
func byFirstValidator(raw []byte) bool {
	m, err := tendermint.DecodeMessage(raw)
	return err == nil && m.Author == 0
}
