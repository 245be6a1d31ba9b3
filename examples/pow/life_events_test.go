//go:build wide

package main

import (
	"context"
	"slices"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
)

// disturb lets up to three events each hit a machine, and returns their repairs.
func (w *world) disturb(ctx context.Context) (repairs []func()) {
	events := []func(context.Context, *machine) func(){w.part, w.part, w.deafen, w.crash, w.pause, w.throttle, w.setClock, w.joinLate}
	for _, i := range w.plan.Perm(len(events))[:pick(w, 1, 2, 2, 3)] {
		repairs = append(repairs, events[i](ctx, pick(w, w.machines...)))
	}
	return repairs
}

func (w *world) part(ctx context.Context, m *machine) func() {
	side := slices.Compact([]p2p.PeerID{m.id(), pick(w, m, pick(w, w.machines...)).id()})
	w.note("  %s are cut off", side)
	_ = w.net.Part(ctx, side...)
	return func() { _ = w.net.Heal(ctx) }
}

func (w *world) deafen(ctx context.Context, m *machine) func() {
	w.note("  %s receives nothing", m.Name())
	w.late = true
	others := slices.Clone(w.machines)
	for _, other := range others {
		_ = w.net.Clog(ctx, other.id(), m.id())
	}
	return func() {
		for _, other := range others {
			_ = w.net.Unclog(ctx, other.id(), m.id())
		}
	}
}

func (w *world) crash(ctx context.Context, m *machine) func() {
	how := pick(w, "is killed", "loses power", "loses its disk")
	w.note("  %s %s", m.Name(), how)
	_ = env.Sleep(ctx, time.Second)
	w.takeDown(ctx, m, how)
	return func() { w.start(ctx, m) }
}

func (w *world) pause(ctx context.Context, m *machine) func() {
	w.note("  %s is paused", m.Name())
	w.late = true
	_ = m.Pause(ctx)
	return func() { _ = m.Resume(ctx) }
}

func (w *world) throttle(ctx context.Context, m *machine) func() {
	rate := pick(w, 4, 32, 128)
	w.note("  %s sends %d KiB/s", m.Name(), rate)
	w.late = true
	_ = w.net.Throttle(ctx, m.id(), rate<<10)
	return func() { _ = w.net.Throttle(ctx, m.id(), 0) }
}

func (w *world) setClock(context.Context, *machine) func() {
	m := pick(w, w.machines[:2]...)
	step := pick(w, -6*time.Hour, -time.Minute, 3*time.Second, time.Hour)
	w.note("  the clock of %s moves by %v", m.Name(), step)
	m.StepClock(step)
	return func() { m.StepClock(-step) }
}

func (w *world) joinLate(ctx context.Context, _ *machine) func() {
	m := w.join(ctx)
	w.note("  %s joins at %s", m.Name(), m.dial)
	return func() {}
}

// invite starts real nodes that dial all others, and have one bad habit in each of some protocols.
func (w *world) invite(ctx context.Context, count int) (guests []*machine) {
	habits := map[string]string{}
	for _, protocol := range []string{"chainsync", "blockfetch", "txsubmission"} {
		habits[protocol] = pick(w, "", "silent", "slow", "slow", "wrong")
	}
	for range count {
		guest := w.newMachine(ctx, "guest")
		guest.habits = habits
		for _, m := range w.machines[:min(len(w.machines), 5)] {
			guest.dial = append(guest.dial, m.Name())
		}
		w.note("  %s serves %v", guest.Name(), habits)
		w.start(ctx, guest)
		guests = append(guests, guest)
	}
	return guests
}

func withHabits(sessions []mesh.Session, habits map[string]string) []mesh.Session {
	sessions = slices.Clone(sessions)
	for i, session := range sessions {
		if habit := habits[session.Protocol.Name]; habit != "" {
			sessions[i].Serve = func(ctx context.Context, c p2p.Conn) error {
				c.Stream = &oddStream{Stream: c.Stream, habit: habit, wait: func() { _ = env.Sleep(ctx, 7*time.Second) }}
				return session.Serve(ctx, c)
			}
		}
	}
	return sessions
}

// oddStream shows its habit from the second write on.
type oddStream struct {
	p2p.Stream
	habit  string
	wait   func()
	writes int
}

func (s *oddStream) Write(p []byte) (int, error) {
	switch s.writes++; {
	case s.writes == 1 || len(p) == 0:
	case s.habit == "silent":
		return len(p), nil
	case s.habit == "slow":
		s.wait()
	default:
		p = slices.Clone(p)
		p[len(p)/2] ^= 1
	}
	return s.Stream.Write(p)
}
