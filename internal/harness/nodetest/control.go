package nodetest

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/sim/simnode"
	"github.com/synodkit/synod/store"
)

var errStopped = errors.New("nodetest: stopped")

// Start starts nodes, and does not wait for them to boot. A node that has ended by itself needs a
// Crash first.
func (n *Network) Start(who ...int) {
	for _, i := range who {
		n.checkExit(i)
		n.At[i].MayFail = false
		n.Must(n.At[i].Start(n.Ctx, func(ctx context.Context) error {
			err := n.Run(ctx, i)
			if ctx.Err() != nil && (errors.Is(err, errStopped) || errors.Is(err, context.Canceled)) { // a task may omit the cause
				return nil
			}
			return err
		}))
	}
}

// Stop shuts nodes down in good order. Their disks keep what was written.
func (n *Network) Stop(who ...int) {
	for _, i := range who {
		m := n.At[i]
		n.Must(m.Stop(n.Ctx, errStopped))
		n.checkExit(i)
		n.Must(m.publish(n.Ctx, nil))
		if m.Disk != nil {
			n.Must(m.Disk.Kill(n.Ctx))
		}
	}
}

// Crash takes the power from machines, whether they are up or not. Their peers notice at once.
func (n *Network) Crash(who ...int) {
	for _, i := range who {
		m := n.At[i]
		n.Must(errors.Join(m.Crash(n.Ctx), m.PowerLoss(n.Ctx), n.Net.Drop(n.Ctx, m.Address())))
	}
	for _, i := range who {
		n.checkExit(i)
	}
}

// checkExit fails the script if node i has ended with an error that was not expected.
func (n *Network) checkExit(i int) {
	if err := Query(n, n.At[i].Err); err != nil && !errors.Is(err, simnode.ErrCrashed) && !n.At[i].MayFail {
		n.Must(fmt.Errorf("node %d has failed: %w", i, err))
	}
}

// Part cuts machines off from all others, in place of an earlier partition.
func (n *Network) Part(side ...int) {
	var addresses []p2p.PeerID
	for _, i := range side {
		addresses = append(addresses, n.At[i].Address())
	}
	n.Must(n.Net.Part(n.Ctx, addresses...))
}

// Heal ends the partition.
func (n *Network) Heal() { n.Must(n.Net.Heal(n.Ctx)) }

// Checkpoint returns a backup of the store of node i.
func (n *Network) Checkpoint(i int) []byte {
	var saved bytes.Buffer
	_, err := store.WriteCheckpoint(n.Ctx, &saved, n.At[i].Store)
	n.Must(err)
	return saved.Bytes()
}

// Rejoin replaces the store of machine i, which must be down, by a checkpoint, and returns the
// error of recovery.Rejoin. The machine then loses power, so only what was made durable remains.
func (n *Network) Rejoin(i int, checkpoint []byte, cfg recovery.Config) error {
	m := n.At[i]
	n.Wipe(i)
	n.Must(m.openStore(n.Ctx))
	_, err := store.Restore(n.Ctx, m.Store, bytes.NewReader(checkpoint))
	n.Must(err)
	err = recovery.Rejoin(n.Ctx, m.Store, cfg)
	n.Must(m.PowerLoss(n.Ctx))
	return err
}
