package up

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/synodkit/synod/stm"
)

// The names of the faults are those of their flags.
const (
	killFault      = "kill-restart"
	partitionFault = "partition"
	scenarioFault  = "scenario"
)

// plannedFault is what a planned fault came to.
type plannedFault struct {
	name    string
	said    string   // what happened, for people
	missing []string // evidence that it bit

	verb    string // of a scenario's step
	failure error  // of a scenario
}

// plan lists the faults asked for, in their order.
func (n *network) plan() (out []func(context.Context) (plannedFault, error)) {
	if n.run.options.Kill {
		out = append(out, n.killRestart)
	}
	if n.run.options.Partition {
		out = append(out, n.divide)
	}
	if n.run.script != nil {
		out = append(out, n.play)
	}
	return out
}

// wreak runs the planned faults, one after the other.
func (n *network) wreak(ctx context.Context) error {
	for _, run := range n.plan() {
		f, err := run(ctx)
		if err != nil {
			return err
		}
		err = stm.Do(ctx, func(tx *stm.Tx) error {
			n.bites.Set(tx, append(slices.Clone(n.bites.Get(tx)), f))
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// calm reports whether no fault is still to come.
func (n *network) calm(tx *stm.Tx) bool { return len(n.bites.Get(tx)) == len(n.plan()) }

// words are what a fault came to.
func (f plannedFault) words() string {
	if len(f.missing) > 0 {
		return fmt.Sprintf("%s: not seen: %s", f.name, strings.Join(f.missing, ", "))
	}
	return f.name + ": " + f.said
}
