package assure

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/rule/explore"
)

const longFactor = 10

// checkRules checks all models of a specification, and their mutants.
func checkRules(ctx context.Context, out io.Writer, s host.Spec[anyState], o host.CheckOptions) error {
	a := explore.Assurance[*modelMember]{Listed: s.Listed, Strict: true, Seeds: o.Seeds, DeepSteps: map[string]int{}}
	scale := 1
	if o.Long {
		scale = longFactor
	}
	for i, m := range s.Models {
		w, err := newWorld(s, m)
		if err != nil {
			return err
		}
		a.Name, w.StatesMax = w.Table.Name, scale*w.StatesMax
		switch n := (explore.Named[*modelMember]{Name: cmp.Or(m.Name, fmt.Sprint("model ", i)), World: w}); {
		case m.Long && !o.Long:
		case m.Steps > 0:
			if _, taken := a.DeepSteps[n.Name]; taken { // steps are looked up by name
				n.Name = fmt.Sprintf("%s (model %d)", n.Name, i)
			}
			a.Deep, a.DeepSteps[n.Name] = append(a.Deep, n), scale*m.Steps
		default:
			a.Worlds = append(a.Worlds, n)
		}
	}
	if len(a.Worlds)+len(a.Deep) == 0 {
		return fmt.Errorf("%w: none of its %d models is to be checked", ErrSpec, len(s.Models))
	}
	if _, isLog := s.Protocol.(host.LogFamily[anyState]); !isLog {
		a.Listed = withEntry(a.Listed, "Unsynced", "(a model with facts cannot lose unsynced writes; the simulations do)")
	}
	if o.Drop == "" {
		if err := walkRounds(ctx, out, s, o); err != nil {
			return err
		}
	}
	return readableError(a.Run(ctx, readableWriter{out}, o.Drop))
}

func withEntry(m map[string]string, key, value string) map[string]string {
	out := map[string]string{key: value}
	maps.Copy(out, m)
	return out
}

func exploreModel(s host.Spec[anyState], m host.Model[anyState], without string) (r explore.Result) {
	w, c, err := mutant(s, m, without)
	switch {
	case err != nil:
		return explore.Result{Err: err}
	case m.Steps > 0:
		r = explore.WalkWithout(w, 0, m.Steps, c.Rule, c.Name)
	default:
		r = explore.Without(w, c.Rule, c.Name)
	}
	if errors.Is(r.Err, explore.ErrNoConjunct) {
		r.Err = fmt.Errorf("%w: %w", ErrSpec, r.Err)
	}
	r.Err = readableError(r.Err)
	return r
}

// mutant returns a world and the conjunct to delete in it. The names of both may contain a slash.
func mutant(s host.Spec[anyState], m host.Model[anyState], without string) (w rule.World[*modelMember], c explore.Conjunct, err error) {
	if w, err = newWorld(s, m); err != nil || without == "" {
		return w, c, err
	}
	names := each(w.Table.Rules, rule.Rule[*modelMember].Name)
	for _, name := range slices.Sorted(slices.Values(names)) {
		if rest, ok := strings.CutPrefix(without, name+"/"); ok {
			c = explore.Conjunct{Rule: name, Name: rest}
		}
	}
	if c.Name == "" {
		err = fmt.Errorf("%w: %q is not RULE/CONJUNCT; the rules are %q", ErrSpec, without, names)
	}
	return w, c, err
}
