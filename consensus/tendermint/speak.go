package tendermint

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/stm"
)

// message is a fact in the form that goes over the wire.
func (h *host) message(f rule.Fact[slot, said]) Message {
	m := Message{Kind: f.Slot.Kind, Epoch: h.tip.epoch, Height: f.Slot.Height, Round: f.Slot.Round, ValidRound: f.Value.ValidRound,
		Value: f.Value.Value, Author: int(f.Author), Signature: h.proof(f)}
	if m.Kind == Proposal {
		m.Block = h.blocks[m.Value].raw
	}
	return m
}

// proof is a fact's signature. The rules do not have those of our own, which are made when they have spoken.
func (h *host) proof(f rule.Fact[slot, said]) []byte {
	if int(f.Author) == h.self {
		for _, s := range h.gate.seen[seat{f.Slot.Kind, f.Slot.Round, h.self}] {
			if s.value == f.Value.Value && s.valid == f.Value.ValidRound {
				return signatureOf(s.raw)
			}
		}
	}
	return f.Proof
}

// speak signs what the rules say and hands it to the feed. It is durable by now.
func (h *host) speak(ctx context.Context, f rule.Fact[slot, said]) error {
	if f.Slot.Height != h.tip.height+1 {
		return nil // of a height that is over
	}
	m := h.message(f)
	m.Signature = h.config.Sign(m.Content())
	if len(m.Signature) != signatureBytes {
		return fmt.Errorf("%w: Sign returned %d bytes, a signature has %d", ErrConfig, len(m.Signature), signatureBytes)
	}
	if err := h.gate.note(m); err != nil {
		return nil // said before
	}
	raw := [][]byte{m.Bytes()}
	if m.Kind == Proposal && m.ValidRound >= 0 {
		raw = append(h.gate.polka(m.ValidRound, m.Value), raw...)
	}
	if err := h.tell(ctx, raw...); err != nil {
		return err
	}
	if h.decided != nil {
		return h.commit(ctx, *h.decided)
	}
	return nil
}

// tell hands messages to the feeds.
func (h *host) tell(ctx context.Context, raw ...[]byte) error {
	var own, others [][]byte
	for _, b := range raw {
		if h.member && authorOf(b) == h.self {
			own = append(own, b)
		} else {
			others = append(others, b)
		}
	}
	return stm.Do(ctx, func(tx *stm.Tx) error {
		if len(own) > 0 {
			h.own.Set(tx, h.own.Get(tx).add(own...))
		}
		if len(others) > 0 {
			h.relayed.Set(tx, h.relayed.Get(tx).add(others...))
		}
		return nil
	})
}
