package tendermint

import (
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// Lines 47 and 48.
func ruleL47() rule.Rule[*machine] {
	return rule.Upon("L47 precommits differ", func(tx *rule.Tx, m *machine) bool {
		return tx.Given("running", m.running(tx)) &&
			tx.Given("for the first time", !m.timeoutPrecommit.Armed(tx)) &&
			tx.Given("2f+1 PRECOMMIT(h,r,*)", m.anyVotes(tx, m.round.Get(tx), Precommit) >= m.quorum())
	}, func(tx *rule.Tx, m *machine) { m.arm(tx, m.timeoutPrecommit) })
}

// running is what "h_p = h" is in the paper: the height has begun and is not decided.
func (m *machine) running(tx *rule.Tx) bool {
	return m.step.Get(tx) >= propose
}

// roundSaid is a proposal of any round.
type roundSaid struct {
	Round Round
	said
}

// String is the value and the round.
func (s roundSaid) String() string { return fmt.Sprintf("%v r'=%d", s.said, s.Round) }

// everProposed is the domain of L49: what was proposed in rounds that have enough precommits.
func everProposed(tx *rule.Tx, m *machine) (out []roundSaid) {
	for r := Round(0); r <= m.round.Get(tx)+Round(m.settings.window); r++ {
		if m.anyVotes(tx, r, Precommit) >= m.quorum() {
			for _, s := range m.said.Values(tx, m.at(tx, r, Proposal)) {
				out = append(out, roundSaid{r, s})
			}
		}
	}
	return out
}

// Lines 49 to 51; the rest is L52.
func ruleL49(over domain[roundSaid]) rule.Rule[*machine] {
	return rule.For("L49 decide", over, func(tx *rule.Tx, m *machine, s roundSaid) bool {
		return tx.Given("decision[h] = nil", m.decided.Get(tx) == Value{}) &&
			tx.Given("PROPOSAL(h,r',v,*)", m.proposedEver(tx, s.Round, s.said)) &&
			tx.Given("2f+1 PRECOMMIT(h,r',v)", m.votes(tx, s.Round, Precommit, s.Value) >= m.quorum()) &&
			tx.Given("valid(v)", !s.Invalid)
	}, func(tx *rule.Tx, m *machine, s roundSaid) { m.decides(tx, s.Value) })
}

func (m *machine) decides(tx *rule.Tx, v Value) {
	m.decided.Set(tx, v)
	m.step.Set(tx, done)
	m.timeoutPropose.Stop(tx)
	m.timeoutPrevote.Stop(tx)
	m.timeoutPrecommit.Stop(tx)
}

// decidedIn is the domain of L50: rounds in which the decision may have its precommits.
func decidedIn(tx *rule.Tx, m *machine) (rs []Round) {
	if m.step.Get(tx) != done {
		return nil
	}
	for r := Round(0); r <= m.round.Get(tx)+Round(m.settings.window); r++ {
		rs = append(rs, r)
	}
	return rs
}

// The host is told once the precommits are there, which after a crash they are only when others have repeated them. They prove the decision, so that it need not
// wait for the disk; the host waits for our own precommit to be durable, if it is among them.
func ruleL50(over domain[Round]) rule.Rule[*machine] {
	return rule.For("L50 tell", over, func(tx *rule.Tx, m *machine, r Round) bool {
		return tx.Given("not yet told", !m.told.Get(tx)) &&
			tx.Given("decided", m.step.Get(tx) == done) &&
			tx.Given("2f+1 PRECOMMIT(h,r',v)", m.votes(tx, r, Precommit, m.decided.Get(tx)) >= m.quorum())
	}, func(tx *rule.Tx, m *machine, r Round) {
		v := m.decided.Get(tx)
		m.told.Set(tx, true)
		tx.Early(rule.Host, host.Decide{
			Height: uint64(m.height.Get(tx)), Bodies: []chain.Hash{chain.Hash(v)},
			Cites: []host.Citation{m.settings.facts.Cite(m.at(tx, r, Precommit), vote(v))},
		})
	})
}

// A validator that is behind decides by another's certificate, without the messages that led to it.
func ruleLearn() rule.Rule[*machine] {
	return rule.On("learn", func(tx *rule.Tx, m *machine, d host.Learned) bool {
		return tx.Given("of this height", Height(d.Height) == m.height.Get(tx)) &&
			tx.Given("not yet told", !m.told.Get(tx))
	}, func(tx *rule.Tx, m *machine, d host.Learned) {
		m.decides(tx, Value(d.Bodies[0]))
		m.told.Set(tx, true)
	})
}

// laterRounds is the domain of L55.
func laterRounds(tx *rule.Tx, m *machine) (rs []Round) {
	for r := m.round.Get(tx) + 1; r <= m.round.Get(tx)+Round(m.settings.window); r++ {
		rs = append(rs, r)
	}
	return rs
}

// heard is the weight of those who have said anything in a round.
func (m *machine) heard(tx *rule.Tx, r Round) uint64 {
	return m.said.WeightAny(tx, m.at(tx, r, Proposal), m.at(tx, r, Prevote), m.at(tx, r, Precommit))
}

// Lines 55 and 56.
func ruleL55(over domain[Round]) rule.Rule[*machine] {
	return rule.For("L55 skip", over, func(tx *rule.Tx, m *machine, r Round) bool {
		return tx.Given("running", m.running(tx)) &&
			tx.Given("round > round_p", r > m.round.Get(tx)) &&
			tx.Given("f+1 messages of round", m.heard(tx, r) >= m.some())
	}, func(tx *rule.Tx, m *machine, r Round) { m.startRound(tx, r) })
}

// hadNoProposal reports whether the validator has waited in vain for the round's proposal, and knows
// that no value can get a polka. The precommit timeout, in which polkas and decisions spread, is then
// of no use. A quorum of precommits for nil would not show that, since a minority may have locked a
// value. A refused proposal does not count either, or rounds could follow each other without a pause.
func (m *machine) hadNoProposal(tx *rule.Tx) bool {
	return m.step.Get(tx) == precommit &&
		m.votes(tx, m.round.Get(tx), Prevote, Value{}) >= m.quorum() &&
		m.said.WeightAny(tx, m.here(tx, Proposal)) == 0
}

// Lines 65 to 67. The timeout ends early in a round without a proposal.
func ruleL65() rule.Rule[*machine] {
	return rule.Upon("L65 timeout precommit", func(tx *rule.Tx, m *machine) bool {
		return tx.Given("running", m.running(tx)) &&
			tx.Given("timeoutPrecommit, set by L47",
				(m.timeoutPrecommit.Expired(tx) || m.hadNoProposal(tx)) && m.anyVotes(tx, m.round.Get(tx), Precommit) >= m.quorum())
	}, func(tx *rule.Tx, m *machine) { m.startRound(tx, m.round.Get(tx)+1) })
}
