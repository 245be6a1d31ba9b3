package algorand

import (
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// ruleProposals proposes a new block (abft-broadcast-rules-proposals).
func ruleProposals() rule.Rule[*state] {
	return rule.On("Proposals",
		func(tx *rule.Tx, s *state, m host.Built) bool {
			return tx.Given("awaited", m.Height == s.round.Get(tx) && m.Token == s.period.Get(tx) && s.mayPropose(tx))
		},
		func(tx *rule.Tx, s *state, m host.Built) {
			at := s.at(tx, propose)
			s.proposals.Say(tx, at, s.proposeNew(s.epoch, s.proposerTickets(tx, value{}), at, m.Body))
		})
}

func (s *state) mayPropose(tx *rule.Tx) bool {
	_, proposed := s.proposals.Own(tx, s.at(tx, propose))
	return !proposed && s.undecided(tx) && s.step.Get(tx) <= cert
}

func (p *protocol) propose(e host.Epoch, q tickets, at slot, v value) proposal {
	c, output := p.draw(e, q, at)
	return proposal{vote: vote{v, c}, Priority: priority(output, c.Seats)}
}

func (p *protocol) proposeNew(e host.Epoch, q tickets, at slot, body chain.Hash) proposal {
	output, seedProof := chain.Hash{}, []byte(nil)
	if at.Period == 0 {
		output, seedProof = e.Keys.Prove(q.seedInput())
	}
	x := p.propose(e, q, at, value{e.Self, at.Period, body, q.derive(at.Period, e.Members.At(int(e.Self)).ID, output), q.basis})
	x.SeedProof = string(seedProof)
	return x
}

// ruleRelayFrozen has the host fetch and offer the best block so far (abft-relay-rules-proposals).
func ruleRelayFrozen() rule.Rule[*state] {
	return rule.For("RelayFrozen",
		func(tx *rule.Tx, s *state) []value {
			if s.step.Get(tx) != propose {
				return nil
			}
			return []value{s.best(tx)}
		},
		func(tx *rule.Tx, s *state, v value) bool {
			return tx.Given("new", !v.isBottom() && v != s.frozen.Get(tx))
		},
		func(tx *rule.Tx, s *state, v value) {
			s.frozen.Set(tx, v)
			s.validate(tx, v)
		})
}

// ruleRelayStaged does the same for the value of the soft bundle (abft-relay-rules-proposals).
func ruleRelayStaged() rule.Rule[*state] {
	return rule.For("RelayStaged",
		func(tx *rule.Tx, s *state) []bundle { return s.bundles(tx, s.period.Get(tx), soft) },
		func(tx *rule.Tx, s *state, _ bundle) bool { return tx.Given("new", s.staged.Get(tx).isBottom()) },
		func(tx *rule.Tx, s *state, b bundle) {
			s.staged.Set(tx, b.Value)
			s.validate(tx, b.Value)
		})
}

func (s *state) validate(tx *rule.Tx, v value) {
	tx.Early(rule.Host, host.Validate{Token: s.round.Get(tx), Height: s.round.Get(tx), Body: v.Body})
}

// ruleCommittable observes the block of the staged value (abft-player-state, "Special Values").
func ruleCommittable() rule.Rule[*state] {
	return rule.On("Committable",
		func(tx *rule.Tx, s *state, m host.Validated) bool {
			return tx.Given("staged", m.Token == s.round.Get(tx) && m.Body == s.staged.Get(tx).Body) &&
				tx.Given("valid", m.Valid)
		},
		func(tx *rule.Tx, s *state, _ host.Validated) { s.committable.Set(tx, s.staged.Get(tx)) })
}

// ruleFiltering soft-votes for the pinned value, or else for the frozen one
// (abft-broadcast-rules-filtering).
func ruleFiltering() rule.Rule[*state] {
	return rule.Upon("Filtering",
		func(tx *rule.Tx, s *state) bool {
			return tx.Given("propose step", s.step.Get(tx) == propose) &&
				tx.Given("filter timeout", s.timer.Expired(tx) || s.filteredByOthers(tx))
		},
		func(tx *rule.Tx, s *state) {
			if v := s.softValue(tx); !v.isBottom() {
				s.broadcast(tx, soft, v)
			} else if s.prolongFilter(tx) {
				return
			}
			s.step.Set(tx, cert)
			s.armTimers(tx)
		})
}

// softValue returns the value that the replica would soft-vote for now, or bottom.
func (s *state) softValue(tx *rule.Tx) value {
	if v := s.pinned.Get(tx); !v.isBottom() {
		return v
	}
	if v := s.best(tx); v.Period == s.period.Get(tx) || s.carriedOver(tx, v) {
		return v
	}
	return value{}
}

// filteredByOthers reports whether a third of the weight has soft-voted as this replica would. The filter
// timeout of a correct member has then passed. To wait for a longer one of its own could only make the
// replica miss that member's deadline. The votes of a drawn committee have credentials, and do not count.
func (s *state) filteredByOthers(tx *rule.Tx) bool {
	at, third := s.at(tx, soft), uint64(consensus.OneThird(s.epoch.Members.Total()))
	if !s.timer.Armed(tx) || s.votes.WeightAny(tx, at) < third {
		return false
	}
	return s.votes.Weight(tx, at, vote{Value: s.softValue(tx)}) >= third
}

// ruleCertifying cert-votes for a committable value (abft-broadcast-rules-certifying). That is a
// promise to next-vote only for this value, so it must come before any next vote.
func ruleCertifying() rule.Rule[*state] {
	return rule.Upon("Certifying",
		func(tx *rule.Tx, s *state) bool {
			return tx.Given("once", !s.certified.Get(tx)) &&
				tx.Given("committable", !s.committable.Get(tx).isBottom()) &&
				tx.Given("before the deadline", s.step.Get(tx) <= cert)
		},
		func(tx *rule.Tx, s *state) {
			s.certified.Set(tx, true)
			s.broadcast(tx, cert, s.committable.Get(tx))
		})
}

// ruleRecovery next-votes at the deadline, and again after each doubling wait
// (abft-broadcast-rules-recovery).
func ruleRecovery() rule.Rule[*state] {
	return rule.Upon("Recovery",
		func(tx *rule.Tx, s *state) bool {
			return tx.Given("after filtering", s.step.Get(tx) >= cert) &&
				tx.Given("a step is left", s.step.Get(tx) < cert+step(s.params.NextSteps)) &&
				tx.Given("timeout", s.timer.Expired(tx))
		},
		func(tx *rule.Tx, s *state) {
			_, v := s.recoveryVote(tx)
			s.step.Set(tx, s.step.Get(tx)+1)
			s.broadcast(tx, s.step.Get(tx), v)
			s.armTimers(tx)
		})
}

// ruleFastRecovery votes at a constant interval, so that the time to recover does not depend on how
// long a partition has lasted (abft-broadcast-rules-fast-recovery). Its timer starts at the deadline.
//
// It also asks again about a staged block that the application has refused. Members that have
// accepted the block vote for nothing else, so the period may not end without this vote.
func ruleFastRecovery() rule.Rule[*state] {
	return rule.Upon("FastRecovery",
		func(tx *rule.Tx, s *state) bool { return tx.Given("timeout", s.fastTimer.Expired(tx)) },
		func(tx *rule.Tx, s *state) {
			one, v := s.recoveryVote(tx)
			s.broadcast(tx, one, v)
			s.armFastTimer(tx)
			if staged := s.staged.Get(tx); one != late && !staged.isBottom() {
				s.validate(tx, staged)
			}
		})
}

// recoveryVote returns the value to carry into the next period, and its step in fast recovery.
func (s *state) recoveryVote(tx *rule.Tx) (step, value) {
	if v := s.committable.Get(tx); !v.isBottom() {
		return late, v
	}
	if v := s.pinned.Get(tx); !v.isBottom() {
		return redo, v
	}
	return down, value{}
}
