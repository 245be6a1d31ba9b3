package explore

import "github.com/synodkit/synod/consensus/rule"

// The checker is compiled once, for states of type any. Exported functions convert their models here.

func erased[P any](w rule.World[P]) *rule.World[any] {
	if same, ok := any(&w).(*rule.World[any]); ok {
		return same
	}
	return new(rule.WrapWorld(w, func(p P) any { return p }, unbox[P]))
}

func unbox[P any](state any) P {
	p, _ := state.(P)
	return p
}

type anyAssurance Assurance[any]

// erased copies the lists of models.
func (a Assurance[P]) erased() anyAssurance {
	return anyAssurance{
		a.Name, erasedModels(a.Worlds), erasedModels(a.Forgotten), a.Listed, erasedModels(a.Unmutated), erasedModels(a.Deep),
		a.Steps, a.Seed, a.DeepSteps, a.Strict, a.SkipListed, a.Seeds,
	}
}

func erasedModels[P any](models []Named[P]) (out []Named[any]) {
	for _, m := range models {
		out = append(out, Named[any]{m.Name, *erased(m.World)})
	}
	return out
}
