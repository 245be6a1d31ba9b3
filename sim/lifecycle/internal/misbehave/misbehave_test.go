package misbehave

import (
	"math/rand/v2"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func TestWithInteger(t *testing.T) {
	items := []byte{0x83, 1, 0x42, 2, 3, 0x19, 4, 5} // [1, h'0203', 1029]
	require.Equal(t, []byte{0x83, 0x18, 99, 0x42, 2, 3, 0x19, 4, 5}, withInteger(items, 0, 99))
	require.Equal(t, []byte{0x83, 1, 0x42, 2, 3, 0}, withInteger(items, 3, 0))
	for _, other := range [][]byte{nil, items[:7], items[2:5], {0xff}} {
		require.Equal(t, other, withInteger(other, 0, 99))
	}
}

type recorder struct {
	p2p.Stream
	written []byte
}

func (r *recorder) Write(p []byte) (int, error) {
	r.written = append(r.written, p...)
	return len(p), nil
}

// frames encodes pairs of a tag and a small integer.
func frames(pairs ...byte) (b []byte) {
	for ; len(pairs) > 0; pairs = pairs[2:] {
		b = appendFrame(b, pairs[0], pairs[1:2])
	}
	return b
}

func TestHabitsChangeFrames(t *testing.T) {
	sent := frames(7, 1, 8, 2, 7, 3)
	for _, test := range []struct {
		habit Habit
		want  []byte
		slept time.Duration
	}{
		{Habit{}, sent, 0},
		{Habit{Kind: Silent, frames: 1}, frames(7, 1), 0},
		{Habit{Kind: Silent, tags: 1}, frames(7, 1, 7, 3), 0},
		{Habit{Kind: Lying, frames: 2, value: 9}, frames(7, 1, 8, 2, 7, 9), 0},
		{Habit{Kind: Slow, frames: 1, pause: time.Second}, sent, 2 * time.Second},
	} {
		var slept time.Duration
		n := Network{habits: &Habits{byRole: map[Role]Habit{{}: test.habit}}, sleep: func(d time.Duration) { slept += d }}
		out := new(recorder)
		s := n.play(out, "peer", Role{})
		for i := range sent {
			_, err := s.Write(sent[i : i+1])
			require.NoError(t, err)
		}
		require.Equal(t, test.want, out.written, test.habit)
		require.Equal(t, test.slept, slept, test.habit)
	}
}

func TestOnlyACaughtHabitIsDrawnAgain(t *testing.T) {
	draws := map[string]int{}
	h := NewHabits(rand.New(rand.NewPCG(1, 2)), func(r Role, _ Habit) { draws[r.Protocol]++ })
	for range 2 {
		h.of(Role{Protocol: "/synod/sync/1"})
		h.of(Role{Protocol: "/synod/statesync/1"})
		h.Caught("sync")
	}
	require.Equal(t, map[string]int{"/synod/sync/1": 2, "/synod/statesync/1": 1}, draws)
}

// narrow takes four bytes before each deadline.
type narrow struct{ recorder }

func (n *narrow) Write(p []byte) (int, error) {
	if len(p) <= 4 {
		return n.recorder.Write(p)
	}
	n.written = append(n.written, p[:4]...)
	return 4, os.ErrDeadlineExceeded
}

func TestAWriteResumesAfterItsDeadline(t *testing.T) {
	out := new(narrow)
	s := Rewrite(out, func(_ byte, body []byte) ([]byte, bool) { return body, true })
	sent := frames(7, 1, 8, 2, 7, 3)
	for rest := sent; len(rest) > 0; {
		n, _ := s.Write(rest)
		rest = rest[n:]
	}
	require.Equal(t, sent, out.written)
}
