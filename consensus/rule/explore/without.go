package explore

import (
	"errors"
	"fmt"

	"github.com/synodkit/synod/consensus/rule"
)

// ErrNoConjunct says that a conjunct could not be deleted, because the model never evaluates one of that name.
var ErrNoConjunct = errors.New("explore: no conjunct")

// checkWithout checks w without c. If nothing fails, it makes sure that there was something to delete.
func checkWithout(w *rule.World[any], c Conjunct, check func(*rule.World[any], hooks) Result) Result {
	r := check(w, dropping(c))
	if r.failed() || c == (Conjunct{}) {
		return r
	}
	var b base
	outer, found := w.Progress, errors.New("found")
	w.Progress = func(states int) error {
		if b.has(c) {
			return found
		} else if outer != nil {
			return outer(states)
		}
		return nil
	}
	switch plain := check(w, b.hooks()); {
	case b.has(c):
	case plain.interrupted():
		r.Err = plain.Err
	default:
		var names []string
		for _, other := range b.order {
			if other.Rule == c.Rule {
				names = append(names, other.Name)
			}
		}
		r.Err = fmt.Errorf("%w %q of rule %q is evaluated in this model; those of that rule are %q", ErrNoConjunct, c.Name, c.Rule, names)
	}
	return r
}
