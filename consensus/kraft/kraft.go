package kraft

import (
	"slices"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/logrules"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/internal/opaque"
	"github.com/synodkit/synod/consensus/rule"
)

// Protocol returns KRaft for the consensus host.
//
//go:noinline
func Protocol() host.LogFamily[*Server] { return opaque.LogFamily[Server](family()) }

func family() host.LogFamily[*server] {
	return host.LogFamily[*server]{Name: "kraft", Messages: codec(), Table: table, WriteBytes: writeBytes, Changes: host.SingleChanges, Recover: keepState}
}

// keepState lets a recovering member continue with another member's epoch, vote and log as they are. A
// majority without it has fetched the newest entries of that log. So the log reaches every offset that
// the leader has on record for it, and a candidate that holds one of its forgotten votes cannot win.
func keepState(*rule.Tx, *server, host.Recovery) error { return nil }

func table(setup replog.Setup) rule.Table[*server] {
	return rule.Table[*server]{
		Name: "kraft",
		New:  func(s *rule.Space) *server { return newServer(s, setup) },
		Rules: slices.Concat(
			transitionRules(), voteRules(), campaignRules(), appendRules(), fetchRequestRules(), fetchResponseRules(), quorumRules(),
			logrules.Rules(func(s *server) *logrules.Requests { return s.requests }, func(tx *rule.Tx, s *server) { s.restart(tx) })),
	}
}
