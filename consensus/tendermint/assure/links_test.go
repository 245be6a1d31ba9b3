package assure

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

const unit = 100 * time.Millisecond

func always(d time.Duration) func(context.Context) time.Duration {
	return func(context.Context) time.Duration { return d }
}

// upTo is a delay of the simulation's choice.
func upTo(d time.Duration) func(context.Context) time.Duration {
	return func(ctx context.Context) time.Duration { return time.Duration(1 + env.Rand(ctx).Int64N(int64(d))) }
}

// network is replicas in one simulation, joined by links that take time. They use the methods that
// host.Replica has for a program's own transport, and carry each block inside its proposal.
type network struct {
	delay   func(ctx context.Context) time.Duration
	nodes   []*node
	history *stm.Var[[]event] // what was decided first at each height from 1, by a correct node
	start   time.Time
	blamed  *stm.Var[[]error]
	faulty  map[int]bool
}

// event is a decision and when it was first made.
type event struct {
	payload []byte
	after   time.Duration
}

// node is one member, through all its restarts.
type node struct {
	net    *network
	at     int
	config host.Config
	ledger func() *ledger
	up     *stm.Var[*host.Replica] // nil: down
	stop   *stm.Var[bool]
	last   *ledger
	height *stm.Var[uint64] // the highest ever
}

var (
	errDisagree = errors.New("two different decisions")
	errAccused  = errors.New("a correct validator has contradicted itself")
)

func (w *network) mayBeFaulty(id consensus.ID) bool {
	for at := range w.faulty {
		if w.nodes[at].config.Self == id {
			return true
		}
	}
	return false
}

func (n *node) decided(ctx context.Context, d consensus.Decided) error {
	if n.net.faulty[n.at] {
		return nil
	}
	now := event{d.Payload, env.Now(ctx).Sub(n.net.start)}
	return stm.Do(ctx, func(tx *stm.Tx) error {
		past := n.net.history.Get(tx)
		if int(d.Height) > len(past) {
			n.net.history.Set(tx, append(past[:len(past):len(past)], now))
			return nil
		}
		if was := past[d.Height-1].payload; !bytes.Equal(was, d.Payload) {
			return fmt.Errorf("%w at height %d: %q and %q", errDisagree, d.Height, was, d.Payload)
		}
		return nil
	})
}

func members(weights ...consensus.Weight) (ms []consensus.Member) {
	for i, w := range weights {
		ms = append(ms, consensus.Member{ID: consensus.ID(fmt.Sprint("v", i)), Weight: w})
	}
	return ms
}

// newNetwork is nodes v0, v1, ... all of them members at first.
func newNetwork(ctx context.Context, delay func(context.Context) time.Duration, weights ...consensus.Weight) *network {
	w := &network{delay: delay, history: stm.NewVar[[]event](nil), blamed: stm.NewVar[[]error](nil), start: env.Now(ctx), faulty: map[int]bool{}}
	for i := range weights {
		w.add(fmt.Sprint("v", i), members(weights...))
	}
	return w
}

// add makes a node, which may be a second one of a name.
func (w *network) add(name string, first []consensus.Member) *node {
	n := &node{net: w, at: len(w.nodes), up: stm.NewVar[*host.Replica](nil), stop: stm.NewVar(false), height: stm.NewVar(uint64(0))}
	pace := consensus.Pacemaker{First: 6 * unit, Step: 2 * unit}
	id := consensus.ID(name)
	n.config = host.Config{
		Members: first, Self: id, Sign: toySign(id), Verify: toyVerify, Store: store.NewMemory(),
		Pace:  pace,
		Blame: func(ctx context.Context, from string, err error) { _ = w.blame(ctx, fmt.Errorf("%s: %w", from, err)) },
	}
	n.ledger = func() *ledger { return &ledger{who: fmt.Sprintf("%s (%d)", name, n.at), node: n} }
	w.nodes = append(w.nodes, n)
	return n
}

func (w *network) blame(ctx context.Context, err error) error {
	return stm.Do(ctx, func(tx *stm.Tx) error {
		was := w.blamed.Get(tx)
		w.blamed.Set(tx, append(was[:len(was):len(was)], err))
		return nil
	})
}

// run lets everything go on until body returns.
func (w *network) run(ctx context.Context, body func(ctx context.Context) error) error {
	done := errors.New("done")
	err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		for _, n := range w.nodes {
			s.Go(fmt.Sprint("node ", n.at), n.live)
			for _, to := range w.nodes {
				if to != n {
					l := &link{from: n, to: to, parcels: stm.NewVar[[]parcel](nil)}
					s.Go(fmt.Sprintf("send %d to %d", n.at, to.at), l.send)
					s.Go(fmt.Sprintf("hear %d of %d", to.at, n.at), l.hear)
					s.Go(fmt.Sprintf("catch %d from %d", to.at, n.at), l.catchUp)
				}
			}
		}
		if err := body(ctx); err != nil {
			return err
		}
		return done
	})
	if errors.Is(err, done) {
		return nil
	}
	return err
}

// live runs a node, again and again.
func (n *node) live(ctx context.Context) error {
	for {
		if err := stm.Do(ctx, func(tx *stm.Tx) error { tx.Check(!n.stop.Get(tx)); return nil }); err != nil {
			return err
		}
		c := n.config
		n.last = n.ledger()
		c.App = n.last
		r, err := tendermint.Protocol().New(c)
		if err != nil {
			return err
		}
		crash := errors.New("crash")
		err = registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			s.Go("replica", r.Run)
			err := stm.Do(ctx, func(tx *stm.Tx) error { n.up.Set(tx, r); return nil })
			if err != nil {
				return err
			}
			s.Go("height", func(ctx context.Context) error {
				for h, err := range stm.Watch(ctx, r.Height) {
					if err != nil {
						return err
					}
					if err := stm.Do(ctx, func(tx *stm.Tx) error { n.height.Set(tx, max(h, n.height.Get(tx))); return nil }); err != nil {
						return err
					}
				}
				return nil
			})
			if err := stm.Do(ctx, func(tx *stm.Tx) error { tx.Check(n.stop.Get(tx)); return nil }); err != nil {
				return err
			}
			return crash
		})
		if n.net.faulty[n.at] && errors.Is(err, host.ErrDataLost) {
			return nil // it has noticed its twin
		}
		if !errors.Is(err, crash) {
			return err
		}
		if err := stm.Do(ctx, func(tx *stm.Tx) error { n.up.Set(tx, nil); return nil }); err != nil {
			return err
		}
	}
}

// set stops or starts a node, and waits until it is so.
func (n *node) set(ctx context.Context, down bool) error {
	if err := stm.Do(ctx, func(tx *stm.Tx) error { n.stop.Set(tx, down); return nil }); err != nil {
		return err
	}
	return stm.Do(ctx, func(tx *stm.Tx) error { tx.Check((n.up.Get(tx) == nil) == down); return nil })
}

// link carries what one node has to say to another.
type link struct {
	from, to *node
	parcels  *stm.Var[[]parcel]
}

type parcel struct {
	raw [][]byte
	at  time.Time
}

// ends are the replicas that a connection is between; a new one begins at the beginning.
type ends struct {
	from, to *host.Replica
}

func (l *link) ends(tx *stm.Tx) ends {
	return ends{l.from.up.Get(tx), l.to.up.Get(tx)}
}

// batch is what a link takes from its source at once.
type batch struct {
	ends ends
	raw  [][]byte
	next uint64
}

// messagesOf returns a replica's feed from a cursor on, with the block after each proposal.
func messagesOf(tx *stm.Tx, r *host.Replica, cursor uint64) (raws [][]byte, next uint64) {
	facts, next := r.Feed(tx, cursor)
	for _, f := range facts {
		raw := f.Raw
		for _, hash := range f.Bodies {
			block, _ := r.Body(tx, hash)
			raw = slices.Concat(raw, block)
		}
		raws = append(raws, raw)
	}
	return raws, next
}

// receive hands a replica the bytes of a decision, or of a message with its block if it has one.
func receive(tx *stm.Tx, r *host.Replica, from string, raw []byte) error {
	if _, err := tendermint.DecodeDecision(raw); err == nil {
		return r.ReceiveDecision(tx, from, raw)
	}
	if m, _ := tendermint.DecodeMessage(raw); m.Kind == tendermint.Proposal && len(m.Block) > 0 {
		return r.Receive(tx, from, raw[:len(raw)-len(m.Block)], m.Block)
	}
	return r.Receive(tx, from, raw)
}

func (l *link) send(ctx context.Context) error {
	var was batch
	for {
		b, err := stm.Atomically(ctx, func(tx *stm.Tx) (batch, error) {
			now := batch{ends: l.ends(tx)}
			if now.ends.from != nil && now.ends.to != nil {
				if now.ends == was.ends {
					now.next = was.next
				}
				now.raw, now.next = messagesOf(tx, now.ends.from, now.next)
			}
			if len(now.raw) == 0 && now.ends == was.ends {
				return batch{}, stm.ErrRetry
			}
			return now, nil
		})
		if err != nil {
			return err
		}
		if was = b; len(b.raw) == 0 {
			continue
		}
		p := parcel{b.raw, env.Now(ctx).Add(l.from.net.delay(ctx))}
		if err := l.put(ctx, p); err != nil {
			return err
		}
	}
}

func (l *link) put(ctx context.Context, p parcel) error {
	return stm.Do(ctx, func(tx *stm.Tx) error {
		ps := l.parcels.Get(tx)
		if n := len(ps); n > 0 && ps[n-1].at.After(p.at) {
			p.at = ps[n-1].at // in order, as a stream is
		}
		l.parcels.Set(tx, append(ps[:len(ps):len(ps)], p))
		return nil
	})
}

func (l *link) hear(ctx context.Context) error {
	for {
		p, err := stm.Atomically(ctx, func(tx *stm.Tx) (parcel, error) {
			ps := l.parcels.Get(tx)
			if len(ps) == 0 || !env.Reached(tx, ps[0].at) {
				return parcel{}, stm.ErrRetry
			}
			l.parcels.Set(tx, ps[1:])
			return ps[0], nil
		})
		if err != nil {
			return err
		}
		for _, raw := range p.raw {
			if err := l.deliver(ctx, raw); err != nil {
				return err
			}
		}
	}
}

// deliver loses what comes to a node that is down.
func (l *link) deliver(ctx context.Context, raw []byte) error {
	return stm.Do(ctx, func(tx *stm.Tx) error {
		e := l.ends(tx)
		if e.to == nil || l.to.net.faulty[l.to.at] && byFirstValidator(raw) {
			return nil
		}
		if err := receive(tx, e.to, string(l.from.config.Self), raw); !errors.Is(err, host.ErrStopped) {
			return err
		}
		return nil
	})
}

// catchUp asks for decisions when the other is ahead and stays so.
func (l *link) catchUp(ctx context.Context) error {
	ahead := func(tx *stm.Tx) bool {
		e := l.ends(tx)
		return e.from != nil && e.to != nil && e.from.Height(tx) > e.to.Height(tx)
	}
	for {
		if err := stm.Do(ctx, func(tx *stm.Tx) error { tx.Check(ahead(tx)); return nil }); err != nil {
			return err
		}
		if err := env.Sleep(ctx, 5*l.from.net.delay(ctx)); err != nil {
			return err
		}
		next, err := stm.Atomically(ctx, func(tx *stm.Tx) (uint64, error) {
			if !ahead(tx) {
				return 0, nil
			}
			return l.to.up.Get(tx).Height(tx) + 1, nil
		})
		if err != nil {
			return err
		}
		r := l.from.up.Load(ctx)
		if next == 0 || r == nil {
			continue
		}
		if d, err := r.Decision(ctx, next); err == nil {
			if err := l.deliver(ctx, d); err != nil {
				return err
			}
		}
	}
}

// reach waits until the nodes have decided a height.
func (w *network) reach(ctx context.Context, h uint64, within time.Duration, nodes ...int) error {
	ctx, cancel := env.WithTimeout(ctx, within)
	defer cancel()
	for _, i := range nodes {
		if err := stm.Do(ctx, func(tx *stm.Tx) error { tx.Check(w.nodes[i].height.Get(tx) >= h); return nil }); err != nil {
			return fmt.Errorf("node %d at height %d instead of %d: %w", i, w.nodes[i].height.Load(env.WithoutCancel(ctx)), h, err)
		}
	}
	return nil
}

// byFirstValidator reports whether raw is a message of the validator that has twins. They ignore
// each other, or they would stop with ErrDataLost before they did any harm.
func byFirstValidator(raw []byte) bool {
	m, _ := tendermint.DecodeMessage(raw) // a proposal may lack its block
	return m.Kind >= tendermint.Proposal && m.Kind <= tendermint.Precommit && m.Author == 0
}
