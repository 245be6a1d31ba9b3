package algorand

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// invariant sees all that was ever signed, so it covers bundles that no replica has observed.
func invariant(tx *rule.Tx, members []*state) (err error) {
	for i, s := range members {
		ahead := func(other *state) bool {
			return other.round.Get(tx) == s.round.Get(tx) && other.period.Get(tx) >= s.period.Get(tx)
		}
		if !slices.ContainsFunc(members[:i], ahead) {
			err = cmp.Or(err, s.checkBundles(tx))
		}
		err = cmp.Or(err, s.checkPromises(tx))
	}
	return err
}

// checkBundles requires that the bundles of a period have at most one value besides bottom, and that
// from a cert bundle on, all have its value.
func (s *state) checkBundles(tx *rule.Tx) error {
	var certified, first bundle
	for period := range s.period.Get(tx) + 1 {
		for _, b := range append(signedBundles(tx, s, period, cert, soft), signedBundles(tx, s, period, s.recoverySteps...)...) {
			switch {
			case certified.At.Step == cert && b.Value != certified.Value:
				return fmt.Errorf("the bundle %v follows %v", b, certified)
			case b.Value.isBottom():
			case first.At.view() != b.At.view():
				first = b
			case first.Value != b.Value:
				return fmt.Errorf("both %v and %v are bundles", first, b)
			}
			if b.At.Step == cert {
				certified = b
			}
		}
	}
	return nil
}

// checkPromises holds the reasons for checkBundles, which break in fewer steps.
func (s *state) checkPromises(tx *rule.Tx) error {
	self, at := s.epoch.Self, s.at(tx, s.step.Get(tx))
	forBottom := func(b bundle) bool { return b.Value.isBottom() }
	if at.Period > 0 && s.pinned.Get(tx).isBottom() && !slices.ContainsFunc(signedBundles(tx, s, at.Period-1, s.recoverySteps...), forBottom) {
		return fmt.Errorf("%v is free in %v without a bundle for bottom", self, at)
	}
	if v := s.committable.Get(tx); slices.Contains(v.Body[:], host.InvalidPayload) {
		return fmt.Errorf("%v takes the invalid %v for committable", self, v)
	}
	if round := s.seeds.Get(tx).Round; round != at.Round && round != at.Round+1 {
		return fmt.Errorf("%v is in %v with the seeds of round %d", self, at, round)
	}
	if at.Step != propose && at.Step != cert && !slices.Contains(s.recoverySteps, at.Step) {
		return fmt.Errorf("%v is in %v, where others refuse its vote", self, at)
	}
	promise, promised := s.votes.Own(tx, s.at(tx, cert))
	if promised && (promise.Value.isBottom() || promise.Value != s.committable.Get(tx)) {
		return fmt.Errorf("%v has cert-voted for %v in %v, which it does not hold as committable", self, promise, at)
	}
	for _, one := range s.recoverySteps {
		if v, voted := s.votes.Own(tx, s.at(tx, one)); voted && (at.Step <= cert || promised && v.Value != promise.Value) {
			return fmt.Errorf("%v has voted %v in step %v, and has cert-voted otherwise or may still do so", self, v, one)
		}
	}
	return nil
}

// signedBundles returns the bundles of some steps. Where all weight votes, it counts apart from the
// rules, so that a mistake in their threshold cannot hide itself.
func signedBundles(tx *rule.Tx, s *state, period uint64, steps ...step) (all []bundle) {
	if s.sampled {
		return s.bundles(tx, period, steps...)
	}
	for _, one := range steps {
		at := slot{s.round.Get(tx), period, one}
		for _, v := range s.votes.Quorums(tx, at, uint64(s.epoch.Members.Total())*2/3+1) {
			all = append(all, bundle{at, v.Value})
		}
	}
	return all
}
