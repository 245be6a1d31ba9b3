package abci

import (
	"context"
	"fmt"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/stm"
)

// examineInterval is the time between two looks at the disk and the peers.
const examineInterval = time.Second

// Health returns the node's conditions, which have the kinds of a chain node's. [Node.Run] keeps them current.
func (n *Node) Health() *health.Monitor { return n.health }

// diagnose changes several conditions at once, so that the node never seems ready in between.
func (n *Node) diagnose(ctx context.Context, change func(*stm.Tx)) {
	_ = stm.Do(env.WithoutCancel(ctx), func(tx *stm.Tx) error { // it never waits, so it cannot fail
		change(tx)
		return nil
	})
}

// setProgress records why the chain does not grow at this node. The zero Condition says that it does.
func (n *Node) setProgress(ctx context.Context, c health.Condition) {
	n.diagnose(ctx, func(tx *stm.Tx) {
		for _, kind := range []health.Kind{health.Starting, health.Syncing, health.Behind, health.Pruned, health.NoQuorum} {
			process.Publish(tx, n.health, kind, c)
		}
		process.Publish(tx, n.health, health.NotVoting, n.checkVoting(tx))
	})
}

func awaitingApplication() health.Condition {
	return health.Condition{Kind: health.Starting, Cause: "the node is not connected to its application yet", Remedy: "start the application"}
}

func replaying() health.Condition {
	return health.Condition{Kind: health.Syncing, Cause: "the application replays blocks, or is restored from a snapshot", Remedy: "wait"}
}

// watchMachine reports the conditions that do not follow from the chain.
func (n *Node) watchMachine(ctx context.Context) error {
	for {
		disk := process.CheckDisk(n.config.Store)
		now := env.ClockOf(ctx).Elapsed()
		n.diagnose(ctx, func(tx *stm.Tx) {
			process.Publish(tx, n.health, health.DiskFull, disk)
			n.examinePeers(tx, now)
			process.Publish(tx, n.health, health.PeerLimit, process.CheckPeerLimits(tx, n.config.Network))
			if replica := n.replica.Get(tx); replica != nil {
				_, stalled := n.health.Get(tx, health.NoQuorum)
				status := replica.Status(tx)
				process.Publish(tx, n.health, health.WrongVersion, process.CheckRules(status.Rules))
				process.Publish(tx, n.health, health.WrongEra, n.origins.Condition(tx, now, uint64(n.state.Get(tx).Height), stalled))
			}
		})
		if err := env.Sleep(ctx, examineInterval); err != nil {
			return err
		}
	}
}

// Each check returns the zero Condition if it finds nothing.

func (n *Node) checkPeers(tx *stm.Tx) health.Condition {
	if len(n.config.Network.Connected(tx)) > 0 || n.Status(tx).Power == n.state.Get(tx).Validators.total() {
		return health.Condition{}
	}
	return process.NoPeers()
}

func (n *Node) checkVoting(tx *stm.Tx) health.Condition {
	replica := n.replica.Get(tx)
	if replica == nil {
		return health.Condition{}
	}
	// The host begins an epoch a moment after the state does.
	if s := replica.Status(tx); s.Voting || !s.Running || s.Epoch != n.state.Get(tx).Epoch || n.Status(tx).Power == 0 {
		return health.Condition{}
	}
	return health.Condition{
		Kind: health.NotVoting, Cause: "this validator follows the chain without voting",
		Remedy: "wait until the chain has reached the decision that was given as VoteFrom (--vote-from)",
	}
}

// checkBehind judges a block that the node has just committed.
func (n *Node) checkBehind(ctx context.Context, s state) health.Condition {
	age := env.Now(ctx).Sub(timeOf(s.Time))
	if age <= n.stallTime() {
		return health.Condition{}
	}
	return health.Condition{
		Kind: health.Behind, Cause: fmt.Sprintf("catching up: block %d is %v old", s.Height, age.Round(time.Second)),
		Remedy: "wait; if the gap does not shrink, check this node's application, disk, network and clock",
	}
}
