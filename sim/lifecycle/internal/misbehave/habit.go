package misbehave

import (
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// Kind is a way to misbehave in a session.
type Kind string

// The kinds of habit.
const (
	Silent Kind = "silent" // drops its frames
	Slow   Kind = "slow"   // pauses before each frame
	Lying  Kind = "lying"  // replaces an integer in each frame
	Greedy Kind = "greedy" // repeats its requests on further streams
)

// Role is one side of a protocol.
type Role struct {
	Protocol string // its identifier
	Opener   bool
}

// String names the side and the protocol.
func (r Role) String() string {
	if r.Opener {
		return "opens " + r.Protocol
	}
	return "serves " + r.Protocol
}

// Kinds returns those that the role can have.
func (r Role) Kinds() []Kind {
	if r.Opener {
		return []Kind{Silent, Slow, Lying, Greedy}
	}
	return []Kind{Silent, Slow, Lying}
}

func (r Role) hasName(name string) bool { return strings.Contains(r.Protocol, "/"+name+"/") }

// admits reports whether a peer that fails in this role reaches no other session.
func (r Role) admits() bool {
	return slices.ContainsFunc([]string{"handshake", "origin", "member", "validator", "keepalive"}, r.hasName)
}

// Habit is how peers behave in one role. The zero value is correct.
type Habit struct {
	Kind   Kind
	frames int // so many are correct at the start of a stream
	tags   int // frames with the first so many tags of a stream are correct, such as announcements
	pause  time.Duration
	field  int
	value  uint64
}

// String describes the habit for the history of a run.
func (h Habit) String() string {
	text := fmt.Sprintf("%s after %d frames and %d tags", h.Kind, h.frames, h.tags)
	switch h.Kind {
	case Slow, Greedy:
		return fmt.Sprintf("%s, with pauses of %v", text, h.pause)
	case Lying:
		return fmt.Sprintf("%s, with %d as integer %d", text, h.value, h.field)
	}
	return text
}

func pick[T any](r *rand.Rand, values ...T) T { return values[r.IntN(len(values))] }

// Habits are shared by all misbehaving peers, since many faults need several that act alike.
type Habits struct {
	seed   uint64
	usual  Kind // of most roles that serve
	drawn  func(Role, Habit)
	byRole map[Role]Habit
	caught map[Role]int // how often
}

// NewHabits returns habits that are drawn when a role is first played. Each is reported to drawn.
func NewHabits(r *rand.Rand, drawn func(Role, Habit)) *Habits {
	return &Habits{
		seed: r.Uint64(), usual: pick(r, "", Silent, Slow, Slow, Lying, Lying), drawn: drawn,
		byRole: map[Role]Habit{}, caught: map[Role]int{},
	}
}

func (h *Habits) of(role Role) Habit {
	habit, ok := h.byRole[role]
	if !ok {
		habit = h.draw(role)
		h.byRole[role] = habit
		h.drawn(role, habit)
	}
	return habit
}

// draw does not depend on the order in which sessions begin, so a seed keeps its habits when the product changes.
func (h *Habits) draw(role Role) Habit {
	name := fnv.New64a()
	fmt.Fprint(name, role, h.caught[role])
	r := rand.New(rand.NewPCG(h.seed, name.Sum64()))
	kind := pick(r, role.Kinds()...)
	switch {
	case role.admits() && r.IntN(48) > 0, role.Opener && r.IntN(5) > 0:
		return Habit{}
	case role.Opener:
	case h.caught[role] > 0:
		kind = pick(r, "", Slow, Slow, kind)
	case r.IntN(4) > 0:
		kind = h.usual
	}
	return Habit{
		Kind: kind, frames: pick(r, 0, 0, 0, 0, 1, 3), tags: pick(r, 0, 0, 1),
		pause: pick[time.Duration](r, 250, 1800, 1800, 3000, 7000) * time.Millisecond,
		field: r.IntN(12), value: pick[uint64](r, 0, 1000, 1<<30, 1<<30),
	}
}

// Caught gives up the habits in a protocol, which is named as in a p2p.Violation. The peers thus come to
// misbehave in the ways that nobody notices, which are those that can do harm.
func (h *Habits) Caught(name string) {
	for role := range h.byRole {
		if role.hasName(name) {
			delete(h.byRole, role)
			h.caught[role]++
		}
	}
}
