package modsmart

import (
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/opaque"
	"github.com/synodkit/synod/consensus/internal/pbft"
	"github.com/synodkit/synod/consensus/rule"
)

// State is one replica's state in one epoch. It belongs to the rules.
type State opaque.State

// state holds the cells of a State.
type state struct{ phases *pbft.State }

func phasesOf(s *state) *pbft.State { return s.phases }

// Protocol returns Mod-SMaRt for Byzantine faults. Its name is "modsmart".
//
//go:noinline
func Protocol() host.Family[*State] { return opaque.Family[State](family(byzantineMode())) }

// CrashProtocol returns the mode that tolerates only the crash of a minority, and decides in two
// message delays. Its name is "modsmart-crash".
//
//go:noinline
func CrashProtocol() host.Family[*State] { return opaque.Family[State](family(crashMode())) }

// Spec returns what package assure verifies of [Protocol].
//
//go:noinline
func Spec() host.Spec[*State] {
	return opaque.Spec[State](pbft.Spec(byzantineMode(), family(byzantineMode()), phasesOf))
}

// CrashSpec returns what package assure verifies of [CrashProtocol].
//
//go:noinline
func CrashSpec() host.Spec[*State] {
	return opaque.Spec[State](pbft.Spec(crashMode(), family(crashMode()), phasesOf))
}

func byzantineMode() *pbft.Protocol { return pbft.New(names("modsmart"), policy{}, true) }
func crashMode() *pbft.Protocol     { return pbft.New(names("modsmart-crash"), policy{}, false) }

func family(p *pbft.Protocol) host.Family[*state] {
	return pbft.Family(p, rule.Embed(p.Rules(), phasesOf), func(_ *rule.Space, s *pbft.State) *state { return &state{s} })
}

// names gives each rule the name of its method. The comments name the class.
func names(protocol string) pbft.Names {
	return pbft.Names{
		Protocol:  protocol,
		Proposals: "propose", Prepares: "write", Commits: "accept", Complaints: "stop", Reports: "stopdata",

		Start:   "setLastExec",             // TOMLayer
		Wake:    "haveMessages",            // TOMLayer
		Build:   "createPropose",           // TOMLayer; Synchronizer.catch_up if the collects are unbound
		Propose: "startConsensus",          // Proposer
		Examine: "proposeReceived",         // Acceptor; Synchronizer.processSYNC after a leader change
		Prepare: "executePropose",          // Acceptor
		Reject:  "checkProposedValue",      // TOMLayer, where it fails
		Commit:  "computeWrite",            // Acceptor
		Decide:  "computeAccept",           // Acceptor
		Learn:   "forwardDecisionReceived", // Acceptor; also the end of a state transfer

		NoteOverdue: "run_lc_protocol",               // RequestsTimer
		Complain:    "triggerTimeout request",        // Synchronizer
		TimeOut:     "triggerTimeout instance",       // the same, when no request at all is decided
		Join:        "startSynchronization join",     // Synchronizer, on more than f STOPs
		Install:     "startSynchronization STOPDATA", // Synchronizer, on more than 2f STOPs
		Repropose:   "catch_up",                      // Synchronizer, with LCManager.getBindValue
	}
}

// policy implements pbft.Policy.
type policy struct{}

// TurnLength is 0: the leader changes only by a fault.
func (policy) TurnLength() byte { return 0 }
