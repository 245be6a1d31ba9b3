package host

import (
	"context"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/internal/hosttap"
	"github.com/synodkit/synod/stm"
)

// attachTap hands the replica to the tap of ctx. Only simulations have one.
func (d *factDriver) attachTap(ctx context.Context) {
	tap := hosttap.From(ctx)
	if tap == nil || d.app.tap != nil {
		return
	}
	d.app.tap = tap
	if work := d.config.Work; work != nil {
		d.config.Work = func(tx *stm.Tx) bool { return tap.Eager(tx) || work(tx) }
	}
	tap.Attach(tapped{d.replica})
}

// forgedByTap reports whether a tap has made a payload or a fact.
func (a *application) forgedByTap(raw []byte) bool { return a.tap != nil && a.tap.Forged(raw) }

// tapped implements hosttap.Replica.
type tapped struct{ *replica }

func (t tapped) Self() consensus.ID { return t.config.Self }

func (t tapped) FactBytes() int { return t.config.Limits.FactBytes }

func (t tapped) Messages(tx *stm.Tx, cursor uint64) (messages []hosttap.Message, _ uint64) {
	facts, next := t.Feed(tx, cursor)
	for _, signed := range facts {
		f, err := t.family.Format.DecodeFact(signed.Raw)
		if err != nil || signed.Repeat {
			continue
		}
		m := hosttap.Message{Fact: hosttap.Fact(f), Raw: signed.Raw, Origin: signed.Origin}
		for _, hash := range signed.Bodies {
			if body, ok := t.Body(tx, hash); ok {
				m.Bodies = append(m.Bodies, body)
			}
		}
		messages = append(messages, m)
	}
	return messages, next
}

func (t tapped) Sign(ctx context.Context, f hosttap.Fact) (_ []byte, err error) {
	f.Signature, err = t.config.signFunc()(ctx, t.family.Format.Content(wire.Fact(f)))
	if err != nil {
		return nil, err
	}
	return t.family.Format.EncodeFact(wire.Fact(f)), nil
}

func (t tapped) Restate(ctx context.Context, record []byte, epochs uint64) []byte {
	return t.net.Restate(ctx, record, epochs)
}
