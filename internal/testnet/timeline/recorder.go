package timeline

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/ruletap"
	"github.com/synodkit/synod/internal/testnet/api"
)

// lease is how long a Read keeps the recorder on.
const lease = time.Minute

// Recorder is the timeline of one node. It implements ruletap.Observer.
type Recorder struct {
	*tables
	name func(consensus.ID) string
	on   atomic.Bool // written under mu

	mu      sync.Mutex
	until   time.Time
	tip     uint64
	history history
}

// New returns a recorder that is off. name returns what people call a validator.
func New(name func(consensus.ID) string) *Recorder { return &Recorder{tables: newTables(), name: name} }

// Read returns the steps of a height, and starts or prolongs the recording. tip is the node's height.
func (r *Recorder) Read(ctx context.Context, height, tip uint64) api.Timeline {
	now := env.Now(ctx)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.until = now.Add(lease)
	if !r.on.Swap(true) {
		r.tip, r.history.open(tip+1).Partial = tip, true
	}
	return r.history.at(height)
}

// Watching implements ruletap.Observer.
func (r *Recorder) Watching() bool { return r.on.Load() }

// Fired implements ruletap.Observer.
func (r *Recorder) Fired(ctx context.Context, f ruletap.Firing) {
	s := api.Step{Kind: api.StepRule, Name: f.Rule, Held: f.Held, Detail: f.Timer}
	if f.Timer != "" {
		s.Kind = api.StepTimeout
	}
	r.add(ctx, s)
}

// Consensus is the tracer for the host's events.
func (r *Recorder) Consensus(ctx context.Context, e host.Event) {
	// A decision is reported after its block is selected, so it would land at the next height.
	if !r.Watching() || e.Kind == host.EventDecided {
		return
	}
	s := api.Step{Kind: api.StepHost, Name: string(e.Kind), Round: e.Round}
	if e.Kind == host.EventFact {
		s.Kind, s.Name = api.StepVote, e.Step
		if e.Body != (chain.Hash{}) {
			s.Kind = api.StepProposal
		}
	}
	if e.Member != "" {
		s.Member = r.name(e.Member)
	}
	if e.Err != nil {
		s.Detail = api.Printable(e.Err.Error())
	}
	r.add(ctx, s)
}

// Chain is the tracer for chain selection.
func (r *Recorder) Chain(ctx context.Context, e chainsel.Event) {
	if !r.Watching() || e.Move.Added == 0 {
		return
	}
	r.record(ctx, func(micros int64) {
		r.tip = uint64(e.Tip.BlockNo)
		s := api.Step{Micros: micros, Kind: api.StepBlock, Name: "selected"}
		if e.Move.Depth > 0 {
			s.Name = "rolled back and selected"
		}
		for below := min(e.Move.Added, heightsMax) - 1; below > 0; below-- {
			r.history.add(r.tip-uint64(below), s)
		}
		s.Detail = e.Tip.Point.Hash.String()
		r.history.add(r.tip, s)
	})
}

func (r *Recorder) add(ctx context.Context, s api.Step) {
	r.record(ctx, func(micros int64) {
		s.Micros = micros
		r.history.add(r.tip+1, s)
	})
}

// record calls write under the lock, or turns the recorder off if its lease has ended.
func (r *Recorder) record(ctx context.Context, write func(micros int64)) {
	now := env.Now(ctx)
	r.mu.Lock()
	defer r.mu.Unlock()
	if now.Before(r.until) {
		write(now.UnixMicro())
		return
	}
	r.on.Store(false)
	r.history = history{}
}
