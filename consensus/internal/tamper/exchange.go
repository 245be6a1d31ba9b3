package tamper

import (
	"bytes"
	"context"
	"errors"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/stm"
)

// exchange delivers all that the replicas have sent since its last call.
func (n *network) exchange(ctx context.Context) error {
	for _, from := range n.nodes {
		err := n.sendDirect(ctx, from)
		if from.Log() == nil {
			err = errors.Join(err, n.sendFacts(ctx, from), n.sendDecisions(ctx, from), n.sendMissing(ctx, from))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// outbound returns a message as it leaves a node.
func (n *network) outbound(from *node, raw []byte) []byte {
	if from.id != n.faulty {
		return raw
	}
	n.sent++
	if n.sent-1 != int(n.edit.Message) {
		return raw
	}
	n.Edited = true
	return n.edit.apply(raw)
}

// deliver runs a transaction that hands over a message. The receiver may refuse it, or have stopped.
func (n *network) deliver(ctx context.Context, receive func(*stm.Tx) error) error {
	err := stm.Do(ctx, receive)
	if errors.Is(err, host.ErrMessage) || errors.Is(err, host.ErrRefused) {
		n.Blamed = true
		return nil
	}
	if errors.Is(err, host.ErrStopped) {
		return nil
	}
	return err
}

func (n *network) broadcast(ctx context.Context, from *node, receive func(*stm.Tx, *node) error) (err error) {
	for _, to := range n.nodes {
		if to != from {
			err = errors.Join(err, n.deliver(ctx, func(tx *stm.Tx) error { return receive(tx, to) }))
		}
	}
	return err
}

func (n *network) sendDirect(ctx context.Context, from *node) error {
	for _, to := range n.nodes {
		messages, err := stm.Atomically(ctx, func(tx *stm.Tx) ([][]byte, error) { return from.Take(tx, to.id), nil })
		for _, raw := range messages {
			raw = n.outbound(from, raw)
			err = errors.Join(err, n.deliver(ctx, func(tx *stm.Tx) error { return to.Deliver(tx, from.id, raw) }))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (n *network) sendFacts(ctx context.Context, from *node) error {
	var facts []host.Signed
	var next uint64
	err := stm.Do(ctx, func(tx *stm.Tx) error {
		facts, next = from.Feed(tx, from.cursor)
		return nil
	})
	from.cursor = next
	for _, fact := range facts {
		if fact.Origin == from.id {
			err = errors.Join(err, n.sendFact(ctx, from, fact))
		}
	}
	return err
}

// sendFact makes a fact name the edited form of its body, which would otherwise never be decoded.
func (n *network) sendFact(ctx context.Context, from *node, fact host.Signed) error {
	raw := n.outbound(from, fact.Raw)
	var bodies [][]byte
	for _, hash := range fact.Bodies {
		body, err := stm.Query(ctx, func(tx *stm.Tx) []byte {
			body, _ := from.Body(tx, hash)
			return body
		})
		if err != nil {
			return err
		}
		if body != nil {
			body = n.outbound(from, body)
			edited := chain.HashOf(body)
			raw = bytes.ReplaceAll(raw, hash[:], edited[:])
			bodies = append(bodies, body)
		}
	}
	return n.broadcast(ctx, from, func(tx *stm.Tx, to *node) error { return to.Receive(tx, string(from.id), raw, bodies...) })
}

func (n *network) sendMissing(ctx context.Context, from *node) error {
	return n.broadcast(ctx, from, func(tx *stm.Tx, to *node) (err error) {
		for _, hash := range to.Missing(tx) {
			if body, held := from.Body(tx, hash); held {
				err = errors.Join(err, to.ReceiveBody(tx, string(from.id), body))
			}
		}
		return err
	})
}

func (n *network) sendDecisions(ctx context.Context, from *node) error {
	for from.id == n.faulty {
		raw, err := from.Decision(ctx, from.decided+1)
		if errors.Is(err, host.ErrNotDecided) {
			break
		}
		if err != nil {
			return err
		}
		from.decided++
		raw = n.outbound(from, raw)
		err = n.broadcast(ctx, from, func(tx *stm.Tx, to *node) error { return to.ReceiveDecision(tx, string(from.id), raw) })
		if err != nil {
			return err
		}
	}
	return nil
}
