package assure

import (
	"fmt"

	"github.com/synodkit/synod/consensus/tendermint"
)

// small worlds find most mutants at once; deep ones are for the others.
func small() []tendermint.Bounds {
	return []tendermint.Bounds{
		{Rounds: 1, Values: 2, Proposes: 0},
		{Rounds: 1, Values: 1, Invalid: true, Proposes: 0},
		{Rounds: 1, Values: 1, Invalid: true, Proposes: -1},
		{Rounds: 1, Values: 2, Proposes: 0, Starts: true},
		{Rounds: 1, Values: 1, Proposes: -1, Silent: true, Turns: true},
		{Rounds: 2, Values: 1, Proposes: -1, Silent: true},
	}
}

// large worlds have up to a million states, and are searched only without a mutation.
func large() []tendermint.Bounds {
	return []tendermint.Bounds{
		{Rounds: 3, Values: 1, Proposes: -1, Silent: true},
		{Rounds: 2, Values: 2, Proposes: 1},
		{Rounds: 2, Values: 2, Proposes: 0},
		{Rounds: 2, Values: 2, Proposes: -1},
	}
}

// deep worlds are walked.
func deep() []tendermint.Bounds {
	return []tendermint.Bounds{
		{Heights: 1, Rounds: 5, Values: 2, Proposes: 0},
		{Heights: 1, Rounds: 5, Values: 2, Invalid: true, Proposes: 1, Crashes: 2},
		{Heights: 3, Rounds: 3, Values: 2, Proposes: 1, Crashes: 3},
	}
}

// listed are the conjuncts whose deletion breaks no promise, with the reason.
func listed() map[string]string {
	const bound = "(a replica tries only what was proposed, so that nothing changes)"
	const timing = "(timing only: a timer starts or acts too soon, which may cost a round)"
	return map[string]string{
		"L57 timeout propose/timeoutPropose":          timing,
		"L34 prevotes differ/step = prevote":          timing,
		"L34 prevotes differ/2f+1 PREVOTE(h,r,*)":     timing,
		"L47 precommits differ/running":               timing,
		"L47 precommits differ/2f+1 PRECOMMIT(h,r,*)": timing,
		"L10 start/work, or others began":             "(an idle network would run rounds)",
		"work/of this height":                         "(a height would start without work)",
		"getValue/of this height":                     "(a block for an earlier height would be proposed and refused; the model's values have no height)",
		"L14 propose/step = propose":                  "(a proposal would be sent before the height starts, or after its timeout)",
		"late polka/2f+1 PREVOTE(h,r',v)":             "(nobody would vote for such a proposal: a round may be lost)",
		"L50 tell/2f+1 PRECOMMIT(h,r',v)":             "(the host would get an incomplete certificate; the model does not read messages to the host)",
		"learn/not yet told":                          "(the host would be told of a decision twice)",
		"L22 new proposal/PROPOSAL(h,r,v,-1)":         bound,
		"L28 old proposal/PROPOSAL(h,r,v,vr)":         bound,
		"L36 polka/step >= prevote":                   "(who notes a polka before its own prevote will not precommit: a round may be lost)",
	}
}

// forgotten are the durable Vars, and a world in which forgetting one in a crash shows.
func forgotten() []tendermint.Bounds {
	return []tendermint.Bounds{
		{Rounds: 1, Values: 2, Proposes: 0, Crashes: 1, Forget: "step"},
		{Rounds: 1, Values: 2, Proposes: 0, Crashes: 1, Forget: "decided"},
		{Rounds: 1, Values: 2, Proposes: 0, Crashes: 1, Forget: "valid"},
		{Rounds: 2, Values: 1, Proposes: 0, Crashes: 1, Forget: "round"},
		{Rounds: 2, Values: 2, Proposes: 1, Crashes: 1, Forget: "locked"},
	}
}

func describe(b tendermint.Bounds) string {
	s := fmt.Sprintf("rounds %d, values %d", b.Rounds, b.Values)
	if b.Invalid {
		s += " and one that is not valid"
	}
	if b.Silent {
		s += ", the faulty one is silent"
	} else if b.Proposes >= 0 {
		s += fmt.Sprintf(", the faulty one proposes in round %d", b.Proposes)
	} else {
		s += ", the faulty one never proposes"
	}
	if b.Heights > 0 {
		s = fmt.Sprintf("heights %d with hosts and timers, %s and every second one after it", b.Heights, s)
	}
	if b.Crashes > 0 {
		s += fmt.Sprintf(", crashes %d", b.Crashes)
	}
	if b.Forget != "" {
		s += ", which forget " + b.Forget
	}
	if b.Turns {
		s += ", step by step as in production"
	}
	if b.Starts {
		s += ", validators wait for work first"
	}
	return s
}
