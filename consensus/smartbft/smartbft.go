package smartbft

import (
	"maps"
	"slices"

	"github.com/synodkit/synod/consensus/canon"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/opaque"
	"github.com/synodkit/synod/consensus/internal/pbft"
	"github.com/synodkit/synod/consensus/rule"
)

// State is one replica's state in one epoch. It belongs to the rules.
type State opaque.State

// state holds the cells of a State.
type state struct {
	phases     *pbft.State
	pulse      *rule.Timer          // until the leader's next heartbeat, or a follower's complaint
	responsive *rule.Var[rule.Peer] // a blacklisted member that has sent a prepare, or nobody
}

func newState(space *rule.Space, phases *pbft.State) *state {
	s := &state{phases, space.Timer("heartbeat timer"), rule.Volatile(space, "responsive", notedResponsive(phases.Epoch))}
	phases.Redeemed, phases.Deciding = s.responsive.Get, s.noteResponsive
	return s
}

func phasesOf(s *state) *pbft.State { return s.phases }

// Protocol returns SmartBFT. Its name is "smartbft".
//
//go:noinline
func Protocol() host.Family[*State] { return opaque.Family[State](family()) }

func family() host.Family[*state] {
	p := phases()
	rules := slices.Concat(
		[]rule.Rule[*state]{rulePruneBlacklist(), ruleArtificialHeartbeat()},
		rule.Embed(p.Rules(), phasesOf),
		[]rule.Rule[*state]{ruleChangeRole(), ruleLeaderTick(), ruleHandleHeartbeat(), ruleFollowerTick()})
	f := pbft.Family(p, rules, newState)
	f.Traits.Rotates, f.Direct = true, canon.NewCodec(heartbeat{})
	return f
}

// Spec returns what package assure verifies of [Protocol].
//
//go:noinline
func Spec() host.Spec[*State] { return opaque.Spec[State](newSpec()) }

func newSpec() host.Spec[*state] {
	const timing = "timing: heartbeats decide only when a member complains; see TestHeartbeats"
	spec := pbft.Spec(phases(), family(), phasesOf, "ChangeRole", "leaderTick", "followerTick")
	maps.Copy(spec.Listed, map[string]string{
		"ChangeRole/idle without a timer": timing,
		"leaderTick/heartbeat is due":     timing,
		"handleHeartBeat/from the leader": timing,
		"followerTick/leader is silent":   timing,
	})
	return spec
}

// phases gives each shared rule the name of its function. The comments name the file.
func phases() *pbft.Protocol {
	return pbft.New(pbft.Names{
		Protocol:  "smartbft",
		Proposals: "pre-prepare", Prepares: "prepare", Commits: "commit", Complaints: "view change", Reports: "view data",

		Start:   "startNextSeq",    // view.go
		Wake:    "SubmitRequest",   // controller.go
		Build:   "NextBatch",       // batcher.go; after a view change, under condition B
		Propose: "Propose",         // view.go
		Examine: "verifyProposal",  // view.go; processNewViewMsg after a view change
		Prepare: "processProposal", // view.go
		Reject:  "Complain",        // view.go, where verifyProposal fails
		Commit:  "processPrepares", // view.go
		Decide:  "processCommits",  // view.go
		Learn:   "Sync",            // controller.go; also checkLastDecision in viewchanger.go

		NoteOverdue: "onLeaderFwdRequestTO",      // requestpool.go
		Complain:    "OnLeaderFwdRequestTimeout", // controller.go
		TimeOut:     "checkIfTimeout",            // viewchanger.go; here it also times the first view
		Join:        "startViewChange",           // viewchanger.go, with SpeedUpViewChange
		Install:     "processViewChangeMsg",      // viewchanger.go
		Repropose:   "processViewDataMsg",        // viewchanger.go, under condition A
	}, policy{}, true)
}

// policy implements pbft.Policy.
type policy struct{}
