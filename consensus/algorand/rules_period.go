package algorand

import (
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// ruleCommitment decides on a cert bundle (abft-broadcast-rules-commit). The bundle may be of any
// period: the members that have seen it vote no more, so the later periods may never end.
func ruleCommitment() rule.Rule[*state] {
	return rule.For("Commitment", certBundles,
		func(tx *rule.Tx, s *state, _ bundle) bool { return tx.Given("undecided", s.undecided(tx)) },
		func(tx *rule.Tx, s *state, b bundle) { s.commit(tx, b) })
}

func certBundles(tx *rule.Tx, s *state) (all []bundle) {
	for period := range s.period.Get(tx) + 2 {
		all = append(all, s.bundles(tx, period, cert)...)
	}
	return all
}

func (s *state) commit(tx *rule.Tx, b bundle) {
	d := decided{proof: proof{b.At.Period, b.Value, s.seeds.Get(tx)}}
	if b.Value.Basis != d.basis() {
		d.Lottery = new(s.lottery.Get(tx))
	}
	s.follow(tx, d)
	tx.Early(rule.Host, host.Decide{
		Height: b.At.Round, Bodies: []chain.Hash{b.Value.Body}, Cites: s.cite(tx, b),
		Proof: s.encodeProof(d),
	})
}

func (s *state) follow(tx *rule.Tx, d decided) {
	s.seeds.Set(tx, d.Seeds.after(d.Value))
	s.lottery.Set(tx, lotteryAfter(s.epoch, d))
}

// ruleLearn is abft-broadcast-rules-commit for a bundle that the host has verified.
func ruleLearn() rule.Rule[*state] {
	return rule.On("Learn",
		func(*rule.Tx, *state, host.Learned) bool { return true },
		func(tx *rule.Tx, s *state, m host.Learned) {
			if x, err := s.decodeProof(m.Proof); err == nil {
				s.follow(tx, x)
			}
		})
}

// ruleNewRound begins a round, or resumes the stored one after a start
// (abft-state-transitions-new-round, abft-state-transitions-garbage-collection).
func ruleNewRound() rule.Rule[*state] {
	return rule.On("NewRound",
		func(*rule.Tx, *state, host.Applied) bool { return true },
		func(tx *rule.Tx, s *state, m host.Applied) {
			if m.Height >= s.round.Get(tx) {
				s.round.Set(tx, m.Height+1)
				s.reset(tx, 0, value{})
				s.proposals.Floor(tx, slot{Round: m.Height + 1})
				s.votes.Floor(tx, slot{Round: m.Height + 1})
			}
			if at := s.at(tx, s.step.Get(tx)); at == at.in(0, propose) {
				tx.Early(rule.Host, host.Entered{View: at.view(), Leader: -1, Idle: true})
			} else {
				s.begin(tx)
			}
		})
}

// ruleNewPeriod begins the next period on a recovery bundle of this one, or on its own soft bundle
// (abft-state-transitions-new-period).
func ruleNewPeriod() rule.Rule[*state] {
	return rule.For("NewPeriod",
		func(tx *rule.Tx, s *state) []bundle {
			period := s.period.Get(tx)
			return append(s.bundles(tx, period, s.recoverySteps...), s.bundles(tx, period+1, soft)...)
		},
		func(*rule.Tx, *state, bundle) bool { return true },
		func(tx *rule.Tx, s *state, b bundle) {
			s.reset(tx, s.period.Get(tx)+1, b.Value)
			s.begin(tx)
		})
}

// ruleUnpin frees the period once the one before has a bundle for bottom, which shows that nothing
// was certified. That condition recurs in abft-broadcast-rules-filtering and -recovery.
func ruleUnpin() rule.Rule[*state] {
	return rule.Upon("Unpin",
		func(tx *rule.Tx, s *state) bool {
			return tx.Given("pinned", !s.pinned.Get(tx).isBottom()) &&
				tx.Given("bundle for bottom", s.carriedOver(tx, value{}))
		},
		func(tx *rule.Tx, s *state) { s.pinned.Set(tx, value{}) })
}

// ruleWakeOnWork is the deferred half of abft-state-transitions-new-round.
func ruleWakeOnWork() rule.Rule[*state] {
	return rule.On("WakeOnWork",
		func(tx *rule.Tx, s *state, m host.Work) bool {
			return tx.Given("idle in that round", m.Height == s.round.Get(tx) && !s.timer.Armed(tx))
		},
		func(tx *rule.Tx, s *state, _ host.Work) { s.begin(tx) })
}

// ruleWakeOnMessage does the same when another member has begun, which may be the only one with work.
func ruleWakeOnMessage() rule.Rule[*state] {
	return rule.Upon("WakeOnMessage",
		func(tx *rule.Tx, s *state) bool {
			return tx.Given("idle", !s.timer.Armed(tx)) &&
				tx.Given("a message", s.heard(tx))
		},
		func(tx *rule.Tx, s *state) { s.begin(tx) })
}

func (s *state) heard(tx *rule.Tx) bool {
	return s.proposals.WeightAny(tx, s.at(tx, propose)) > 0 ||
		slices.ContainsFunc(s.recoverySteps, func(one step) bool { return s.votes.WeightAny(tx, s.at(tx, one)) > 0 })
}

func (s *state) reset(tx *rule.Tx, period uint64, pinned value) {
	s.period.Set(tx, period)
	s.step.Set(tx, propose)
	s.pinned.Set(tx, pinned)
	s.committable.Set(tx, value{})
	s.certified.Set(tx, false)
	s.prolonged.Set(tx, false)
	s.frozen.Set(tx, value{})
	s.staged.Set(tx, value{})
	s.timer.Stop(tx)
	s.fastTimer.Stop(tx)
}

// begin starts the timers, and asks for a new block or reproposes the pinned value
// (abft-broadcast-rules-proposals).
func (s *state) begin(tx *rule.Tx) {
	at := s.at(tx, propose)
	s.armTimers(tx)
	tx.Early(rule.Host, host.Entered{View: at.view(), Leader: -1})
	if !s.mayPropose(tx) {
		return
	}
	switch x := s.propose(s.epoch, s.proposerTickets(tx, s.pinned.Get(tx)), at, s.pinned.Get(tx)); {
	case x.Credential.Seats == 0:
	case x.Value.isBottom():
		tx.Early(rule.Host, host.Build{Token: at.Period, Height: at.Round})
	case x.Value.Period < at.Period:
		s.proposals.Say(tx, at, x)
	}
}
