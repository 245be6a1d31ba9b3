package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/internal/bodies"
	"github.com/synodkit/synod/consensus/host/internal/decisions"
	"github.com/synodkit/synod/consensus/host/internal/gate"
	"github.com/synodkit/synod/consensus/internal/wire"
)

// reporter owns the Status and calls the hooks of Config. No decision of the host depends on its state.
type reporter struct {
	Status
	config *Config
	log    *decisions.Log
	round  uint64 // for events; unlike Status.Round, it outlasts the end of an epoch

	attendance attendance
	merges     bool // Traits.Merges
}

func (r *reporter) beginEpoch(e Epoch, now time.Time) {
	r.Status, r.round = Status{Epoch: e.Number, Era: e.era, Voting: e.Voting(), Leader: -1, Since: now, Stats: r.Stats, heard: r.heard}, 0
}

// endEpoch removes what refers to the old members, since the status is published with the new ones.
func (r *reporter) endEpoch() {
	r.Epoch, r.Round, r.Leader, r.DAG = wire.EpochNumber(r.log.Tip().Epoch), 0, -1, nil
}

func (r *reporter) entered(e Entered) {
	r.Round, r.Leader, r.Idle, r.round = e.Round, e.Leader, e.Idle, e.Round
}

func (r *reporter) newRound(ctx context.Context) {
	event := Event{Kind: EventRound}
	if r.Leader >= 0 {
		event.Member = r.log.Tip().Members().At(r.Leader).ID
	}
	r.Stats.Rounds++
	r.emit(ctx, event)
}

func (r *reporter) emit(ctx context.Context, e Event) {
	e.Epoch, e.Round, e.Height = wire.EpochNumber(r.log.Tip().Epoch), r.round, cmp.Or(e.Height, r.log.Height()+1)
	r.config.Events.Emit(ctx, e)
}

func bodyEvent(kind EventKind, b *bodies.Body) Event {
	return Event{Kind: kind, Height: b.Height, Body: b.Hash, Parent: b.Parent}
}

func firstBody(f *gate.Fact) chain.Hash {
	if len(f.Signed.Bodies) == 0 {
		return chain.Hash{}
	}
	return f.Signed.Bodies[0]
}

func (r *reporter) fact(ctx context.Context, f *gate.Fact) {
	r.attendance.note(f.Signed.Origin, f, r.log.Height()+1)
	if r.config.Events.On() {
		r.config.Events(ctx, Event{
			Kind: EventFact, Epoch: wire.EpochNumber(f.Epoch), Height: r.log.Height() + 1, Round: f.View.Round,
			Member: f.Signed.Origin, Step: f.Step(), Body: firstBody(f),
		})
	}
}

// vertex adds a fact to Status.DAG.
func (r *reporter) vertex(f *gate.Fact, links Links) {
	v := Vertex{Links: links, Round: f.View.Round, Member: f.Author, Body: firstBody(f)}
	for _, d := range r.log.Range().Recent {
		v.markOrdered(d)
	}
	shown := append(r.DAG, v) // published slices end before v
	r.DAG = shown[max(0, len(shown)-min(shownRounds*r.log.Tip().Members().Len(), shownVerticesMax)):]
}

// dispute notes that a body commits to a state that differs from this replica's.
func (r *reporter) dispute(b *bodies.Body) {
	r.disputed = fmt.Sprintf("this replica has rejected a proposal whose builder has another application state after height %d", b.Height-uint64(b.StateLag))
}

// decided reports an applied decision, before the log advances.
func (r *reporter) decided(ctx context.Context, d *decisions.Decision) {
	r.disputed = ""
	for _, b := range d.Decoded {
		r.emit(ctx, bodyEvent(EventDecided, b))
	}
	r.DAG = slices.Clone(r.DAG)
	for i := range r.DAG {
		r.DAG[i].markOrdered(d)
	}
	r.Stats.Decided++
	if d.Learned {
		r.Stats.Learned++
	}
}

func (r *reporter) discarded(ctx context.Context, lost []*bodies.Body) {
	for _, b := range lost {
		r.Stats.Discarded++
		r.emit(ctx, bodyEvent(EventDiscarded, b))
	}
}

func (r *reporter) blame(ctx context.Context, peer string, violation error) {
	r.refused(violation)
	r.config.Blame(ctx, peer, violation)
}

// refused counts a violation. Merged decisions do not certify their outcome, so a replica may have the
// wrong members, and then sees nothing but violations.
func (r *reporter) refused(violation error) {
	r.Stats.Refused++
	if r.merges && r.disputed == "" && errors.Is(violation, ErrRefused) {
		r.disputed = fmt.Sprintf("this replica refuses messages of its peers: if the network goes on, "+
			"its application may have diverged and computed other members after height %d", r.log.Height())
	}
}

// verify is Config.Verify, counted.
func (r *reporter) verify(claims []consensus.Claim) (bad []int) {
	if len(claims) == 0 {
		return nil
	}
	r.Stats.Batches++
	r.Stats.Verified += uint64(len(claims))
	return r.config.Verify(claims)
}
