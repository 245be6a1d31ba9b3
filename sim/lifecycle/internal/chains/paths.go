package chains

import (
	"context"
	"log/slog"

	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/health"
)

// The rare paths, apart from the conditions that nodes report.
const (
	pathBareQuorum   = "chain: a bare quorum goes on"
	pathDiskFull     = "chain: a node stops on a full disk"
	pathDiverged     = "chain: a node notices that it has diverged"
	pathDowngraded   = "chain: a node returns to the release before"
	pathDrift        = "chain: a clock drifts"
	pathDrill        = "chain: a backup is tried beside the live network"
	pathEquivocation = "chain: a double signature is noticed"
	pathFork         = "chain: a node switches to another fork"
	pathHalted       = "chain: all nodes halt at a height and resume"
	pathJump         = "chain: a running node jumps to a snapshot"
	pathLeft         = "chain: a validator leaves for good"
	pathMempoolFull  = "chain: a full mempool refuses a client"
	pathNewValidator = "chain: a new key becomes a validator"
	pathPinned       = "chain: an operator pins a block"
	pathRestored     = "chain: a node is restored from a peer"
	pathRestoredAll  = "chain: all nodes are restored from a backup"
	pathRolledBack   = "chain: an operator rolls a node back"
	pathRules        = "chain: the rules switch to a new version"
	pathSignedAgain  = "chain: a client signs again after an upgrade"
	pathStakeMoved   = "chain: the weights of the validators change"
	pathStale        = "chain: a validator refuses an older store"
	pathUpgraded     = "chain: an upgrade takes effect"
	pathWriteFailed  = "chain: a node stops on a failed write"
)

func pathOf(k health.Kind) string { return "chain: a node reports " + string(k) }

// paths returns those that a ledger can reach under a protocol.
func (l Ledger) paths(p protocol) []string {
	all := []string{
		pathBareQuorum, pathDiskFull, pathDrift, pathHalted, pathMempoolFull, pathRestored, pathRestoredAll, pathStale, pathWriteFailed,
		pathOf(health.Behind), pathOf(health.DiskFull), pathOf(health.NoPeers),
	}
	add := func(holds bool, paths ...string) {
		if holds {
			all = append(all, paths...)
		}
	}
	add(l.Rooted, pathJump, pathPinned, pathOf(health.Pruned))
	add(!p.byDepth(), pathOf(health.NoQuorum))
	add(p.takesSigner && !p.Traits.Log, pathOf(health.Signer))
	add(p.Traits.Log || p.Traits.StrictFrom > 0, pathDrill, pathOf(health.WrongEra))
	add(p.Traits.Byzantine, pathEquivocation)
	add(p.Traits.Forks, pathFork, pathOf(health.WrongClock))
	add(p.Traits.Version > 0, pathRules)
	add(p.staked && l.Stake != nil, pathStakeMoved, pathNewValidator, pathLeft)
	add(len(l.Releases) > 1, pathUpgraded, pathDowngraded, pathSignedAgain, pathOf(health.Halted))
	add(l.Faulty != nil && !p.Traits.Merges, pathDiverged)
	add(l.Faulty != nil && p.Traits.Forks, pathRolledBack)
	return all
}

// tracers count the paths that only a node's events show.
func (w *network) tracers(m *member) node.Tracers {
	if isGuest(m.Address()) {
		return node.Tracers{}
	}
	return node.Tracers{
		Peer: func(_ context.Context, e node.PeerEvent) {
			if e.Level() >= slog.LevelWarn {
				m.warning = e
			}
			if e.Kind == node.Equivocated {
				w.Reach(pathEquivocation)
			}
			w.checkAccusation(m, e)
			w.noteCaught(e)
		},
		Chain: func(_ context.Context, e chainsel.Event) {
			if e.Verdict == chainsel.Switched {
				w.Reach(pathFork)
			}
		},
	}
}
