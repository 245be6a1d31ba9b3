package up

import (
	"context"
	"fmt"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/cluster"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/stm"
)

// killEvidence is what has to be seen of a kill and a restart, in this order.
type killEvidence struct {
	forged   bool // the child had made a block; if leaders do not rotate, it had one
	ended    bool
	exit     cluster.Exit
	pid      int
	height   uint64 // before
	again    bool   // the next process listens
	pidAfter int
	caughtUp bool
	heightTo uint64 // after
}

// missing names the first evidence that is missing; what comes after that could not be seen.
func (e killEvidence) missing() []string {
	switch {
	case !e.forged:
		return []string{"a block that the child has forged"}
	case !e.ended:
		return []string{fmt.Sprintf("the end of process %d", e.pid)}
	case !e.exit.Killed:
		return []string{fmt.Sprintf("an exit by SIGKILL (process %d: %s)", e.pid, e.exit.How)}
	case !e.again:
		return []string{"a new process that listens"}
	case e.pidAfter == e.pid:
		return []string{fmt.Sprintf("a new process (it has number %d again)", e.pid)}
	case !e.caughtUp:
		return []string{fmt.Sprintf("a chain longer than %d, the height when it was killed (it is at %d)", e.height, e.heightTo)}
	}
	return nil
}

// killRestart kills the child at a random moment after it has forged, and sees it come back and catch up.
func (n *network) killRestart(ctx context.Context) (plannedFault, error) {
	e, err := n.killChild(ctx)
	f := plannedFault{name: killFault, missing: e.missing()}
	f.said = fmt.Sprintf("%s (process %d) got SIGKILL at block %d and came back as process %d", home.NodeName(n.run.options.Nodes-1), e.pid, e.height, e.pidAfter)
	return f, err
}

func (n *network) killChild(ctx context.Context) (e killEvidence, err error) {
	i, limit := n.run.options.Nodes-1, n.run.options.limits.fault
	round := n.run.home.Genesis.SlotLength * time.Duration(n.Len())  // in which each node leads once, on average
	quietRound := round + n.run.emptyInterval*time.Duration(n.Len()) // the same without transactions
	var last view
	sees := func(limit time.Duration, holds func() bool) (bool, error) {
		return cluster.Within(ctx, limit, func(tx *stm.Tx) bool { last = n.Node(tx, i); return holds() })
	}
	e.forged, err = sees(limit+20*quietRound, func() bool { return last.Forged > 0 || last.Height > 0 && !n.run.protocol.Traits.Rotates })
	if err != nil || !e.forged {
		return e, err
	}
	if err = env.Sleep(ctx, time.Duration(env.Rand(ctx).Int64N(int64(round)))); err != nil {
		return e, err
	}
	if e.pid = last.PID; !n.run.options.plant.inert {
		if err = n.cluster.Kill(ctx, i); err != nil {
			return e, err
		}
	}
	if e.ended, err = sees(0, func() bool { return last.State == cluster.Stopped }); err != nil || !e.ended {
		return e, err
	}
	e.exit, e.height = last.Exit, last.Height
	if err = n.cluster.Restart(ctx, i); err != nil {
		return e, err
	}
	e.caughtUp, err = sees(limit, func() bool { return last.Height > e.height })
	e.again, e.pidAfter, e.heightTo = last.State == cluster.Running, last.PID, last.Height
	return e, err
}
