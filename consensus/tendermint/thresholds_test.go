package tendermint

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/internal/ruletest"
	"github.com/synodkit/synod/consensus/rule"
)

func TestEachQuorumIsOverTwoThirdsOfTheWeight(t *testing.T) {
	f := protocol()
	block := Block{Height: 1}.Bytes()
	v, none := valueOf(block), Value{}
	votes := func(authors []rule.Peer, k Kind, v Value) []any {
		return ruletest.Votes(poolName, authors, slot{1, 0, k}, vote(v))
	}
	proposal := func(s ruletest.Split, r, validRound Round) []any {
		leader := rule.Peer(s.Epoch(ruletest.Observer).Rotation.After(int(r)).Leader())
		return ruletest.Votes(poolName, []rule.Peer{leader}, slot{1, r, Proposal}, said{Value: v, ValidRound: validRound})
	}
	reaches := func(s ruletest.Split, before func(*rule.Tx, *machine), goal func(*rule.Tx, *machine) bool, facts ...[]any) bool {
		return ruletest.Reaches(f, s.Epoch(ruletest.Observer), before, goal, facts...)
	}

	in := func(r Round, s step) func(*rule.Tx, *machine) {
		return func(tx *rule.Tx, m *machine) {
			m.round.Set(tx, r)
			m.step.Set(tx, s)
		}
	}
	timedOut := func(tx *rule.Tx, m *machine) {
		m.step.Set(tx, prevote)
		m.timeoutPrevote.Arm(tx, time.Nanosecond)
		m.timeoutPrecommit.Arm(tx, time.Nanosecond)
	}
	hasDecided := func(tx *rule.Tx, m *machine) { m.decides(tx, v) }

	awaitsPrevotes := func(tx *rule.Tx, m *machine) bool { return m.timeoutPrevote.Armed(tx) }
	awaitsPrecommits := func(tx *rule.Tx, m *machine) bool { return m.timeoutPrecommit.Armed(tx) }
	prevoted := func(tx *rule.Tx, m *machine) bool { return m.step.Get(tx) == prevote }
	precommitted := func(tx *rule.Tx, m *machine) bool { return m.step.Get(tx) == precommit }
	locked := func(tx *rule.Tx, m *machine) bool { return m.locked.Get(tx).Value == v }
	valid := func(tx *rule.Tx, m *machine) bool { return m.valid.Get(tx).Value == v }
	decided := func(tx *rule.Tx, m *machine) bool { return m.decided.Get(tx) == v }
	told := func(tx *rule.Tx, m *machine) bool { return m.told.Get(tx) }
	movedOn := func(tx *rule.Tx, m *machine) bool { return m.round.Get(tx) == 1 }

	decision := func(s ruletest.Split) Decision {
		d := Decision{Height: 1, Block: block}
		for _, voter := range s.Voters {
			d.Certificate.Signers = append(d.Certificate.Signers, int(voter))
			d.Certificate.Signatures = append(d.Certificate.Signatures, make([]byte, signatureBytes))
		}
		return d
	}

	require.NoError(t, ruletest.Probes{
		"L28": func(s ruletest.Split) bool {
			return reaches(s, in(1, propose), prevoted, proposal(s, 1, 0), votes(s.Voters, Prevote, v))
		},
		"late polka": func(s ruletest.Split) bool {
			return reaches(s, in(1, propose), valid, proposal(s, 0, NoRound), votes(s.Voters, Prevote, v))
		},
		"L34": func(s ruletest.Split) bool {
			return reaches(s, in(0, prevote), awaitsPrevotes, votes(s.Voters, Prevote, v))
		},
		"L36": func(s ruletest.Split) bool {
			return reaches(s, in(0, prevote), locked, proposal(s, 0, NoRound), votes(s.Voters, Prevote, v))
		},
		"L44": func(s ruletest.Split) bool {
			return reaches(s, in(0, prevote), precommitted, votes(s.Voters, Prevote, none))
		},
		"L47": func(s ruletest.Split) bool {
			return reaches(s, in(0, prevote), awaitsPrecommits, votes(s.Voters, Precommit, v))
		},
		"L49": func(s ruletest.Split) bool {
			return reaches(s, in(0, prevote), decided, proposal(s, 0, NoRound), votes(s.Voters, Precommit, v), votes(s.Others, Precommit, none))
		},
		"L50": func(s ruletest.Split) bool { return reaches(s, hasDecided, told, votes(s.Voters, Precommit, v)) },
		"L61": func(s ruletest.Split) bool { return reaches(s, timedOut, precommitted, votes(s.Voters, Prevote, v)) },
		"L65": func(s ruletest.Split) bool { return reaches(s, timedOut, movedOn, votes(s.Voters, Precommit, v)) },
		"L65 without a proposal": func(s ruletest.Split) bool {
			return reaches(s, in(0, precommit), movedOn, votes(s.Voters, Prevote, none), votes(s.All(), Precommit, none))
		},
		"certificate": func(s ruletest.Split) bool { return s.Accepts(f, decision(s).Bytes()) },
		"Decision.Check": func(s ruletest.Split) bool {
			return decision(s).Check(s.Epoch(ruletest.Observer).Members, func([]consensus.Claim) []int { return nil }) == nil
		},
		"status": func(s ruletest.Split) bool { return s.Meets(f) },
	}.NeedTwoThirds())
}
