package peers

import (
	"context"
	"errors"
	"net/netip"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/cell"
	"github.com/synodkit/synod/sync/prop"
)

// Config configures a Ledger. The zero value is ready.
type Config struct {
	HalfLife      time.Duration // of every score; default 10 min
	BanFor        time.Duration // how long a ban stands before the score rises again; default 12 h
	ViolationsMax int           // violations remembered, default 1,024
	ScoresMax     int           // peers with a score, and as many prefixes; default 4,096
	Local         bool          // prefixes of loopback, link-local and private addresses have scores too
}

func (c Config) withDefaults() Config {
	if c.HalfLife <= 0 {
		c.HalfLife = 10 * time.Minute
	}
	if c.BanFor <= 0 {
		c.BanFor = 12 * time.Hour
	}
	if c.ViolationsMax <= 0 {
		c.ViolationsMax = 1024
	}
	if c.ScoresMax <= 0 {
		c.ScoresMax = 4096
	}
	return c
}

// ledger implements [Ledger], which documents the exported methods.
type ledger struct {
	cfg      Config
	log      *stm.Var[[]*p2p.Violation] // oldest first
	total    *stm.Var[uint64]
	refusals *stm.Var[uint64]
	peers    board
	prefixes board
	fines    *stm.Var[uint64]                      // counts what Keep must write
	owed     *cell.Mailbox[p2p.PeerID, p2p.PeerID] // peers to disconnect, each once; at most ScoresMax
}

func newLedger(cfg Config) *ledger {
	cfg = cfg.withDefaults()
	return &ledger{
		cfg:      cfg,
		log:      stm.NewVar[[]*p2p.Violation](nil).Label("peers.violations"),
		total:    stm.NewVar(uint64(0)).Label("peers.total"),
		refusals: stm.NewVar(uint64(0)).Label("peers.refusals"),
		peers:    newBoard(cfg, "peers.scores"),
		prefixes: newBoard(cfg, "peers.prefixes"),
		fines:    stm.NewVar(uint64(0)).Label("peers.fines"),
		owed:     cell.NewMailbox(cfg.ScoresMax, itself, func(p, _ p2p.PeerID) p2p.PeerID { return p }).Label("peers.owed"),
	}
}

func itself(p p2p.PeerID) p2p.PeerID { return p }

func (l *ledger) Report(ctx context.Context, v *p2p.Violation) { l.ReportFrom(ctx, v, netip.Addr{}) }

func (l *ledger) ReportFrom(ctx context.Context, v *p2p.Violation, from netip.Addr) {
	penalty := PenaltyOf(v.Kind)
	if errors.Is(v.Err, p2p.ErrUnproven) {
		penalty = Disagreement
	}
	l.do(ctx, func(tx *stm.Tx) error {
		log := l.log.Get(tx)
		log = log[max(0, len(log)+1-l.cfg.ViolationsMax):]
		l.log.Set(tx, append(log[:len(log):len(log)], v))
		l.total.Update(tx, func(n uint64) uint64 { return n + 1 })
		return l.fine(tx, v.Peer, penalty, from)
	})
}

func (l *ledger) Penalise(ctx context.Context, peer p2p.PeerID, p Penalty) {
	l.do(ctx, func(tx *stm.Tx) error { return l.fine(tx, peer, p, netip.Addr{}) })
}

// do runs what never waits, so that it cannot fail.
func (l *ledger) do(ctx context.Context, f func(tx *stm.Tx) error) {
	_ = stm.Do(env.WithoutCancel(ctx), f)
}

func (l *ledger) fine(tx *stm.Tx, peer p2p.PeerID, p Penalty, from netip.Addr) error {
	cost, floor := p.points()
	before := l.Refused(tx, peer)
	l.peers.change(tx, string(peer), func(s score, now time.Time) score {
		if p == Slowness && s.at(now, l.cfg.HalfLife) >= forgivenFrom {
			return s.fined(cost, RefusedAt, now, l.cfg)
		}
		return s.fined(cost, floor, now, l.cfg)
	})
	if prefix, ok := l.cfg.prefix(from); ok && p == Breach {
		l.prefixes.change(tx, prefix, func(s score, now time.Time) score { return s.shared(now, l.cfg) })
	}
	l.fines.Update(tx, func(n uint64) uint64 { return n + 1 })
	if !l.Refused(tx, peer) {
		return nil
	}
	if !before {
		l.refusals.Update(tx, func(n uint64) uint64 { return n + 1 })
	}
	_, err := stm.Select(tx, func(tx *stm.Tx) (prop.Lost[p2p.PeerID], error) { return l.owed.Put(tx, peer) }, noRoom)
	return err
}

// noRoom is what becomes of a disconnection when ScoresMax others are owed: the peer is refused all the same.
func noRoom(*stm.Tx) (lost prop.Lost[p2p.PeerID], err error) { return lost, nil }

func (l *ledger) Credit(ctx context.Context, peer p2p.PeerID, points float64) {
	l.do(ctx, func(tx *stm.Tx) error {
		l.peers.change(tx, string(peer), func(s score, now time.Time) score { return s.credited(points, now, l.cfg) })
		return nil
	})
}

func (l *ledger) Score(tx *stm.Tx, peer p2p.PeerID) float64 { return l.peers.score(tx, string(peer)) }

func (l *ledger) Refused(tx *stm.Tx, peer p2p.PeerID) bool {
	return l.peers.below(tx, string(peer), RefusedAt)
}

func (l *ledger) RefusedFrom(tx *stm.Tx, from netip.Addr) bool {
	prefix, ok := l.cfg.prefix(from)
	return ok && l.prefixes.below(tx, prefix, BannedAt)
}

func (l *ledger) Violations(tx *stm.Tx) []*p2p.Violation { return l.log.Get(tx) }

func (l *ledger) Total(tx *stm.Tx) uint64 { return l.total.Get(tx) }

func (l *ledger) Enforce(ctx context.Context, disconnect func(p2p.PeerID, p2p.Code)) error {
	for {
		if err := ctx.Err(); err != nil {
			return err
		}
		peer, err := prop.Recv(ctx, l.owed)
		if err != nil {
			return err
		}
		disconnect(peer, p2p.CodeViolation)
	}
}
