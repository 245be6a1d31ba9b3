package explore

import (
	"slices"
	"strings"

	"github.com/synodkit/synod/consensus/rule"
)

// glance is the number of states in which most conjuncts are evaluated, and most mutants fail.
const glance = 5000

// drop deletes one conjunct. It finds what mutate finds, but first looks for a quick counterexample.
func (u *audit) drop(drop string) error {
	c, ok := u.parse(drop)
	if !ok {
		return u.failure("no conjunct %q", drop)
	}
	for _, n := range u.Worlds {
		n.World.StatesMax = glance
		r := runMutant(n.World, c)
		if r.Err == nil && r.Goals == 0 && Run(n.World).Goals > 0 {
			return u.failure("without %q: %w", drop, ErrNoGoal)
		}
		if !r.violated() {
			continue
		}
		if b := searchBase(n.World); b.has(c) && !b.violated() { // a model that fails by itself is reported below
			return u.failure("without %q: %w", drop, r.Err)
		}
	}
	var searched, walked []base
	for i, n := range slices.Concat(u.Worlds, u.Deep) {
		var b base
		if i < len(u.Worlds) {
			b = searchBase(n.World)
			searched = append(searched, b)
		} else {
			b = u.walkBase(n)
			walked = append(walked, b)
		}
		if b.failed() {
			return u.failure("%s, without a mutation: %w", n.Name, b.Err)
		}
	}
	if !slices.Contains(conjunctsOf(slices.Concat(searched, walked)), c) {
		return u.failure("no conjunct %q", drop)
	}
	v, note, err := u.judge(searched, walked, c)
	switch {
	case err != nil:
		return err
	case v.Err != nil:
		return u.failure("without %q: %w", drop, v.Err)
	case v.Fate != Redundant:
		return u.failure("without %q there are other states, and nothing objects %s", drop, u.Listed[drop])
	}
	u.print("%q is redundant in these bounds%s", drop, note)
	return nil
}

// parse splits RULE/CONJUNCT after the longest name of a rule, since either may contain a slash.
func (u *audit) parse(drop string) (c Conjunct, ok bool) {
	var rules []rule.Rule[any]
	for _, n := range slices.Concat(u.Worlds, u.Deep) {
		rules = append(rules, n.World.Table.Rules...)
	}
	for _, r := range rules {
		if name, found := strings.CutPrefix(drop, r.Name()+"/"); found && len(r.Name()) >= len(c.Rule) {
			c, ok = Conjunct{r.Name(), name}, true
		}
	}
	return c, ok
}
