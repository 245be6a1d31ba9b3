package process

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/internal/guards"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// CheckDisk warns below 1 GiB, but not above a tenth of a small disk, and below 1% of a large one.
// Otherwise, or if the store does not know its disk, it returns the zero Condition.
func CheckDisk(st store.Store) health.Condition {
	space := DiskOf(st).Space
	if space == nil {
		return health.Condition{}
	}
	free, total, err := space()
	if err != nil || free >= max(total/100, min(total/10, 1<<30)) { // a broken store ends the replica
		return health.Condition{}
	}
	return health.Condition{
		Kind: health.DiskFull, Warning: true,
		Cause:  fmt.Sprintf("the store's disk has %d of %d MiB free", free>>20, total>>20),
		Remedy: "enlarge it or retain fewer blocks, since the node stops when it is full",
	}
}

// CheckPeerLimits warns while a network turns peers away. Otherwise it returns the zero Condition.
func CheckPeerLimits(tx *stm.Tx, network p2p.Network) health.Condition {
	err := guards.Of(network).LimitReached(tx)
	if err == nil {
		return health.Condition{}
	}
	return health.Condition{
		Kind: health.PeerLimit, Warning: true,
		Cause:  fmt.Sprintf("peers are turned away: %v", err),
		Remedy: "configure the peers that this node needs, and let the others use further nodes",
	}
}

// NoQuorum is the condition of a replica that waits for the votes of others.
func NoQuorum(cause string) health.Condition {
	return health.Condition{Kind: health.NoQuorum, Cause: cause, Remedy: "start the missing validators, or restore the connections to them"}
}

// WaitsForApplication reports whether a replica waits for work on a block, here or at other members.
func WaitsForApplication(s host.Status) bool { return strings.HasPrefix(s.Waiting, "the application ") }

// SlowBlockRemedy is for a stall during such work. The missing votes are then late for the same reason.
const SlowBlockRemedy = "wait, since a restart discards the application's work on a slow block, such as one with a migration; " +
	"if the stall lasts many times as long as that work should, check the application and the validators that do not vote"

// NoPeers is the condition of a replica that needs peers and has none.
func NoPeers() health.Condition {
	return health.Condition{Kind: health.NoPeers, Cause: "no peer is connected", Remedy: "check that the peers run, their addresses, and the firewall"}
}

// NoBlockYet is the condition of a replica that has not seen its chain grow.
func NoBlockYet() health.Condition {
	return health.Condition{Kind: health.Starting, Cause: "there is no block yet since the start", Remedy: "wait"}
}

// Stopped is the last condition of a replica, for a probe that outlives it.
func Stopped() health.Condition {
	return health.Condition{Kind: health.Starting, Cause: "the node has stopped", Remedy: "start it again"}
}

// Publish sets c if it has the given kind, and otherwise clears that kind.
func Publish(tx *stm.Tx, m *health.Monitor, kind health.Kind, c health.Condition) {
	if c.Kind == kind {
		m.Set(tx, c)
	} else {
		m.Clear(tx, kind)
	}
}

// LogCondition logs an event of health.Monitor.Watch. level is for a condition that makes the replica
// unready. A warning is logged as one, and the end of any condition as information.
func LogCondition(ctx context.Context, log *slog.Logger, level slog.Level, e health.Event) {
	if e.Warning {
		level = min(level, slog.LevelWarn)
	}
	if e.Ended {
		log.InfoContext(ctx, "no longer holds: "+e.Cause, "condition", string(e.Kind))
	} else {
		log.Log(ctx, level, e.Cause, "condition", string(e.Kind), "remedy", e.Remedy)
	}
}

// LogLifetime logs that a replica has started, with the details, and when ctx ends that it stops. height must not wait.
func LogLifetime(ctx context.Context, log *slog.Logger, height func(*stm.Tx) uint64, details ...slog.Attr) error {
	first := stm.Peek(ctx, height)
	attrs := append([]slog.Attr{slog.String("version", Version()), slog.Uint64("height", first)}, details...)
	log.LogAttrs(ctx, slog.LevelInfo, "the node has started", attrs...)
	err := stm.Do(ctx, func(*stm.Tx) error { return stm.ErrRetry })
	last := stm.Peek(ctx, height)
	log.InfoContext(ctx, "the node is stopping", "height", last)
	return err
}

// CheckRules warns of members that say that they lack the running version of the rules, and of a newer
// version that begins only if the operators ask for it. rules may be nil.
func CheckRules(rules *host.VersionStatus) health.Condition {
	switch {
	case rules == nil || rules.Running == 0: // a replica that joins a network is at 0 until it has heard the members
	case len(rules.Outdated) > 0:
		return health.Condition{
			Kind: health.WrongVersion, Warning: true,
			Cause: fmt.Sprintf("rule version %d is running, and %d of the members do not support it, so they stop once members or weights are set, "+
				"which staking does in the first block",
				rules.Running, len(rules.Outdated)),
			Remedy: fmt.Sprintf("upgrade them and remove their ceiling, or found the network again with a ceiling on all nodes (--rules-ceiling %d)",
				rules.Running-1),
		}
	case rules.Ready == rules.Running && rules.Running < rules.Supported:
		return health.Condition{
			Kind: health.WrongVersion, Warning: true,
			Cause: fmt.Sprintf("this network runs rule version %d, which has a fault that version %d corrects", rules.Running, rules.Supported),
			Remedy: fmt.Sprintf("once all nodes and light clients run this release, restart the validators one at a time with --rules %d; "+
				"to keep the older rules, give --rules-ceiling %d to all nodes", rules.Supported, rules.Running),
		}
	}
	return health.Condition{}
}

// BeforeGenesis is the condition of a replica whose chain has not begun.
func BeforeGenesis(start time.Time) health.Condition {
	return health.Condition{
		Kind: health.Starting, Cause: fmt.Sprintf("the genesis starts at %s, after this node's clock", start.UTC().Format(time.RFC3339)), Remedy: "wait",
	}
}

// BlameSentries adds to the stall of a protocol with host.Traits.NeedsMemberLinks, if the replica
// has no route to a quorum and misses more members than the failures explain.
func BlameSentries(c health.Condition, s host.Status, failures []Failure) health.Condition {
	var reachable consensus.Weight
	missing := 0
	for _, m := range s.Members {
		if m.Reachable {
			reachable += m.Weight
		} else {
			missing++
		}
	}
	if s.Voting && reachable < s.Quorum && missing > len(failures) {
		c.Cause += fmt.Sprintf("; full nodes do not relay the messages of %s, so it does not work behind sentries", s.Protocol)
		c.Remedy = "connect the validators to each other directly; if they are, " + c.Remedy
	}
	return c
}
