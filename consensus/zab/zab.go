package zab

import (
	"slices"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/logrules"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/internal/opaque"
	"github.com/synodkit/synod/consensus/rule"
)

// Protocol returns Zab for the consensus host.
//
//go:noinline
func Protocol() host.LogFamily[*Server] { return opaque.LogFamily[Server](family()) }

func family() host.LogFamily[*server] {
	return host.LogFamily[*server]{Name: "zab", Messages: codec(), Table: table, WriteBytes: writeBytes, Changes: host.JointChanges, Recover: keepState}
}

// keepState lets a recovering member continue with another member's epochs and history as they are. A
// quorum without it has acknowledged the newest entries of that history. A leader that holds one of its
// forgotten promises lacks them, so each member of that quorum is ahead and does not count in discovery.
func keepState(*rule.Tx, *server, host.Recovery) error { return nil }

func table(setup replog.Setup) rule.Table[*server] {
	return rule.Table[*server]{
		Name: "zab",
		New:  func(s *rule.Space) *server { return newServer(s, setup) },
		Rules: slices.Concat(
			notificationRules(), electionRules(), discoveryRules(), promiseRules(), leaderSyncRules(), followerSyncRules(),
			leaderBroadcastRules(), followerBroadcastRules(), timeoutRules(), memberRules(),
			logrules.Rules(func(s *server) *logrules.Requests { return s.requests }, func(tx *rule.Tx, s *server) { s.look(tx) })),
	}
}
