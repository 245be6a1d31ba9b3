package tendermint

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/prop"
	"github.com/synodkit/synod/sync/queue"
)

// Replica runs the table with an application. Receive and the queries may be called from any task; Run belongs to one.
type Replica struct {
	config  Config
	in      *queue.Queue[incoming]     // from peers
	events  *queue.Queue[rule.Message] // from the rules
	own     *stm.Var[feed]             // for all to hear
	relayed *stm.Var[feed]             // of others, for who does not hear them
	applied *stm.Var[decisions]
	running *stm.Var[*host] // nil outside Run
	stopped *stm.Var[bool]  // Run has ended
	failed  *stm.Var[error] // the store's failure, if a query met it first
}

const (
	inMax     = 256
	eventsMax = 64
	batchMax  = 64 // messages whose signatures are verified together
)

// New makes a replica; [Replica.Run] opens its store.
func New(c Config) (*Replica, error) {
	if err := c.validate(); err != nil {
		return nil, err
	}
	return &Replica{
		config:  c,
		in:      queue.FIFO(inMax, queue.Wait[incoming]()).Label("tendermint in"),
		events:  queue.FIFO(eventsMax, queue.Wait[rule.Message]()).Label("tendermint events"),
		own:     stm.NewVar(feed{}).Label("tendermint own"),
		relayed: stm.NewVar(feed{}).Label("tendermint relayed"),
		applied: stm.NewVar(decisions{}).Label("tendermint decisions"),
		running: stm.NewVar[*host](nil).Label("tendermint running"),
		stopped: stm.NewVar(false).Label("tendermint stopped"),
		failed:  stm.NewVar[error](nil).Label("tendermint store failure"),
	}, nil
}

// Receive takes what a peer has sent: the bytes of a [Message] or of a [Decision]. It retries while there is no room, as a Put does.
// It copies raw. Before Run, messages are queued; after Run has ended, it returns [ErrStopped].
func (r *Replica) Receive(tx *stm.Tx, from string, raw []byte) error {
	if r.stopped.Get(tx) {
		return ErrStopped
	}
	_, err := r.in.Put(tx, incoming{from, bytes.Clone(raw)})
	return err
}

// Run takes part until ctx ends or something fails: the store, the application, or the promise that less than a third is faulty.
func (r *Replica) Run(ctx context.Context) error {
	h := &host{Replica: r, gate: newGate(r.config.Limits, r.config.Verify), blocks: map[Value]candidate{}}
	err := stm.Do(ctx, func(tx *stm.Tx) error {
		if r.running.Get(tx) != nil {
			return ErrRunning
		}
		r.running.Set(tx, h)
		r.stopped.Set(tx, false)
		return nil
	})
	if err != nil {
		return err
	}
	defer r.stop(ctx)
	if err := h.open(ctx); err != nil {
		return err
	}
	for {
		if err := h.epoch(ctx); err != nil {
			return err
		}
	}
}

// stop releases whoever waits in Receive, and drops what the rules have said to this Run.
func (r *Replica) stop(ctx context.Context) {
	_ = stm.Do(env.WithoutCancel(ctx), func(tx *stm.Tx) error { // cannot fail: it never waits
		r.running.Set(tx, nil)
		r.stopped.Set(tx, true)
		prop.Rest(tx, r.events, eventsMax)
		return nil
	})
}

// epoch runs the rules for one set of validators, or follows until the replica may vote.
func (h *host) epoch(ctx context.Context) error {
	c := &h.config
	if h.tip.epoch > 0 {
		old := table(tableName(h.tip.epoch-1), h.settings())
		if err := old.Forget(ctx, c.Store); err != nil {
			return err
		}
	}
	h.self, h.validator = h.tip.set().Index(c.Self)
	h.validator = h.validator && c.Sign != nil
	h.member = h.validator && h.tip.height+1 >= h.voteFrom
	h.starting, h.over = h.member, false
	h.leaders = newSequence(h.tip.rotation, h.tip.height+1)
	h.rules = nil
	ended := stm.NewVar(!h.member).Label("tendermint rules ended")
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		if h.member {
			m, err := rule.Open(ctx, table(tableName(h.tip.epoch), h.settings()), rule.Wiring{
				Self: rule.Peer(h.self), Cluster: c.Cluster[:], Store: c.Store, Out: h.out, Trace: c.Trace,
			})
			if err != nil {
				return err
			}
			h.rules = m
			if err := h.post(ctx, applied{Height: h.tip.height, Stored: true}); err != nil {
				return err
			}
			s.Go("rules", func(ctx context.Context) error {
				if err := m.Run(ctx); err != nil {
					return err
				}
				return stm.Do(ctx, func(tx *stm.Tx) error { ended.Set(tx, true); return nil })
			})
		}
		if err := h.enter(ctx); err != nil {
			return err
		}
		if err := h.serve(ctx); err != nil {
			return err
		}
		return h.drain(ctx, ended)
	})
}

// drain discards what the rules still say of an epoch that is over, so that they can end.
func (h *host) drain(ctx context.Context, ended *stm.Var[bool]) error {
	for {
		done, err := stm.Atomically(ctx, func(tx *stm.Tx) (bool, error) {
			tx.Check(len(prop.Rest(tx, h.events, eventsMax)) > 0 || ended.Get(tx))
			return ended.Get(tx), nil
		})
		if done || err != nil {
			return err
		}
	}
}

func tableName(epoch uint64) string { return fmt.Sprintf("tendermint-%d", epoch) }

func (h *host) settings() settings {
	leaders := newSequence(h.tip.rotation, h.tip.height+1) // the rules' own: they run on another task
	return settings{
		set:    h.tip.set(),
		share:  consensus.TwoThirds,
		leader: func(at Height, r Round) rule.Peer { return rule.Peer(leaders.of(at, r)) },
		height: h.tip.start,
		window: h.config.Limits.Rounds,
		times:  timeouts{h.config.Propose, h.config.Prevote, h.config.Precommit},
	}
}

// out takes what the rules say, on their task.
func (h *host) out(ctx context.Context, ms []rule.Message) error {
	for some := range slices.Chunk(ms, eventsMax) { // more than the queue holds would wait for ever
		err := stm.Do(ctx, func(tx *stm.Tx) error {
			for _, m := range some {
				if _, err := h.events.Put(tx, m); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// happening is the next thing that the host has to deal with.
type happening struct {
	events []rule.Message
	in     []incoming
	rest   bool // in is what was left of an earlier height
	work   bool
	again  bool
}

// next waits for it. What the rules say goes first.
func (h *host) next(tx *stm.Tx) (happening, error) {
	if err := h.failed.Get(tx); err != nil {
		return happening{}, err
	}
	if len(h.backlog) > 0 {
		return happening{events: h.backlog}, nil
	}
	if len(h.rest) > 0 && !h.starting {
		return happening{in: h.rest, rest: true}, nil
	}
	if es := prop.Rest(tx, h.events, batchMax); len(es) > 0 {
		return happening{events: es}, nil
	}
	tx.Check(!h.starting)
	if is := prop.Rest(tx, h.in, batchMax); len(is) > 0 {
		return happening{in: is}, nil
	}
	if h.waiting && h.worth(tx) {
		return happening{work: true}, nil
	}
	if len(h.gate.let) > 0 && env.Reached(tx, h.again) {
		return happening{again: true}, nil // somebody may have missed it: no decision in so long a time
	}
	return happening{}, stm.ErrRetry
}
