package simnet

import (
	"context"
	"time"

	"github.com/synodkit/synod/internal/thin"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// Link is one connection between two ends, which any number of streams share.
type Link struct {
	cfg         Config
	world       world
	health      thin.Var[*health]
	there, back *way
}

// NewLink makes a link in ctx's world.
func NewLink(ctx context.Context, cfg Config) *Link {
	return newLink(worldOf(ctx), cfg, newLine(cfg.BytesPerSecond), newLine(cfg.BytesPerSecond))
}

func newLink(w world, cfg Config, there, back *line) *Link {
	w.arm(LossFault, cfg.Loss)
	l := &Link{cfg: cfg.withDefaults(), world: w, health: stm.NewVar[*health](nil).Label("simnet.link")}
	l.there, l.back = &way{link: l, dir: 0, line: there}, &way{link: l, dir: 1, line: back}
	return l
}

// change changes how the link fares.
func (l *Link) change(tx *stm.Tx, f func(h *health)) {
	var now health
	if h := l.health.Get(tx); h != nil {
		now = *h
	}
	f(&now)
	l.health.Set(tx, &now)
}

func (l *Link) cut(tx *stm.Tx) { l.change(tx, func(h *health) { h.down = true }) }

// Pipe makes a stream on the link and gives both ends of it.
func (l *Link) Pipe() (a, b *Stream) { return l.pipe(l.there, l.back) }

// pipe makes a stream whose first end sends over out.
func (l *Link) pipe(out, in *way) (a, b *Stream) {
	ab, ba := newHalf(out), newHalf(in)
	return newStream(l, ba, ab), newStream(l, ab, ba)
}

// Cut loses the connection: every read, write and Gone at both ends is p2p.ErrGone from now on.
func (l *Link) Cut(ctx context.Context) error {
	return stm.Do(ctx, func(tx *stm.Tx) error { l.cut(tx); return nil })
}

// Clog holds up all that the end a of each Pipe sends, what is on its way too, until Unclog; with back, what the end b sends. Nobody
// is told. What was held up has arrived at once when it is unclogged.
func (l *Link) Clog(ctx context.Context, there, back bool) error {
	return l.clog(ctx, there, back, true)
}

// Unclog ends Clog.
func (l *Link) Unclog(ctx context.Context, there, back bool) error {
	return l.clog(ctx, there, back, false)
}

func (l *Link) clog(ctx context.Context, there, back, on bool) error {
	return stm.Do(ctx, func(tx *stm.Tx) error {
		now := l.world.now(tx)
		if there {
			l.there.set(tx, on, now)
		}
		if back {
			l.back.set(tx, on, now)
		}
		return nil
	})
}

// Down says whether the connection is lost: it was cut, or clogged for too long.
func (l *Link) Down(tx *stm.Tx) bool {
	h := l.health.Get(tx)
	if h == nil || h.down {
		return h != nil
	}
	for _, c := range h.clogs {
		if l.cfg.IdleTimeout > 0 && c.on && l.world.reached(tx, c.since.Add(l.cfg.IdleTimeout)) {
			return true
		}
	}
	return false
}

// delay draws the next segment's time on the way, with what its losses cost. It must not be called in a transaction's body.
func (l *Link) delay() time.Duration {
	d, _ := l.trip()
	return d
}

// trip is delay, and how often the segment is lost.
func (l *Link) trip() (d time.Duration, lost int) {
	d = l.cfg.oneWay(l.world.draws(l.cfg))
	for wait := l.cfg.RTO; lost < resendsMax && l.world.happens(LossFault, l.cfg.Loss); wait *= 2 {
		d += wait
		lost++
	}
	return d, lost
}

var _ p2p.Stream = (*Stream)(nil)
