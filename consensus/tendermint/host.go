package tendermint

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/sync/prop"
)

// ErrForked says that more than a third of the weight is faulty: there are two decisions, or the application's state differs from that of
// the others. The replica stops.
var ErrForked = errors.New("tendermint: agreement is lost")

// host surrounds the rules of one replica: admission, signatures, blocks, the application. All of it is one task's.
type host struct {
	*Replica
	tip     tip
	gate    *gate
	rules   *rule.Module[*Machine] // nil: not a member of this epoch
	leaders *sequence
	self    int
	member  bool // it votes

	validator bool   // its key is in the set, though it may not vote yet
	voteFrom  Height // the first height at which it may
	starting  bool   // the rules have not yet repeated their stored votes, so peers must wait
	over      bool   // the rules have to be built anew

	journal    journal
	snapshotAt Height                   // of the stored snapshot; 0 if there is none
	parts      [][]byte                 // keys of stored snapshot parts
	oldest     Height                   // the first decision that is not pruned
	writes     [recentMax]*store.Ticket // of the recent decisions, by height modulo recentMax

	blocks  map[Value]candidate // of the next height
	learned *Decision           // of the next height, checked
	decided *decision           // of the next height; our own precommit in it is not yet durable
	rest    []incoming          // that came before this height or epoch began
	later   []incoming          // decisions of later heights
	backlog []rule.Message      // that the rules have said meanwhile
	accused []Accusation        // for the next block
	waiting bool                // for work
	due     time.Time           // when an empty block is due
	again   time.Time           // when to say everything again
	repeats uint                // retransmissions at this height
}

// candidate is a block that was proposed.
type candidate struct {
	raw   []byte
	block Block
}

// enter begins the next height.
func (h *host) enter(ctx context.Context) error {
	h.waiting, h.learned, h.decided = false, nil, nil
	h.rest, h.later = append(h.later, h.rest...), nil
	next := h.tip.height + 1
	err := stm.Do(ctx, func(tx *stm.Tx) error {
		h.own.Update(tx, feed.cut)
		h.relayed.Update(tx, feed.cut)
		return nil
	})
	if err != nil {
		return err
	}
	at := at{epoch: h.tip.epoch, height: next, set: h.tip.set(), leader: func(r Round) int { return h.leaders.of(next, r) }}
	early := h.gate.enter(at)
	h.repeats = 0
	h.scheduleRetransmission(ctx)
	return h.admit(ctx, early)
}

// recall reads the blocks that were proposed at the next height before a crash.
func (h *host) recall() error {
	next := h.tip.height + 1
	for e, err := range h.config.Store.Scan(blockKey(next, Value{}), blockKey(next+1, Value{})) {
		if err != nil {
			return err
		}
		if b, err := DecodeBlock(e.Value); err == nil {
			h.blocks[valueOf(e.Value)] = candidate{e.Value, b}
		}
	}
	return nil
}

// serve deals with what happens until the epoch is over.
func (h *host) serve(ctx context.Context) error {
	for !h.over {
		x, err := stm.Atomically(ctx, h.next)
		if err != nil {
			return err
		}
		if err := h.deal(ctx, x); err != nil {
			return err
		}
	}
	return nil
}

func (h *host) deal(ctx context.Context, x happening) error {
	if len(x.events) > 0 {
		h.backlog = nil
	}
	for _, m := range x.events {
		if err := h.hear(ctx, m.Body); err != nil {
			return err
		}
	}
	if x.work {
		h.waiting = false
		return h.post(ctx, workReady{h.tip.height + 1})
	}
	if x.again {
		return h.retransmit(ctx)
	}
	if x.rest {
		h.rest = nil
	}
	return h.receive(ctx, x.in)
}

// receive deals with what peers have sent. What is left when the epoch ends is for the next one.
func (h *host) receive(ctx context.Context, ins []incoming) error {
	var messages []incoming
	for i, in := range ins {
		if !isDecision(in.raw) {
			messages = append(messages, in)
			continue
		}
		if err := h.learn(ctx, in); err != nil {
			return err
		}
		if h.over {
			h.rest = slices.Concat(h.rest, messages, ins[i+1:])
			return nil
		}
	}
	return h.admit(ctx, messages)
}

// hear deals with what the rules say.
func (h *host) hear(ctx context.Context, body any) error {
	switch x := body.(type) {
	case rule.Fact[slot, said]:
		return h.speak(ctx, x)
	case [2]rule.Fact[slot, said]:
		h.accuse(x)
	case entered:
		return h.follow(ctx, x)
	case decision:
		return h.commit(ctx, x)
	}
	return nil
}

// post tells the rules. While they have no room it takes what they say, or both would wait for each other.
func (h *host) post(ctx context.Context, bodies ...any) error {
	if h.rules == nil {
		return nil
	}
	for {
		events, err := stm.Atomically(ctx, func(tx *stm.Tx) ([]rule.Message, error) {
			if h.rules.Offer(tx, rule.Host, bodies...) {
				return nil, nil
			}
			if es := prop.Rest(tx, h.events, batchMax); len(es) > 0 {
				return es, nil
			}
			return nil, stm.ErrRetry
		})
		if err != nil || len(events) == 0 {
			return err
		}
		h.backlog = append(h.backlog, events...)
	}
}

// admit lets messages in and tells the rules, and the other peers.
func (h *host) admit(ctx context.Context, ins []incoming) error {
	if len(ins) == 0 {
		return nil
	}
	for _, in := range ins {
		if err := h.checkOwnMessage(ctx, in); err != nil {
			return err
		}
	}
	facts, errs := h.gate.admit(ins)
	for i, err := range errs {
		if errors.Is(err, ErrMessage) || errors.Is(err, ErrRefused) && !errors.Is(err, errOverLimit) {
			h.config.Blame(ctx, ins[i].from, err)
		}
	}
	if len(facts) == 0 {
		return nil
	}
	if err := h.considerAll(ctx, facts); err != nil {
		return err
	}
	if err := h.recordMessages(ctx, facts); err != nil {
		return err
	}
	return h.deliver(ctx, facts)
}

// deliver hands messages, whose blocks have been considered, to the other peers and to the rules.
func (h *host) deliver(ctx context.Context, messages []Message) error {
	var bodies []any
	var relay [][]byte
	for _, m := range messages {
		_, valid := h.blocks[m.Value]
		s := said{m.Value, m.ValidRound, m.Kind == Proposal && !valid}
		bodies = append(bodies, rule.Fact[slot, said]{Author: rule.Peer(m.Author), Slot: slot{m.Height, m.Round, m.Kind}, Value: s, Proof: m.Signature})
		relay = append(relay, m.Bytes())
	}
	if len(bodies) == 0 {
		return nil
	}
	if err := h.tell(ctx, relay...); err != nil {
		return err
	}
	return h.post(ctx, bodies...)
}

func (h *host) considerAll(ctx context.Context, messages []Message) error {
	for _, m := range messages {
		if err := h.consider(ctx, m); err != nil {
			return err
		}
	}
	return nil
}

// consider keeps a proposal's block if it is valid: on top of the tip, with true accusations, and acceptable to the application.
func (h *host) consider(ctx context.Context, m Message) error {
	if _, ok := h.blocks[m.Value]; ok || m.Kind != Proposal {
		return nil
	}
	b, err := DecodeBlock(m.Block)
	if err != nil || b.Height != m.Height || b.Prev != h.tip.value || b.State != h.tip.state || h.unjust(b) {
		return nil
	}
	if h.config.App.Validate(ctx, uint64(b.Height), b.Payload) != nil {
		return nil
	}
	return h.keep(ctx, m.Value, candidate{m.Block, b})
}

// unjust reports an accusation in b that proves nothing, or nothing new.
func (h *host) unjust(b Block) bool {
	seen := map[int]bool{}
	for _, a := range b.Accused {
		who := a.First.Author
		if seen[who] || a.First.Epoch != h.tip.epoch || a.Check(h.tip.set(), h.config.Verify) != nil || h.tip.accused[h.tip.set().At(who).ID] {
			return true
		}
		seen[who] = true
	}
	return false
}

// keep stores a block before the rules hear of it. The store keeps the order, so it is durable before any vote for it.
func (h *host) keep(ctx context.Context, v Value, c candidate) error {
	h.blocks[v] = c
	var b store.Batch
	b.PutShared(blockKey(c.block.Height, v), c.raw)
	_, err := h.config.Store.Apply(ctx, &b, store.Queued)
	return err
}

// follow notes where the rules are, and gives them what they ask for.
func (h *host) follow(ctx context.Context, e entered) error {
	if e.Height <= h.tip.height {
		return nil
	}
	if e.Height > h.tip.height+1 { // the store has the rules' state, but not the decisions before it
		return h.refuse(ctx, e.Height)
	}
	if h.starting {
		h.starting = false
		if err := h.replay(ctx); err != nil {
			return err
		}
	}
	h.gate.at.round = max(e.Round, h.gate.at.round)
	h.waiting = e.Step == waiting
	if h.waiting {
		h.due = env.Now(ctx).Add(h.config.Empty)
	}
	if !e.Asks {
		return nil
	}
	room := h.config.Limits.BlockBytes - blockBytesMin
	payload, err := h.config.App.Prepare(ctx, uint64(e.Height), room)
	if err != nil {
		return err
	}
	if len(payload) > room {
		return fmt.Errorf("%w: App.Prepare gave %d bytes instead of at most %d", ErrConfig, len(payload), room)
	}
	b := Block{Height: e.Height, Prev: h.tip.value, State: h.tip.state, Accused: h.accused[:min(len(h.accused), accusedMax)], Payload: payload}
	raw := b.Bytes()
	v := valueOf(raw)
	if err := h.keep(ctx, v, candidate{raw, b}); err != nil {
		return err
	}
	return h.post(ctx, valueReady{e.Height, v})
}

// worth reports that a height should begin.
func (h *host) worth(tx *stm.Tx) bool {
	if h.config.Work == nil || h.config.Empty == 0 || h.config.Work(tx) {
		return true
	}
	return h.config.Empty > 0 && env.Reached(tx, h.due)
}

// accuse keeps evidence for the next block that this validator proposes.
func (h *host) accuse(c [2]rule.Fact[slot, said]) {
	a := Accusation{h.message(c[0]), h.message(c[1])}
	a.First.Block, a.Second.Block = nil, nil
	if a.Check(h.tip.set(), h.config.Verify) != nil || h.tip.accused[h.tip.set().At(a.First.Author).ID] {
		return
	}
	for _, b := range h.accused {
		if b.First.Author == a.First.Author {
			return
		}
	}
	h.accused = append(h.accused, a)
}
