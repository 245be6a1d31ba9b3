package host

import (
	"context"
	"slices"

	"github.com/synodkit/synod/consensus/host/internal/bodies"
	"github.com/synodkit/synod/consensus/host/internal/decisions"
	"github.com/synodkit/synod/consensus/internal/wire"
)

// proposer holds the rules' last Build and Prefer until the application can work at their positions, or a
// decision rules those out. A body is in the journal before the rules hear that it is built.
type proposer struct {
	family    *family
	self      int
	bodyBytes int
	app       *application
	task      *appTask
	bodies    *bodies.Set
	log       *decisions.Log
	evidence  *evidencePool
	rules     *rulesQueue
	report    *reporter

	build  *Build
	prefer *Prefer
}

func (p *proposer) requestBuild(x Build)   { p.build = &x }
func (p *proposer) requestPrefer(x Prefer) { p.prefer = &x }

func (p *proposer) planBuild() {
	if p.build == nil {
		return
	}
	pending, outlook := p.bodies.Locate(p.build.Height, p.build.Parent)
	if outlook == bodies.RuledOut {
		p.build = nil
	}
	if outlook != bodies.Ready || !p.task.free() {
		return
	}
	envelope, next := wire.Body{Token: p.build.Token, Author: p.self}, p.log.Height()+1
	envelope.Height, envelope.Parent = p.bodies.PositionAfter(pending)
	p.family.shape.commit(&envelope, len(pending), p.log.Tip())
	room := p.bodyBytes - p.evidence.addEvidence(&envelope, pending)
	p.build = nil
	p.task.start("the application to prepare a payload", func(ctx context.Context) (jobResult, error) {
		var err error
		if envelope.Void = p.app.followsEpochEnd(pending); !envelope.Void {
			if envelope.Payload, err = p.app.prepare(ctx, next, pending, room); err != nil {
				return nil, err
			}
		}
		b := bodies.Encode(p.family.Format, envelope)
		return func(ctx context.Context) error {
			p.bodies.MarkValid(pending, b)
			p.report.emit(ctx, bodyEvent(EventBuilt, b))
			p.rules.post(Built{envelope.Token, b.Height, b.Hash, p.family.shape.reportedBytes(b)})
			return nil
		}, nil
	})
}

func (p *proposer) planPrefer(ctx context.Context) {
	if p.prefer == nil {
		return
	}
	head := p.prefer.Head
	pending, outlook := p.bodies.Locate(0, head)
	if outlook == bodies.RuledOut {
		p.prefer = nil
	}
	if outlook != bodies.Ready || !p.task.free() {
		return
	}
	p.prefer = nil
	p.report.emit(ctx, Event{Kind: EventPreferred, Height: p.log.Height() + uint64(len(pending)), Body: head})
	if follower := p.app.follower; follower != nil {
		payloads := bodies.Payloads(slices.DeleteFunc(pending, func(b *bodies.Body) bool { return b.Void }))
		p.task.start("the application to switch branches", func(ctx context.Context) (jobResult, error) {
			return noResult, follower.Prefer(ctx, payloads)
		})
	}
}
