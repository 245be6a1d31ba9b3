package process

import (
	"runtime/debug"

	"github.com/synodkit/synod/consensus/host"
)

// Figures are the metrics of the consensus host. The tags are for package trace/promsink.
type Figures struct {
	Height     uint64 `metric:"consensus_height" help:"Height of the last block."`
	Round      uint64 `metric:"consensus_round" help:"Current round or term."`
	Epoch      uint64 `metric:"consensus_epoch" help:"Current epoch."`
	Validators int    `metric:"consensus_validators" help:"Validators of the current epoch."`
	Missing    int    `metric:"consensus_missing_voters" help:"Validators whose vote the node waits for."`
	Stalled    bool   `help:"1 while the chain has stopped growing."`

	Rules uint32         `metric:"consensus_rules_version" help:"Running version of the protocol's rules."`
	Build map[string]int `metric:"build_info,version" help:"1, with the version of Synod as a label."`

	Decided  uint64 `metric:"consensus_decided_total" help:"Decisions since the start."`
	Learned  uint64 `metric:"consensus_learned_total" help:"Decisions that were fetched from peers."`
	Rounds   uint64 `metric:"consensus_rounds_total" help:"Rounds that have begun."`
	Signed   uint64 `metric:"consensus_signed_total" help:"Consensus messages that this replica has signed."`
	Refused  uint64 `metric:"consensus_refused_total" help:"Invalid consensus messages from peers."`
	Offences uint64 `metric:"consensus_offences_total" help:"Conflicting messages of validators."`
}

// FiguresOf returns the figures of a host's status. Whether a pause is a stall is the caller's to say.
func FiguresOf(s host.Status, stalled bool) Figures {
	return Figures{
		Height: s.Height, Round: s.Round, Epoch: s.Epoch, Validators: len(s.Members), Missing: len(s.Missing), Stalled: stalled,
		Rules: rulesVersion(s), Build: map[string]int{Version(): 1},
		Decided: s.Stats.Decided, Learned: s.Stats.Learned, Rounds: s.Stats.Rounds,
		Signed: s.Stats.Signed, Refused: s.Stats.Refused, Offences: s.Stats.Offences,
	}
}

// Version returns the version of Synod that the Go toolchain has recorded in this program, or "unknown".
func Version() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, module := range append(info.Deps, &info.Main) {
			if module.Path == "github.com/synodkit/synod" && module.Version != "" {
				return module.Version
			}
		}
	}
	return "unknown"
}

func rulesVersion(s host.Status) uint32 {
	if s.Rules == nil {
		return 0
	}
	return s.Rules.Running
}
