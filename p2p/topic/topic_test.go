package topic_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/topic"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

// world is a simulated network. It records all violations, and bans nobody.
type world struct {
	*require.Assertions
	ctx        context.Context
	scope      *registry.Scope
	net        *simnet.Net
	violations []*p2p.Violation
}

func (w *world) Report(_ context.Context, v *p2p.Violation) { w.violations = append(w.violations, v) }
func (w *world) Refused(*stm.Tx, p2p.PeerID) bool           { return false }

func simulate(t *testing.T, script func(*world)) {
	simulateOn(t, 1, simnet.Config{Latency: 10 * time.Millisecond}, script)
}

func simulateOn(t *testing.T, seed uint64, link simnet.Config, script func(*world)) {
	require.NoError(t, sim.Run(seed, func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			defer s.Stop()
			script(&world{Assertions: require.New(t), ctx: ctx, scope: s, net: simnet.New(link)})
			return nil
		})
	}, sim.StepsMax(100_000_000), sim.StuckAfter(time.Hour)).Err)
}

// words is a topic that lists what it has taken.
type words struct {
	*topic.Topic[string]
	taken stm.Var[[]string]
}

func (w *world) words(name string, edits ...func(*words, *topic.Config[string])) *words {
	x := new(words)
	c := topic.Config[string]{
		Name: name, Version: 1, MessageBytes: 16,
		Verify: func(m string) error {
			if m == "forged" {
				return errors.New("a forgery")
			}
			return nil
		},
		Take: func(tx *stm.Tx, m string) { x.taken.Set(tx, append(slices.Clone(x.taken.Get(tx)), m)) },
	}
	for _, edit := range edits {
		edit(x, &c)
	}
	var err error
	x.Topic, err = topic.New(w.ctx, c)
	w.NoError(err)
	return x
}

func (w *world) node(name string, dial []string, topics ...*words) {
	network, err := w.net.Join(w.ctx, p2p.PeerID(name), simnet.NodeConfig{})
	w.NoError(err)
	c := mesh.Config{Network: network, Dial: dial, Scores: w}
	for _, x := range topics {
		c.Sessions = append(c.Sessions, x.Session())
	}
	w.scope.Go(name, func(ctx context.Context) error { return mesh.Run(ctx, c) })
}

func (w *world) publish(x *words, messages ...string) {
	for _, m := range messages {
		w.NoError(x.Publish(w.ctx, m))
	}
}

// settled returns what a topic has taken once all messages have arrived.
func (w *world) settled(x *words) []string {
	w.NoError(env.Sleep(w.ctx, 5*time.Second))
	return x.taken.Load(w.ctx)
}

func TestEachNodeTakesAMessageOnceAndOnlyInItsTopic(t *testing.T) {
	simulate(t, func(w *world) {
		names := []string{"a", "b", "c"}
		var fruit, tools []*words
		for i, name := range names {
			fruit, tools = append(fruit, w.words("fruit")), append(tools, w.words("tools"))
			w.node(name, names[:i], fruit[i], tools[i])
		}
		w.publish(fruit[0], "apple", "pear", "apple")
		w.publish(tools[2], "saw")
		for i := range names {
			w.Equal([]string{"apple", "pear"}, w.settled(fruit[i]))
			w.Equal([]string{"saw"}, w.settled(tools[i]))
		}
		w.Empty(w.violations)
	})
}

func TestALatePeerGetsTheNewestMessages(t *testing.T) {
	simulate(t, func(w *world) {
		early := w.words("fruit", func(_ *words, c *topic.Config[string]) { c.Keep = 2 })
		w.node("early", nil, early)
		w.publish(early, "apple", "pear", "plum")
		late := w.words("fruit")
		w.node("late", []string{"early"}, late)
		w.Equal([]string{"pear", "plum"}, w.settled(late))
	})
}

// Both messages arrive in one batch, and each is wanted until the other is taken.
func TestAMessageThatIsNoLongerWantedIsNeitherTakenNorRelayed(t *testing.T) {
	simulate(t, func(w *world) {
		a, c := w.words("fruit"), w.words("fruit")
		b := w.words("fruit", func(b *words, c *topic.Config[string]) {
			c.Wanted = func(tx *stm.Tx, _ string) bool { return len(b.taken.Get(tx)) == 0 }
		})
		w.publish(a, "apple", "pear")
		w.node("a", nil, a)
		w.node("b", []string{"a"}, b)
		w.node("c", []string{"b"}, c)
		w.Equal([]string{"apple"}, w.settled(b))
		w.publish(b, "plum")
		w.Equal([]string{"apple"}, w.settled(c))
	})
}

// The messages arrive in one batch, which is larger than the room that Take waits for.
func TestATakeThatWaitsForRoomGetsEveryMessage(t *testing.T) {
	simulate(t, func(w *world) {
		early, slot := w.words("fruit"), stm.NewVar("")
		late := w.words("fruit", func(_ *words, c *topic.Config[string]) {
			c.Take = func(tx *stm.Tx, m string) {
				tx.Check(slot.Get(tx) == "")
				slot.Set(tx, m)
			}
		})
		w.publish(early, "apple", "pear", "plum")
		w.node("early", nil, early)
		w.node("late", []string{"early"}, late)
		for _, m := range []string{"apple", "pear", "plum"} {
			w.NoError(env.Sleep(w.ctx, 5*time.Second))
			w.Equal(m, slot.Load(w.ctx))
			slot.Store(w.ctx, "")
		}
	})
}

func TestABadMessageIsAViolationAndDoesNotSpread(t *testing.T) {
	for message, unproven := range map[string]bool{"forged": false, strings.Repeat("x", 16): true} {
		simulate(t, func(w *world) {
			lax := w.words("fruit", func(_ *words, c *topic.Config[string]) {
				c.MessageBytes, c.Verify = 100, func(string) error { return nil }
			})
			b, c := w.words("fruit"), w.words("fruit")
			w.node("lax", nil, lax)
			w.node("b", []string{"lax"}, b)
			w.node("c", []string{"b"}, c)
			w.ErrorIs(b.Publish(w.ctx, message), topic.ErrInvalid)
			w.publish(lax, message)
			w.Empty(w.settled(b))
			w.Empty(w.settled(c))
			w.NotEmpty(w.violations)
			for _, v := range w.violations {
				w.Equal(p2p.PeerID("lax"), v.Peer)
				w.Equal("fruit", v.Protocol)
				w.Equal(unproven, errors.Is(v, p2p.ErrUnproven))
			}
		})
	}
}

func TestNewNamesTheMistake(t *testing.T) {
	for mistake, edit := range map[string]func(*topic.Config[int]){
		`Name is ""`:                    func(c *topic.Config[int]) { c.Name = "" },
		"Version is 0":                  func(c *topic.Config[int]) { c.Version = 0 },
		"MessageBytes is 0":             func(c *topic.Config[int]) { c.MessageBytes = 0 },
		"is 1048577, want 1 to 1048576": func(c *topic.Config[int]) { c.MessageBytes = 1<<20 + 1 },
		"Keep is -1":                    func(c *topic.Config[int]) { c.Keep = -1 },
		"Verify and Take are required":  func(c *topic.Config[int]) { c.Verify = nil },
	} {
		c := topic.Config[int]{Name: "numbers", Version: 1, MessageBytes: 9, Verify: func(int) error { return nil }, Take: func(*stm.Tx, int) {}}
		edit(&c)
		_, err := topic.New(t.Context(), c)
		require.ErrorContains(t, err, mistake)
	}
}
