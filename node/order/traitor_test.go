package order_test

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"testing"
	"time"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node/order"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/facts"
	"github.com/synodkit/synod/stm"
)

// authorOf is the number under which Tendermint knows member i.
func (w *cluster) authorOf(i int) int {
	var all []consensus.Member
	for _, k := range w.Genesis.Keys {
		all = append(all, consensus.Member{ID: consensus.ID(k), Weight: 1})
	}
	s, _ := consensus.NewSet(all...) // cannot fail: they are different
	public := keyOf(i).Public()
	n, _ := s.Index(consensus.ID(public[:]))
	return n
}

// vote is member 3's at a height, for a value, after a change.
func (w *cluster) vote(h tendermint.Height, v byte, change func(m *tendermint.Message)) tendermint.Message {
	return w.voteOf(3, h, v, change)
}

func (w *cluster) voteOf(i int, h tendermint.Height, v byte, change func(m *tendermint.Message)) tendermint.Message {
	m := tendermint.Message{Kind: tendermint.Prevote, Height: h, ValidRound: tendermint.NoRound, Value: tendermint.Value{v}, Author: w.authorOf(i)}
	if change != nil {
		change(&m)
	}
	m.Signature = sign.Domain{Kind: "tendermint", Version: 1, Genesis: w.Genesis.Hash()}.Sign(keyOf(i), m.Content())
	return m
}

// saying answers with facts that are made at each height of node 0 for the next.
func saying(lie func(w *cluster, h tendermint.Height) []tendermint.Message) func(ctx context.Context, w *cluster) sides {
	return func(_ context.Context, w *cluster) sides {
		return sides{order.Decisions.Protocol().ID(): showing(order.Badge{}), facts.Protocol().ID(): func(ctx context.Context, c p2p.Conn) error {
			return facts.Serve(ctx, c, liar{w, lie})
		}}
	}
}

// showing answers who asks for decisions or a badge with that badge, which is empty for who is no member.
func showing(b order.Badge) func(ctx context.Context, c p2p.Conn) error {
	return func(ctx context.Context, c p2p.Conn) error {
		return order.Decisions.Serve(ctx, c, func(context.Context, order.Missed) (order.Decided, error) { return order.Decided{Badge: b}, nil })
	}
}

// liar is a source of facts that are numbered by height.
type liar struct {
	*cluster
	lie func(w *cluster, h tendermint.Height) []tendermint.Message
}

const lies = 4 // a height, at most

func (l liar) From(tx *stm.Tx, u facts.Urgency, at uint64) iter.Seq2[uint64, []byte] {
	n := l.Running(tx, 0)
	tx.Check(n != nil)
	next := uint64(n.Tip(tx).BlockNo) + 1
	return func(yield func(uint64, []byte) bool) {
		if u != facts.Urgent {
			return
		}
		for i, m := range l.lie(l.cluster, tendermint.Height(next)) {
			if n := next*lies + uint64(i); n >= at && !yield(n, m.Bytes()) {
				return
			}
		}
	}
}

func (liar) Match(_, _ []byte) bool { return true }

// TestHostileTendermint: whoever brings what no correct member says is found out, by what is wrong with it.
func TestHostileTendermint(t *testing.T) {
	one := func(change func(w *cluster, m *tendermint.Message)) func(ctx context.Context, w *cluster) sides {
		return saying(func(w *cluster, h tendermint.Height) []tendermint.Message {
			return []tendermint.Message{w.vote(h, 1, func(m *tendermint.Message) { change(w, m) })}
		})
	}
	for _, tc := range []struct {
		name, reason string
		table        func(ctx context.Context, w *cluster) sides
	}{
		{"another epoch", "epoch 1 instead of 0", one(func(_ *cluster, m *tendermint.Message) { m.Epoch = 1 })},
		{"no member", "no member", one(func(_ *cluster, m *tendermint.Message) { m.Author = 4 })},
		{"another's vote", ": signature", one(func(w *cluster, m *tendermint.Message) { m.Author = w.authorOf(1) })},
		{"malformed", tendermint.ErrMessage.Error(), one(func(_ *cluster, m *tendermint.Message) { m.Round = -1 })},
		{"oversize", fmt.Sprint(facts.FactBytesMax, " bytes"), one(func(_ *cluster, m *tendermint.Message) {
			m.Kind, m.Block = tendermint.Proposal, make([]byte, facts.FactBytesMax-len(m.Bytes()))
		})},
		{"another's badge", sign.ErrSignature.Error(), func(_ context.Context, w *cluster) sides {
			return sides{order.Decisions.Protocol().ID(): showing(w.badgeOf(3, nameOf(3)))}
		}},
		{"old and far heights are nobody's fault", "no member", saying(func(w *cluster, h tendermint.Height) []tendermint.Message {
			return []tendermint.Message{w.vote(1, 1, nil), w.vote(h+1000, 1, nil), w.vote(h, 1, func(m *tendermint.Message) { m.Author = 4 })}
		})},
	} {
		t.Run(tc.name, func(t *testing.T) {
			besiege(t, order.Tendermint, tc.table, nil, func(w *cluster) { w.accused(tc.reason) })
		})
	}
}

// TestContradiction: a member that votes for two values is known to all nodes for ever, with the proof. Who brings its votes is not to blame.
func TestContradiction(t *testing.T) {
	twice := saying(func(w *cluster, h tendermint.Height) []tendermint.Message {
		return []tendermint.Message{w.vote(h, 1, nil), w.vote(h, 2, nil)}
	})
	besiege(t, order.Tendermint, twice, nil, func(w *cluster) {
		w.Within(time.Minute, "the proof", func(tx *stm.Tx) bool {
			return !slices.ContainsFunc([]int{0, 1, 2}, func(i int) bool { return len(w.Running(tx, i).Equivocations(tx)) == 0 })
		}, 0, 1, 2)
		for i := range 3 {
			all := nodetest.Query(w, w.Node(i).Equivocations)
			w.Len(all, 1)
			w.EqualValues(3, all[0].Member)
			w.NotEqual(all[0].First, all[0].Second)
		}
		w.Agree(10, 0, 1, 2)
	})
}
