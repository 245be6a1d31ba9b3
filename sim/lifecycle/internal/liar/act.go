package liar

import (
	"bytes"
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/alter"
	"github.com/synodkit/synod/internal/hosttap"
	"github.com/synodkit/synod/stm"
)

// The rare paths.
const (
	PathPadded   = "liar: a fact is padded to the limit"
	PathChanged  = "liar: a fact is signed with two values"
	PathMoved    = "liar: a fact is signed for another slot"
	PathReplayed = "liar: an old fact is sent again"
)

const relay = "the liar's relay"

// Act is one member's lies for a while.
type Act struct {
	Lies
	Liar    *Member
	Others  []*Member
	Memory  *Memory
	Rand    *rand.Rand
	Timeout time.Duration // of a first round
	Reach   func(path string)

	queue []delivery
}

type delivery struct {
	at     time.Time
	to     *Member
	fact   []byte
	bodies [][]byte
}

// Run lies for so long.
func (a *Act) Run(ctx context.Context, d time.Duration) error {
	m := a.Liar
	m.lies.Store(ctx, a.Lies)
	defer m.lies.Store(ctx, Lies{})
	for end := env.Now(ctx).Add(d); env.Now(ctx).Before(end); {
		heard, err := m.listen(ctx, env.Now(ctx).Add(a.Timeout/4))
		if err != nil {
			return err
		}
		for _, f := range heard {
			a.Memory.add(f)
			if m.hasSigned(ctx, f) {
				a.forge(ctx, f)
			}
		}
		if old := a.Memory.facts; a.Replays && len(old) > 0 {
			a.Reach(PathReplayed)
			a.send(ctx, pick(a.Rand, old...).Raw)
		}
		a.deliver(ctx)
	}
	return nil
}

// listen waits for new facts, at most until an instant.
func (m *Member) listen(ctx context.Context, until time.Time) ([]hosttap.Message, error) {
	r, cursor := m.replica, m.cursor
	var next uint64
	heard, err := stm.Query(ctx, func(tx *stm.Tx) (heard []hosttap.Message) {
		if r != nil {
			heard, next = r.Messages(tx, cursor)
		}
		tx.Check(len(heard) > 0 || env.Reached(tx, until))
		return heard
	})
	if m.replica == r {
		m.cursor = next
	}
	return heard, err
}

// hasSigned tells the member's own facts from those that it forwards.
func (m *Member) hasSigned(ctx context.Context, f hosttap.Message) bool {
	if f.Origin != m.replica.Self() {
		return false
	}
	raw, err := m.replica.Sign(ctx, f.Fact)
	return err == nil && bytes.Equal(raw, f.Raw)
}

// forge sends other versions of one of the member's facts.
func (a *Act) forge(ctx context.Context, f hosttap.Message) {
	if a.Hides && len(f.Bodies) > 0 {
		for _, to := range a.Others {
			a.queue = append(a.queue, delivery{to: to, fact: f.Raw, bodies: f.Bodies})
		}
	}
	if a.Pads {
		padded := f.Fact
		padded.Value = alter.Pad(f.Value, max(a.Liar.replica.FactBytes()-len(f.Raw), 0))
		a.sendVersion(ctx, f, padded, PathPadded)
	}
	if a.Changes {
		changed := f.Fact
		changed.Value = alter.Mutate(a.Rand, f.Value, f.Value)
		if raw := a.sendVersion(ctx, f, changed, PathChanged); raw != nil {
			a.Liar.Conflict = [2][]byte{f.Raw, raw}
		}
	}
	if a.Moves {
		moved := f.Fact
		moved.Slot = alter.Mutate(a.Rand, f.Slot, f.Slot)
		a.sendVersion(ctx, f, moved, PathMoved)
	}
}

// sendVersion signs and sends a version of a fact. It returns nil if that equals the original.
func (a *Act) sendVersion(ctx context.Context, original hosttap.Message, version hosttap.Fact, path string) []byte {
	raw, err := a.Liar.replica.Sign(ctx, version)
	if err != nil || bytes.Equal(raw, original.Raw) {
		return nil
	}
	a.Reach(path)
	a.Liar.noteForged(raw)
	a.send(ctx, raw)
	return raw
}

// send queues a fact for most of the others.
func (a *Act) send(ctx context.Context, fact []byte) {
	at := env.Now(ctx)
	if a.Late {
		at = at.Add(a.Timeout * pick[time.Duration](a.Rand, 1, 2, 4) / 2)
	}
	for _, to := range a.Others {
		if a.Rand.IntN(4) > 0 {
			a.queue = append(a.queue, delivery{at: at, to: to, fact: fact})
		}
	}
}

// deliver hands over what is due, and never waits.
func (a *Act) deliver(ctx context.Context) {
	a.queue = slices.DeleteFunc(a.queue, func(d delivery) bool {
		due := !env.Now(ctx).Before(d.at)
		if r := d.to.replica; due && r != nil {
			_, _ = stm.Atomically(ctx, func(tx *stm.Tx) (bool, error) { // a replica that has stopped loses it
				return stm.Select(tx,
					func(tx *stm.Tx) (bool, error) { return true, r.Receive(tx, relay, d.fact, d.bodies...) },
					func(*stm.Tx) (bool, error) { return false, nil })
			})
		}
		return due
	})
}
