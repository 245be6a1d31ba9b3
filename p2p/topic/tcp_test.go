package topic_test

import (
	"context"
	"crypto/ed25519"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/topic"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// tcpNode is a node on loopback that counts the notes which it takes.
type tcpNode struct {
	*topic.Topic[note]
	address string
	paused  stm.Var[bool]
	taken   stm.Var[int]
	newest  stm.Var[int] // the number of the last note
}

// overTCP runs a script with two nodes, once b has taken the note 0 of a.
func overTCP(t *testing.T, script func(ctx context.Context, a, b *tcpNode)) {
	require.NoError(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
		defer s.Stop()
		a := startTCP(ctx, t, s)
		b := startTCP(ctx, t, s, a.address)
		a.publishUpTo(ctx, t, 0, 0)
		b.await(ctx, t, 0)
		script(ctx, a, b)
		return nil
	}))
}

func startTCP(ctx context.Context, t *testing.T, s *registry.Scope, dial ...string) *tcpNode {
	_, key, err := ed25519.GenerateKey(nil)
	require.NoError(t, err)
	network, err := libp2p.Listen(s, libp2p.HostConfig{Key: key, Listen: "/ip4/127.0.0.1/tcp/0"})
	require.NoError(t, err)
	n := &tcpNode{address: network.Addrs()[0]}
	n.Topic, err = topic.New(ctx, topic.Config[note]{
		Name: "notes", Version: 1, MessageBytes: 1024,
		Verify: func(note) error { return nil },
		Take: func(tx *stm.Tx, m note) {
			tx.Check(!n.paused.Get(tx))
			n.taken.Set(tx, n.taken.Get(tx)+1)
			n.newest.Set(tx, m.Number)
		},
	})
	require.NoError(t, err)
	c := mesh.Config{Network: network, Dial: dial, Sessions: []mesh.Session{n.Session()}}
	s.Go("mesh", func(ctx context.Context) error { return mesh.Run(ctx, c) })
	return n
}

func (n *tcpNode) publishUpTo(ctx context.Context, t *testing.T, first, last int) {
	for number := first; number <= last; number++ {
		require.NoError(t, n.Publish(ctx, note{Number: number, Text: make([]byte, 300)}))
	}
}

func (n *tcpNode) await(ctx context.Context, t *testing.T, number int) {
	require.NoError(t, stm.Await(ctx, func(tx *stm.Tx) bool { return n.taken.Get(tx) > 0 && n.newest.Get(tx) == number }))
}

func TestAnIdlePeerGetsAllOfALoopOverTCP(t *testing.T) {
	const count = 20_000
	overTCP(t, func(ctx context.Context, a, b *tcpNode) {
		a.publishUpTo(ctx, t, 1, count)
		b.await(ctx, t, count)
		require.Equal(t, 1+count, b.taken.Load(ctx))
		require.Equal(t, 1+count, a.taken.Load(ctx))
	})
}

// The peer must notice the reset of its session although unread messages stand before it.
func TestAPeerThatWakesLateRelaysNothingOldOverTCP(t *testing.T) {
	long.SkipUnlessWide(t)
	const count = 80_000
	overTCP(t, func(ctx context.Context, a, b *tcpNode) {
		b.paused.Store(ctx, true)
		a.publishUpTo(ctx, t, 1, count)
		b.paused.Store(ctx, false)
		b.await(ctx, t, count)
		b.publishUpTo(ctx, t, count+1, count+1) // it follows all that b relays
		a.await(ctx, t, count+1)
		require.Equal(t, 2+count, a.taken.Load(ctx))
	})
}

func TestAsManyTopicsAsStreamsWorkAndMoreFailAtTheStart(t *testing.T) {
	run := func(topics, streamsPeerMax int) error {
		return registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
			defer s.Stop()
			var taken stm.Var[int]
			var dial []string
			for node := range 2 {
				_, key, err := ed25519.GenerateKey(nil)
				require.NoError(t, err)
				network, err := libp2p.Listen(s, libp2p.HostConfig{Key: key, Listen: "/ip4/127.0.0.1/tcp/0", StreamsPeerMax: streamsPeerMax})
				if err != nil { // the first node's mesh may have ended the scope
					return err
				}
				c := mesh.Config{Network: network, Dial: dial}
				for i := range topics {
					room, err := topic.New(ctx, topic.Config[int]{
						Name: fmt.Sprint("room", i), Version: 1, MessageBytes: 9,
						Verify: func(int) error { return nil },
						Take:   func(tx *stm.Tx, _ int) { taken.Set(tx, taken.Get(tx)+1) },
					})
					require.NoError(t, err)
					require.NoError(t, room.Publish(ctx, node))
					c.Sessions = append(c.Sessions, room.Session())
				}
				s.Go("mesh", func(ctx context.Context) error { return mesh.Run(ctx, c) })
				dial = network.Addrs()[:1]
			}
			return stm.Await(ctx, func(tx *stm.Tx) bool { return taken.Get(tx) == 4*topics })
		})
	}
	require.ErrorContains(t, run(33, 0), "limit is 32; raise the network's StreamsPeerMax")
	require.NoError(t, run(32, 0))
	require.NoError(t, run(40, 48))
}
