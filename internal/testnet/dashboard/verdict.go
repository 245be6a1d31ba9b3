package dashboard

import (
	"fmt"
	"slices"

	"github.com/synodkit/synod/node/health"
)

// verdict is the network in a few words.
type verdict struct {
	Text string `json:"text"`
	Tone string `json:"tone"` // good, quiet, warn or bad
}

// judge names the worst thing that holds. It is good only if every node answers, has the same chain
// but for a short fork, and reports no condition.
func judge(nodes []nodeState) verdict {
	live := slices.DeleteFunc(slices.Clone(nodes), func(n nodeState) bool { return n.Silent })
	reporting := func(matches func(health.Condition) bool) int {
		return count(live, func(n nodeState) bool { return slices.ContainsFunc(n.Conditions, matches) })
	}
	chains := map[int]bool{}
	for _, n := range live {
		if !n.ShortFork {
			chains[n.Chain] = true
		}
	}
	unready := reporting(func(c health.Condition) bool { return !c.Warning && c.Kind != health.Starting })
	switch {
	case len(live) == 0:
		return verdict{"No node answers", "bad"}
	case count(live, func(n nodeState) bool { return n.Status.Genesis != live[0].Status.Genesis }) > 0:
		return verdict{"Nodes of different networks", "bad"}
	case len(chains) > 1:
		return verdict{fmt.Sprintf("Forked into %d chains", len(chains)), "bad"}
	case reporting(func(c health.Condition) bool { return c.Kind == health.Forked }) > 0:
		return verdict{"Forked", "bad"}
	case reporting(func(c health.Condition) bool { return c.Kind == health.Halted }) == len(live):
		return verdict{"Halted", "bad"}
	case count(live, func(n nodeState) bool { return n.Status.Stall != "" }) == len(live):
		return verdict{"Stalled", "bad"}
	case count(nodes, func(n nodeState) bool { return n.Group != nodes[0].Group }) > 0:
		return verdict{"Partitioned", "warn"}
	case unready > 0 || len(live) < len(nodes):
		return verdict{fmt.Sprintf("%d of %d not ready", unready+len(nodes)-len(live), len(nodes)), "warn"}
	case reporting(func(c health.Condition) bool { return c.Kind == health.Starting }) > 0:
		return verdict{"Starting", "quiet"}
	case reporting(func(c health.Condition) bool { return c.Kind == health.AttachmentFailed }) > 0:
		return verdict{"Attachment failed", "warn"}
	case reporting(func(c health.Condition) bool { return c.Kind == health.AbsentValidators }) > 0:
		return verdict{"Validators absent", "warn"}
	case reporting(func(c health.Condition) bool { return c.Kind == health.UpgradeNeeded }) > 0:
		return verdict{"Upgrade needed", "warn"}
	case reporting(func(health.Condition) bool { return true }) > 0:
		return verdict{"Running, with warnings", "warn"}
	case count(live, func(n nodeState) bool { return n.ShortFork }) > 0:
		return verdict{"Short fork", "good"}
	}
	return verdict{"One chain", "good"}
}

func count(nodes []nodeState, matches func(nodeState) bool) (n int) {
	for _, node := range nodes {
		if matches(node) {
			n++
		}
	}
	return n
}
