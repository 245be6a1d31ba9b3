package icc

import (
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/chainrules"
	"github.com/synodkit/synod/consensus/internal/pacing"
	"github.com/synodkit/synod/consensus/rule"
)

// ruleNotarized ends the height at its first notarization (share_aggregator.rs).
func ruleNotarized() rule.Rule[*state] {
	return rule.For("Notarized",
		func(tx *rule.Tx, s *state) []block { return s.notarized(tx, s.height(tx)) },
		func(*rule.Tx, *state, block) bool { return true },
		func(tx *rule.Tx, s *state, b block) { s.enter(tx, b) })
}

// enter begins the height after a notarized block, and waits for work.
func (s *state) enter(tx *rule.Tx, tip block) {
	s.tip.Set(tx, tip)
	s.due.Set(tx, 0)
	s.attempt.Set(tx, attempt{})
	s.building.Set(tx, false)
	s.candidates.Set(tx, nil)
	s.turn.Set(tx, turn{Leader: -1})
	if !tip.Active {
		s.rankBy(tx, "")
	}
	s.armTimer(tx)
	s.report(tx)
}

func (s *state) report(tx *rule.Tx) {
	tx.Early(rule.Host, host.Entered{View: chainrules.Position(s.height(tx)), Leader: int(s.turn.Get(tx).Leader), Idle: s.due.Get(tx) == 0})
}

func (s *state) armTimer(tx *rule.Tx) { s.timer.Arm(tx, s.timeout(tx)) }

// timeout is longer the further finality lags (get_adjusted_notary_delay in notary.rs).
func (s *state) timeout(tx *rule.Tx) time.Duration { return s.epoch.Timeout(s.finalityLag(tx)) }

func (s *state) finalityLag(tx *rule.Tx) uint64 {
	tip := s.tip.Get(tx).Height
	return tip - min(tip, s.final.Get(tx).Height+1)
}

// ruleWakeOnWork starts the clock of an idle height (get_round_start_time in notary.rs).
func ruleWakeOnWork() rule.Rule[*state] {
	return rule.On("WakeOnWork",
		func(tx *rule.Tx, s *state, m host.Work) bool {
			return tx.Given("idle at that height", m.Round == s.height(tx) && s.due.Get(tx) == 0)
		},
		func(tx *rule.Tx, s *state, _ host.Work) { s.admitRank(tx) })
}

// ruleWake does the same if another member has work, or if the tip needs a descendant to become final.
func ruleWake() rule.Rule[*state] {
	return rule.Upon("Wake",
		func(tx *rule.Tx, s *state) bool {
			return tx.Given("idle", s.due.Get(tx) == 0) &&
				tx.Given("a proposal, or finality is late", s.proposals.WeightAny(tx, s.height(tx)) > 0 ||
					s.final.Get(tx).Height < s.tip.Get(tx).Height && s.timer.Expired(tx))
		},
		func(tx *rule.Tx, s *state) { s.admitRank(tx) })
}

// ruleRankDelay lets the next rank make a block and have it notarized (time_to_notarize in notary.rs).
//
// A height that outlasts the last rank may be stuck on a block that only some members accept. Each
// further timeout then asks the application again about the blocks that it has not accepted. If the
// notaries are split, it also stops one more rank from outranking the others. After that,
// version 1 begins another attempt.
func ruleRankDelay() rule.Rule[*state] {
	return rule.Upon("RankDelay",
		func(tx *rule.Tx, s *state) bool {
			due := s.due.Get(tx) - s.firstRank(tx)
			return tx.Given("a rank is waiting", due > 0 && (due < uint32(s.members) || s.split(tx) || len(s.unaccepted(tx)) > 0 || s.mayRetry(tx))) &&
				tx.Given("timeout", s.timer.Expired(tx))
		},
		func(tx *rule.Tx, s *state) {
			if s.due.Get(tx) < s.firstRank(tx)+uint32(s.members) {
				s.admitRank(tx)
				return
			}
			for _, b := range s.unaccepted(tx) {
				s.validate(tx, b)
			}
			s.timer.Arm(tx, max(s.timeout(tx), pacing.Interval(s.epoch.Pace, s.finalityLag(tx))))
			if s.split(tx) {
				s.due.Set(tx, s.due.Get(tx)+1)
			} else if s.mayRetry(tx) {
				s.retry(tx)
			}
		})
}

// split reports whether a quorum has sent shares at this height, and a rank can still outrank others.
// Without a quorum, further blocks would be of no use.
func (s *state) split(tx *rule.Tx) bool {
	origins := make([]origin, s.members)
	for maker := range s.members {
		origins[maker] = origin{s.height(tx), rule.Peer(s.firstRank(tx)) + maker}
	}
	return s.due.Get(tx) < s.firstRank(tx)+2*uint32(s.members)-1 && s.notarizations.WeightAny(tx, origins...) >= s.quorum
}

// unaccepted returns the candidates that the application has refused, or has not judged yet.
func (s *state) unaccepted(tx *rule.Tx) (blocks []block) {
	for _, c := range s.candidates.Get(tx) {
		if !c.Valid {
			blocks = append(blocks, c.Block)
		}
	}
	return blocks
}

func (s *state) admitRank(tx *rule.Tx) {
	s.due.Set(tx, s.due.Get(tx)+1)
	s.armTimer(tx)
	s.report(tx)
}

// ruleFinalizer promises that the replica has notarized no other block of the tip's height. It has
// left that height, so it never will (pick_block_to_finality_sign in finalizer.rs).
func ruleFinalizer() rule.Rule[*state] {
	return rule.Upon("Finalizer",
		func(tx *rule.Tx, s *state) bool {
			tip := s.tip.Get(tx)
			return tx.Given("once", tip.Height > s.final.Get(tx).Height && chainrules.MaySign(tx, s.epoch, s.finalizations, tip.Height)) &&
				tx.Given("notarized no other", !s.signedRival(tx, tip))
		},
		func(tx *rule.Tx, s *state) { s.finalizations.Say(tx, s.tip.Get(tx).Height, s.tip.Get(tx)) })
}

func (s *state) signedRival(tx *rule.Tx, b block) bool {
	for maker := range s.members {
		if own, signed := s.notarizations.Own(tx, origin{b.Height, maker}); signed && own != b {
			return true
		}
	}
	_, retried := s.notarizations.Own(tx, retryMark(b.Height).origin)
	return retried
}

// ruleFinalized decides the first block on the way to a finalization (deliver_batches in finalizer.rs).
func ruleFinalized() rule.Rule[*state] {
	return rule.For("Finalized", nextPackage,
		func(tx *rule.Tx, _ *state, x catchUpPackage) bool {
			return tx.Given("transcript at hand", x.Key.ID() == x.Path[0].Key)
		},
		func(tx *rule.Tx, s *state, x catchUpPackage) {
			b, last := x.Path[0], x.Path[len(x.Path)-1]
			s.final.Set(tx, b)
			s.key.Set(tx, x.Key)
			tx.Early(rule.Host, host.Decide{
				Height: b.Height, Bodies: []chain.Hash{b.Body},
				Cites: []host.Citation{s.finalization.Cite(last.Height, last)}, Proof: s.packages.Append(nil, x),
			})
		})
}

// nextPackage returns one for each finalization that notarized blocks connect to the final block. The
// finalized block must be notarized too, which one that a restore has lost is not: see recoverState.
func nextPackage(tx *rule.Tx, s *state) (all []catchUpPackage) {
	first := s.final.Get(tx).Height + 1
	for height := first; height < s.height(tx); height++ {
		for _, b := range s.finalizations.Quorums(tx, height, s.quorum) {
			if b != s.tip.Get(tx) && !slices.Contains(s.notarized(tx, height), b) {
				continue
			}
			if path := chainrules.Ancestry(tx, b, s.parent, func(b block) bool { return b.Height <= first }); path != nil {
				all = append(all, catchUpPackage{path, s.transcriptOf(tx, path[0])})
			}
		}
	}
	return all
}
