package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// machine is one node with its disk, over all its lives.
type machine struct {
	world  *world
	number int
	before uint64 // rollbacks in earlier lives
}

func nodeName(i int) p2p.PeerID { return p2p.PeerID(fmt.Sprintf("node%d", i)) }

func (m *machine) name() p2p.PeerID { return nodeName(m.number) }

// node returns the running node: nil while it is down, and the last one after the end of the run.
func (m *machine) node(tx *stm.Tx) *core.Node { return m.world.cluster.Running(tx, m.number) }

func (m *machine) live(ctx context.Context) error { return m.world.cluster.Run(ctx, m.number) }

// crash is the loss of power, beyond the end of the node's tasks: the disk keeps what was durable, and nobody is told.
func (m *machine) crash(ctx context.Context) error {
	rollbacks, err := stm.Query(ctx, func(tx *stm.Tx) uint64 {
		n := m.node(tx)
		if n == nil {
			return 0
		}
		return n.Rollbacks(tx)
	})
	m.before += rollbacks
	return errors.Join(err, m.world.cluster.At[m.number].PowerLoss(ctx), m.world.cluster.Net.Vanish(ctx, m.name()))
}
