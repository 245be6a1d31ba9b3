package governor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/peersharing"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/stm/persist"
	"github.com/synodkit/synod/trace"
)

// Network is what a governor needs of a transport: a part of p2p.Network, and p2p.Connections.
type Network interface {
	Self() p2p.PeerID
	Connect(ctx context.Context, addr string) (p2p.PeerID, error)
	Disconnect(peer p2p.PeerID, code p2p.Code)
	Connected(tx *stm.Tx) []p2p.PeerID
}

// Config configures a Governor. Network and Ledger have no default.
type Config struct {
	Targets
	Roots   []string // addresses to keep connected to; those of one peer are tried in turn
	Network Network
	Ledger  Ledger

	// Ask asks a connected peer for up to so many addresses. Nil: nobody is asked.
	Ask func(ctx context.Context, peer p2p.PeerID, most int) ([]string, error)

	// Rank returns the well-formed addresses among addrs, the best first, each ending in its peer's ID as
	// Network.Connected spells it. libp2p.Network.Rank fits. Nil takes addresses as they are.
	Rank func(addrs []string) []string

	RetryMin, RetryMax time.Duration // pauses between attempts to reach a peer; default 200 ms to 10 s
	Tracer             trace.Tracer[Event]
}

// Ledger is what peers deserve: a peers.Ledger.
type Ledger interface {
	Refused(tx *stm.Tx, peer p2p.PeerID) bool
	Score(tx *stm.Tx, peer p2p.PeerID) float64
}

// Event is an action that has been done, or has failed.
type Event struct {
	Action
	Addr string // of a dial
	Err  error
}

// Governor decides whom a node is connected to and whom it follows. Made by New.
type Governor struct {
	cfg  Config
	book *stm.Var[book]
	salt uint64
}

// New makes a governor, which does nothing before Run.
func New(ctx context.Context, cfg Config) (*Governor, error) {
	if cfg.RetryMin == 0 {
		cfg.RetryMin = 200 * time.Millisecond
	}
	if cfg.RetryMax == 0 {
		cfg.RetryMax = max(10*time.Second, cfg.RetryMin)
	}
	if cfg.Churn == 0 {
		cfg.Churn = time.Hour
	}
	switch {
	case cfg.Network == nil || cfg.Ledger == nil:
		return nil, errors.New("governor: Config.Network and Ledger are needed")
	case cfg.Known < 0 || cfg.Established < 0 || cfg.Active < 0 || cfg.Churn < 0:
		return nil, fmt.Errorf("governor: Config.Targets is %+v", cfg.Targets)
	case cfg.RetryMin < 0 || cfg.RetryMax < cfg.RetryMin:
		return nil, fmt.Errorf("governor: Config.RetryMax is %v and RetryMin %v", cfg.RetryMax, cfg.RetryMin)
	}
	b := book{churned: env.Now(ctx)}.withRoots(cfg)
	return &Governor{cfg: cfg, book: stm.NewVar(b).Label("governor.book"), salt: env.Rand(ctx).Uint64()}, nil
}

// Run governs until ctx ends, and returns its error.
func (g *Governor) Run(ctx context.Context) error {
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		for {
			if err := ctx.Err(); err != nil {
				return err
			}
			todo, err := g.decide(ctx)
			if err != nil {
				return err
			}
			for _, p := range todo {
				g.perform(ctx, s, p)
			}
		}
	}, registry.WithName("governor"))
}

// task is an action and what was known of its peer.
type task struct {
	Deed
	Peer
}

// decide waits until there is something to do, or to note.
func (g *Governor) decide(ctx context.Context) ([]task, error) {
	dice := env.Rand(ctx).Uint64()
	return stm.Atomically(ctx, func(tx *stm.Tx) ([]task, error) {
		at := g.moment(tx, dice)
		b, changed := g.book.Get(tx).meet(g.cfg.Network.Connected(tx), at)
		todo, wake := g.cfg.Decide(g.view(tx, b, at))
		if !changed && len(todo) == 0 {
			if !wake.IsZero() {
				env.Reached(tx, wake) // it is in the future: reruns then
			}
			return nil, stm.ErrRetry
		}
		var tasks []task
		for _, a := range todo {
			p, _ := b.peers.Get(a.Peer)
			tasks = append(tasks, task{a.Do, p})
		}
		g.book.Set(tx, b.start(todo, at, g.cfg.Churn))
		return tasks, nil
	})
}

func (g *Governor) moment(tx *stm.Tx, dice uint64) moment {
	return moment{env.Time(tx), dice, pauses{g.cfg.RetryMin, g.cfg.RetryMax}}
}

// view adds what others know. Scores are looked at only if they matter, since they change with every block.
func (g *Governor) view(tx *stm.Tx, b book, at moment) View {
	v := View{Now: at.now, Churned: b.churned, Dice: at.dice, Peers: make([]Peer, 0, b.peers.Len())}
	for id, p := range b.peers.All() {
		p.Refused = g.cfg.Ledger.Refused(tx, id)
		if g.cfg.Established > 0 {
			p.Score = g.cfg.Ledger.Score(tx, id)
		}
		v.Peers = append(v.Peers, p)
	}
	return v
}

// perform does a task, or has it done beside.
func (g *Governor) perform(ctx context.Context, s *registry.Scope, t task) {
	switch t.Deed {
	case Dial:
		s.Go("dial "+t.Addr, func(ctx context.Context) error { return g.dial(ctx, t.Peer) })
		return
	case Ask:
		s.Go("ask "+string(t.ID), func(ctx context.Context) error { return g.ask(ctx, t.ID) })
		return
	case Drop:
		g.cfg.Network.Disconnect(t.ID, p2p.CodeShutdown)
	}
	g.cfg.Tracer.Emit(ctx, Event{Action: Action{t.Deed, t.ID}})
}

func (g *Governor) dial(ctx context.Context, p Peer) error {
	_, err := g.cfg.Network.Connect(ctx, p.Addr)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	dice := env.Rand(ctx).Uint64()
	g.cfg.Tracer.Emit(ctx, Event{Action{Dial, p.ID}, p.Addr, err})
	return g.note(ctx, func(tx *stm.Tx, b book) book { return b.dialled(p.ID, err == nil, g.moment(tx, dice)) })
}

func (g *Governor) ask(ctx context.Context, id p2p.PeerID) error {
	var addrs []string
	err := errNobody
	if g.cfg.Ask != nil {
		addrs, err = g.cfg.Ask(ctx, id, peersharing.AddrsMax)
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	g.cfg.Tracer.Emit(ctx, Event{Action: Action{Ask, id}, Err: err})
	addrs = g.cfg.ranked(addrs...)
	return g.note(ctx, func(_ *stm.Tx, b book) book {
		return b.learn(g.cfg.Network.Self(), id, addrs, g.cfg.Known).change(id, func(p *Peer) { p.asking = false })
	})
}

var errNobody = errors.New("governor: Config.Ask is nil")

func (g *Governor) note(ctx context.Context, f func(tx *stm.Tx, b book) book) error {
	return stm.Do(ctx, func(tx *stm.Tx) error { g.book.Set(tx, f(tx, g.book.Get(tx))); return nil })
}

// Learn takes an address that source tells, such as its own; nobody if it has proven no identity. Peers shows what has become of it.
func (g *Governor) Learn(ctx context.Context, source p2p.PeerID, addr string) error {
	addrs := g.cfg.ranked(addr)
	return g.note(ctx, func(_ *stm.Tx, b book) book {
		return b.learn(g.cfg.Network.Self(), source, addrs, g.cfg.Known)
	})
}

// Active says whether a peer is to be followed.
func (g *Governor) Active(tx *stm.Tx, peer p2p.PeerID) bool {
	p, _ := g.book.Get(tx).peers.Get(peer)
	return p.Active
}

// Peers are all that are known, by identity. Refused and Score are the ledger's to tell.
func (g *Governor) Peers(tx *stm.Tx) (out []Peer) {
	for _, p := range g.book.Get(tx).peers.All() {
		out = append(out, p)
	}
	slices.SortFunc(out, func(a, b Peer) int { return strings.Compare(string(a.ID), string(b.ID)) })
	return out
}

// Share is what we tell a peer that asks: addresses of peers that we are connected with, never hearsay. As long as they are, the same peer is told the
// same ones, so that asking often shows no more.
func (g *Governor) Share(tx *stm.Tx, asker p2p.PeerID, most int) (out []string) {
	rank := func(addr string) uint64 {
		return persist.Combine(g.salt, persist.HashString(string(asker)+addr))
	}
	for id, p := range g.book.Get(tx).peers.All() {
		if addr := p.sharedAddr(); p.Connected && addr != "" && id != asker {
			out = append(out, addr)
		}
	}
	slices.SortFunc(out, func(a, b string) int {
		if rank(a) < rank(b) {
			return -1
		}
		return 1
	})
	return out[:min(most, len(out))]
}
