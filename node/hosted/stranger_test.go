package hosted_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/handshake"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simnet"
)

// stranger is a peer that answers nothing.
type stranger struct {
	*cluster
	at     *simnet.Node
	target p2p.PeerID
}

func (x stranger) open(protocol string) p2p.Conn {
	stream, err := x.at.Open(x.Ctx, x.target, protocol)
	x.NoError(err)
	return p2p.Conn{Peer: x.target, Stream: stream}
}

func (x stranger) greet() {
	cfg := handshake.Config{Network: x.Genesis.Network, Genesis: x.Genesis.Hash(), Versions: []uint16{8}}
	_, err := handshake.Propose(x.Ctx, x.open(handshake.Protocol().ID()), cfg)
	x.NoError(err)
}

// tasksAfter starts node i, and returns how many of its tasks serve a stranger after act.
func (c *cluster) tasksAfter(i int, act func(stranger)) (tasks int) {
	ctx, cancel := env.WithCancel(c.Ctx)
	defer cancel()
	err := registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
		s.Go("node", func(ctx context.Context) error { return c.Run(ctx, i) })
		c.Sleep(time.Second)
		at, err := c.Net.Join(c.Ctx, "stranger", simnet.NodeConfig{})
		c.NoError(err)
		target, err := at.Connect(c.Ctx, string(nodetest.ID(i)))
		c.NoError(err)
		act(stranger{c, at, target})
		tasks = strangerTasks(registry.Dump(s))
		cancel()
		return nil
	})
	c.ErrorIs(err, context.Canceled)
	return tasks
}

func strangerTasks(t registry.Tree) (count int) {
	if t.Kind == "task" && strings.HasPrefix(t.Name, "serve ") && strings.HasSuffix(t.Name, " stranger") {
		count++
	}
	for _, below := range t.Below {
		count += strangerTasks(below)
	}
	return count
}

func TestRepeatedHandshakesLeaveOneTaskInAJoiningNode(t *testing.T) {
	simulate(t, "tendermint", func(c *cluster) {
		_, err := c.Net.Join(c.Ctx, nodetest.ID(0), simnet.NodeConfig{}) // a silent source keeps the node joining
		c.NoError(err)
		c.Sleep(time.Hour)
		c.At[4].Join = true
		c.Equal(1, c.tasksAfter(4, func(x stranger) {
			for range 40 {
				x.greet()
			}
		}))
	})
}

// A block for review waits until its sender has proved to be a member.
func TestStrangerLeavesOneBlockWaitingForReview(t *testing.T) {
	simulate(t, "raft", func(c *cluster) {
		review := table.Protocol{Name: "review", Version: 1}
		question := []byte{0, 0, 0, 4, 0, 0x81, 0x41, 0} // a frame with a block of one byte
		c.Equal(1, c.tasksAfter(0, func(x stranger) {
			x.greet()
			for range 40 {
				_, err := x.open(review.ID()).Stream.Write(question)
				c.NoError(err)
				c.Sleep(50 * time.Millisecond)
			}
		}))
	})
}
