package payment

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/api"
)

const (
	// batchMax is how far a nonce may be ahead to wait at a node. So a node takes a batch in any order, and
	// keeps the transactions behind one that it lacks.
	batchMax = 64

	// requestsAtOnce bounds the requests that a Payer makes for the members of its batches. A port serves
	// 256, and a payment goes on without a dry run that the port turns away.
	requestsAtOnce = 32
)

// batch begins the payments of one key and one journal that have been waiting together.
type batch struct {
	leader  *member // holds the key's lock
	target  Target
	account api.AccountAnswer
}

// lead begins a payment, and with it those that wait in its queue.
func (m *member) lead(ctx context.Context, q *queue) error {
	unlock, err := m.lockKey(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	b := batch{leader: m}
	if b.target, err = ReadTarget(ctx, m.payer.node, m.order.Genesis); err != nil {
		return err
	}
	if b.account, err = m.account(ctx); err != nil {
		return err
	}
	m.payer.payments.noteOrigin(b.target.Genesis, b.account.Origin)
	others := q.take(batchMax - 1)
	defer func() {
		for _, other := range others {
			close(other.tasks)
		}
	}()
	members := append([]*member{m}, others...)
	members = members[:b.freeNonces(len(members))] // the rest begin again
	if len(members) == 0 {
		return fmt.Errorf("%w: the node lacks an earlier payment", errWaiting)
	}
	if members, err = b.rehearse(ctx, members); err != nil {
		return err
	}
	slices.SortStableFunc(members, safestFirst)
	if err := b.send(ctx, b.claim(ctx, members)); err != nil {
		return err
	}
	return m.result
}

// freeNonces counts the consecutive nonces that new payments can take, up to a limit.
func (b batch) freeNonces(limit int) int {
	for i := range limit {
		nonce := keyNonce{b.leader.order.Sender, b.account.Next + uint64(i)}
		if !b.leader.payer.payments.isFree(nonce, b.target.Genesis, b.account.Final) {
			return i
		}
	}
	return limit
}

// each runs a request for each member, and waits for them. After an error, which is that of the leader's
// context, some may still run, and the batch must end.
func (b batch) each(ctx context.Context, members []*member, request func(context.Context, *member) error) error {
	places := b.leader.payer.requests
	done := make(chan struct{}, len(members))
	started := 0
	for _, m := range members {
		task := func(ctx context.Context) {
			select {
			case places <- struct{}{}:
				m.result = request(ctx, m)
				<-places
			case <-ctx.Done():
			}
			done <- struct{}{}
		}
		if m != b.leader && m.start(task) {
			started++
		}
	}
	if slices.Contains(members, b.leader) { // it takes no place, so that a lone payment waits for no other key
		b.leader.result = request(ctx, b.leader)
	}
	for range started {
		select {
		case <-done:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// rehearse returns the members that pass their dry runs.
func (b batch) rehearse(ctx context.Context, members []*member) (passed []*member, _ error) {
	for i, m := range members {
		m.draft.Nonce = b.account.Next + uint64(i)
	}
	if err := b.each(ctx, members, b.prepare); err != nil {
		return nil, err
	}
	for _, m := range members {
		switch {
		case m.raw != nil:
			passed = append(passed, m)
		case len(passed) > 0 && errors.As(m.result, new(foreseenFailure)):
			// It may depend on an earlier member. Its next dry run comes after the node has got that one.
			m.result = errWaiting
		}
	}
	return passed, nil
}

// prepare signs a member and makes its dry run. It returns errWaiting if the member passes.
func (b batch) prepare(ctx context.Context, m *member) error {
	if err := b.target.check(m.order.Genesis); err != nil {
		return err
	}
	m.draft = record{
		Digest: m.order.Digest, Genesis: b.target.Genesis, Era: b.account.Origin.Era, Nonce: m.draft.Nonce, From: b.account.Final + 1,
		Salt: SaltMin + env.Rand(ctx).Int64N(saltCount), Expires: m.expires(),
	}
	raw, err := m.order.Sign(b.target, m.draft.Nonce, m.draft.Salt)
	if err != nil {
		return permanent{err}
	}
	if m.rehearsed, err = m.rehearse(ctx, raw); err != nil {
		return err
	}
	if err := m.check(ctx); err != nil {
		return err
	}
	if err := ctx.Err(); err != nil { // its dry run may have been cut short
		return err
	}
	m.raw = raw
	return errWaiting
}

// safestFirst puts last the members that the node may refuse, since a refusal holds up all later nonces. A member
// without a dry run may be invalid. The others can lack only their fee, and then the higher fees are lacking too.
func safestFirst(a, b *member) int {
	switch {
	case a.rehearsed == b.rehearsed:
		return cmp.Compare(a.order.Fee, b.order.Fee)
	case a.rehearsed:
		return -1
	}
	return 1
}

// claim gives consecutive nonces to the members that are still there, journals them with one write, and
// returns them.
func (b batch) claim(ctx context.Context, members []*member) (claimed []*member) {
	written := make(chan struct{}) // until then no member can tell its caller whether it may run
	defer close(written)
	var changes []Change
	for _, m := range members {
		if m != b.leader && !m.start(func(context.Context) { <-written }) {
			continue
		}
		m.draft.Batched = len(members) > 1
		own, err := b.assign(ctx, m, b.account.Next+uint64(len(claimed)))
		if err != nil {
			m.result = err
			continue
		}
		changes = append(changes, own...)
		claimed = append(claimed, m)
	}
	if len(claimed) == 0 {
		return nil
	}
	if err := b.leader.entry.journal.Write(env.WithoutCancel(ctx), changes); err != nil {
		for _, m := range claimed {
			m.result = m.entry.explain(err)
		}
		return nil
	}
	return claimed
}

// assign gives a member its nonce, and returns the changes that journal it.
func (b batch) assign(ctx context.Context, m *member, nonce uint64) ([]Change, error) {
	if m.draft.Nonce != nonce { // the first signature has not left, since a dry run has none
		raw, err := m.order.Sign(b.target, nonce, m.draft.Salt)
		if err != nil {
			return nil, permanent{err}
		}
		m.draft.Nonce, m.raw = nonce, raw
	}
	if err := m.takeTurn(ctx, nonce, m.raw); err != nil {
		return nil, err
	}
	m.payer.payments.hold(m.payment, nonce)
	changes, err := m.entry.stageClaim(m.withSigned(m.draft, m.raw), chain.HashOf(m.raw))
	if err == nil && m.draft.Batched {
		changes = append(changes, Change{m.batchKey(nonce), m.raw})
	}
	return changes, err
}

// send makes the first attempts. Each member then follows its transaction as a lone payment does.
func (b batch) send(ctx context.Context, members []*member) error {
	// Only POST /tx tells whether another wallet has sent the same bytes, which a salt rules out.
	unsalted := func(m *member) bool { return b.target.Rules == 0 || m.order.Expires != 0 }
	if len(members) < 2 || slices.ContainsFunc(members, unsalted) {
		return b.each(ctx, members, func(ctx context.Context, m *member) error { return m.sendFirst(ctx, m.raw) })
	}
	raws := make([][]byte, len(members))
	for i, m := range members {
		raws[i] = m.raw
	}
	var rest []*member
	for i, err := range b.leader.payer.node.SubmitBatch(ctx, raws) {
		switch m := members[i]; {
		case err != nil:
			rest = append(rest, m)
		case m == b.leader:
			m.noteAccepted()
		default:
			m.start(func(context.Context) { m.noteAccepted() })
		}
	}
	// A proxy may lack the route, the batch may be too large, and a busy node takes only single transactions.
	return b.each(ctx, rest, func(ctx context.Context, m *member) error {
		if _, err := m.payer.node.Submit(ctx, m.raw); err != nil {
			return err
		}
		m.noteAccepted()
		return errWaiting
	})
}
