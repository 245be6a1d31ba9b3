package snowman

import (
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/rule"
)

// batch is the concurrent polls. Each has its own sample, but a member is asked once for all of them.
type batch struct {
	Number    uint64
	Polls     [][]rule.Peer // the samples of those still open, oldest first
	Answers   []answer
	Overdue   bool
	Fruitless int // batches since the last poll that added confidence, up to pausesMax
}

type answer struct {
	Member rule.Peer
	Chain  []chain.Hash
}

const (
	probeEvery    = 4   // batches, in which benched members are asked too
	pauseFraction = 256 // of the timeout, for each fruitless batch
	pausesMax     = 32
)

func (b batch) answerOf(member rule.Peer) ([]chain.Hash, bool) {
	for _, a := range b.Answers {
		if a.Member == member {
			return a.Chain, true
		}
	}
	return nil, false
}

// awaits reports whether an open poll has drawn a member that has not answered.
func (b batch) awaits(member rule.Peer) bool {
	_, answered := b.answerOf(member)
	return !answered && slices.ContainsFunc(b.Polls, func(sample []rule.Peer) bool { return slices.Contains(sample, member) })
}

func (b batch) awaited() []rule.Peer {
	return slices.DeleteFunc(union(b.Polls...), func(m rule.Peer) bool { _, answered := b.answerOf(m); return answered })
}

func union(lists ...[]rule.Peer) []rule.Peer {
	all := slices.Concat(lists...)
	slices.Sort(all)
	return slices.Compact(all)
}

// ruleRepoll keeps polls going while a block is processing (Engine.repoll, sendQuery).
func ruleRepoll() rule.Rule[*state] {
	return rule.Upon("Repoll",
		func(tx *rule.Tx, s *state) bool {
			return tx.Given("bootstrapped", s.bootstrapped(tx)) &&
				tx.Given("a block is processing", len(s.branches.Get(tx).blocks) > 0) &&
				tx.Given("the last polls are over", len(s.batch.Get(tx).Polls) == 0 && (!s.pauseTimer.Armed(tx) || s.pauseTimer.Expired(tx)))
		},
		func(tx *rule.Tx, s *state) {
			last, own := s.batch.Get(tx), answer{s.epoch.Self, s.branches.Get(tx).preferred(nil)}
			b := batch{Number: last.Number + 1, Answers: []answer{own}, Fruitless: min(last.Fruitless+1, pausesMax)}
			for range s.parameters.ConcurrentPolls {
				b.Polls = append(b.Polls, s.stakes.sample(s.parameters.K, func(n int) int { return rule.Choose(tx, n) }))
			}
			s.batch.Set(tx, b)
			s.pauseTimer.Stop(tx)
			skipped := s.skipped(tx)
			s.ask(tx, slices.DeleteFunc(b.awaited(), func(m rule.Peer) bool { return b.Number%probeEvery != 0 && slices.Contains(skipped, m) }))
		})
}

func (s *state) ask(tx *rule.Tx, members []rule.Peer) {
	next := s.branches.Get(tx).root.Height + 1
	q := query{s.batch.Get(tx).Number, s.applied.Get(tx), next, upTo(s.chainFrom(tx, next), 1)}
	for _, m := range members {
		tx.Send(m, q)
	}
	s.queryTimer.Arm(tx, s.queryTimeout(tx))
}

// ruleQuery answers with the preference, once that is durable (Engine.PullQuery, sendChits).
func ruleQuery() rule.Rule[*state] {
	return rule.On("Query",
		func(*rule.Tx, *state, query) bool { return true },
		func(tx *rule.Tx, s *state, q query) {
			tx.Send(tx.From(), chits{q.Batch, s.applied.Get(tx), q.Height, s.chainFrom(tx, q.Height)})
			s.noteFrontier(tx, q.Applied)
			s.noteHint(tx, preference(q))
		})
}

// ruleChits counts a sampled member's first answer to the open polls (Engine.Chits). Any other answer
// still shows that the member is responsive, and what it prefers.
func ruleChits() rule.Rule[*state] {
	return rule.On("Chits",
		func(*rule.Tx, *state, chits) bool { return true },
		func(tx *rule.Tx, s *state, c chits) {
			if slices.Contains(s.benched.Get(tx), tx.From()) {
				s.noteLateAnswer(tx, c.Batch)
				s.setBenched(tx, slices.DeleteFunc(slices.Clone(s.benched.Get(tx)), func(m rule.Peer) bool { return m == tx.From() }))
			}
			s.noteFrontier(tx, c.Applied)
			s.noteHint(tx, preference(c))
			if b := s.batch.Get(tx); c.Batch == b.Number && b.awaits(tx.From()) {
				b.Answers = append(slices.Clip(b.Answers), answer{tx.From(), slices.Clone(upTo(c.Chain, depthMax))})
				s.batch.Set(tx, b)
			}
		})
}

// ruleQueryFailed benches the members that have not answered, and asks again (Engine.QueryFailed).
func ruleQueryFailed() rule.Rule[*state] {
	return rule.Upon("QueryFailed",
		func(tx *rule.Tx, s *state) bool {
			return tx.Given("a poll has timed out", len(s.batch.Get(tx).Polls) > 0 && s.queryTimer.Expired(tx))
		},
		func(tx *rule.Tx, s *state) {
			b := s.batch.Get(tx)
			b.Overdue = true
			s.batch.Set(tx, b)
			s.noteTimeout(tx)
			s.setBenched(tx, union(s.benched.Get(tx), b.awaited()))
			s.ask(tx, s.benched.Get(tx))
		})
}

// skipped returns the members not to wait for. They are still drawn, so a partition cannot shrink the
// electorate. If too few others remain, polls wait for all instead of failing without end
// (Engine.abortDueToInsufficientConnectedStake).
func (s *state) skipped(tx *rule.Tx) []rule.Peer {
	benched, responsive := s.benched.Get(tx), s.stakes.total()
	for _, m := range benched {
		responsive -= s.stakeOf(m)
	}
	if float64(responsive)*float64(s.parameters.K) <= float64(s.stakes.total())*float64(s.parameters.AlphaConfidence) {
		return nil
	}
	return benched
}

// ruleRecordPoll applies the oldest poll as soon as no answer can change its effect
// (earlyTermPoll.Finished, set.processFinishedPolls, Topological.RecordPoll).
func ruleRecordPoll() rule.Rule[*state] {
	return rule.For("RecordPoll",
		func(tx *rule.Tx, s *state) [][]rule.Peer { return upTo(s.batch.Get(tx).Polls, 1) },
		func(tx *rule.Tx, s *state, sample []rule.Peer) bool {
			t := s.tree(tx)
			return tx.Given("settled", t.Processing() == 0 || t.Settled(s.votes(tx, sample)))
		},
		func(tx *rule.Tx, s *state, sample []rule.Peer) {
			t, b := s.tree(tx), s.batch.Get(tx)
			votes, _ := s.votes(tx, sample)
			accepted := t.RecordPoll(votes)
			s.accept(tx, t, accepted...)
			if len(accepted)+len(t.streaks) > 0 || t.Processing() == 0 {
				b.Fruitless = 0
			}
			if b.Polls = b.Polls[1:]; len(b.Polls) == 0 {
				b.Answers, b.Overdue = nil, false
				s.queryTimer.Stop(tx)
				if b.Fruitless > 1 {
					s.pauseTimer.Arm(tx, s.timeout/pauseFraction*time.Duration(b.Fruitless))
				}
			}
			s.batch.Set(tx, b)
		})
}

// votes gives each answer to its last processing block (Engine.getProcessingAncestor), once for each draw.
func (s *state) votes(tx *rule.Tx, sample []rule.Peer) (votes []Vote, outstanding int) {
	t, b, skipped := s.branches.Get(tx), s.batch.Get(tx), s.skipped(tx)
	votes = make([]Vote, 0, len(b.Answers))
	for len(sample) > 0 {
		member, draws := sample[0], 0
		for ; len(sample) > 0 && sample[0] == member; draws++ {
			sample = sample[1:]
		}
		ids, answered := b.answerOf(member)
		if !answered && !slices.Contains(skipped, member) {
			outstanding += draws
		}
		for _, id := range slices.Backward(ids) {
			if t.index(id) >= 0 {
				votes = append(votes, Vote{id, draws})
				break
			}
		}
	}
	return votes, outstanding
}
