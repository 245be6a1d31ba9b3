package assure

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/roundwalk"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/rule/explore"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/verdict"
)

// roundStepsMin replaces a lower Model.Steps. Each variant gets half the steps for each seed.
const roundStepsMin = 2000

// walkRounds implements WalkRounds.
func walkRounds(ctx context.Context, out io.Writer, s host.Spec[anyState], o host.CheckOptions) error {
	models := roundModels(s.Models, o.Long)
	if len(models) == 0 {
		return fmt.Errorf("%w: none of its %d models is to be checked", ErrSpec, len(s.Models))
	}
	for _, m := range models {
		if _, err := newWorld(s, m); err != nil {
			return err
		}
		if m.Protocol == nil {
			m.Protocol = s.Protocol
		}
		c := roundCheck{spec: s, model: m, out: out, seeds: max(o.Seeds, 1)}
		if err := c.run(ctx); err != nil {
			return readableError(err)
		}
	}
	return nil
}

// roundModels selects the models to walk by rounds, and gives them all rules. It prefers those that
// are walked anyway, can be partitioned and omit nothing.
func roundModels(all []host.Model[anyState], long bool) (models []host.Model[anyState]) {
	for i, m := range all {
		m.Name = cmp.Or(m.Name, fmt.Sprint("model ", i))
		if long || !m.Long {
			models = append(models, m)
		}
	}
	for _, unfit := range []func(host.Model[anyState]) bool{
		func(m host.Model[anyState]) bool { return m.Steps == 0 },
		func(m host.Model[anyState]) bool { return m.Members < 2 },
		func(m host.Model[anyState]) bool { return len(m.Omit) > 0 },
	} {
		if fit := slices.DeleteFunc(slices.Clone(models), unfit); len(fit) > 0 {
			models = fit
		}
	}
	for i := range models {
		m := &models[i]
		m.Omit, m.Steps = nil, max(m.Steps, roundStepsMin)
		if long {
			m.Steps *= longFactor
		}
	}
	return models
}

// roundCheck walks one model by rounds.
type roundCheck struct {
	spec  host.Spec[anyState]
	model host.Model[anyState]
	out   io.Writer
	seeds int

	total   roundwalk.Result
	stalled bool // as Spec.Listed expects
}

// variant is a model with other weights or versions. Members switch if from is below to.
type variant struct {
	weights  []consensus.Weight
	from, to uint32
}

// String names what differs from the plain model.
func (v variant) String() (s string) {
	if v.weights != nil {
		s = fmt.Sprintf(", weights %v", v.weights)
	}
	if v.from != v.to {
		return fmt.Sprintf("%s, switching from version %d to %d", s, v.from, v.to)
	}
	return fmt.Sprintf("%s, version %d", s, v.to)
}

// variants returns the variants for one seed.
func (c *roundCheck) variants(seed uint64) []variant {
	_, traits := c.model.Protocol.Describe()
	own, newest := c.model.Weights, traits.Version
	plain := variant{own, newest, newest}
	if traits.Log {
		return []variant{plain, plain} // a log has neither weights nor versions
	}
	random := rand.New(rand.NewPCG(seed, uint64(len(c.model.Name))))
	draw := func(shape uint64) []consensus.Weight { return modelWeights(random, shape, c.model, traits) }
	all := []variant{plain, {draw(0), newest, newest}, {draw(seed + 1), newest, newest}}
	for old := range newest {
		if old > 0 && old+1 == traits.StrictFrom && seed%2 == 0 {
			continue // this switch mostly changes the host, which a model leaves out
		}
		all = append(all, variant{own, old, old}, variant{own, old, newest}, variant{draw(seed), old, newest})
	}
	return all
}

func (c *roundCheck) run(ctx context.Context) error {
	printed := env.Now(ctx)
	progress := func(int) error {
		if now := env.Now(ctx); now.Sub(printed) >= progressInterval {
			fmt.Fprintf(c.out, "... %d walks by rounds so far: %s\n", c.total.Walks, c.model.Name)
			printed = now
		}
		return ctx.Err()
	}
	for seed := range uint64(c.seeds) {
		for i, v := range c.variants(seed) {
			m, err := c.build(v)
			if err != nil {
				return err
			}
			m.World.Progress = progress
			if err := c.walk(m, seed<<8|uint64(i)); err != nil {
				return cmp.Or(ctx.Err(), fmt.Errorf("%w: %s: %s, by rounds, seed %d%v: %w", explore.ErrNotAssured, m.World.Table.Name, c.model.Name, seed, v, err))
			}
		}
	}
	c.report(ctx)
	return nil
}

// excuse returns the reason why the model need not make progress, or "".
func (c *roundCheck) excuse() string {
	return cmp.Or(c.spec.Listed["progress in "+c.model.Name], c.spec.Listed["progress"])
}

func (c *roundCheck) walk(m *roundwalk.Model, seed uint64) error {
	if c.stalled {
		m.Goal = nil
	}
	switch err := m.Run(seed, (c.model.Steps+1)/2, &c.total); {
	case !errors.Is(err, roundwalk.ErrStuck):
		return err
	case c.excuse() == "" && c.total.Timed:
		return fmt.Errorf("%w: %w", ErrNoProgress, err)
	}
	c.stalled = true
	return c.walk(m, seed)
}

func (c *roundCheck) report(ctx context.Context) {
	r, name := c.total, c.model.Name
	line := fmt.Sprintf("%d walks by rounds, %d steps, %d seeds, %d decide once the network is timely", r.Walks, r.Steps, c.seeds, r.Live)
	if r.Switches > 0 {
		line += fmt.Sprintf(", %d switches of version", r.Switches)
	}
	note := func(extent verdict.Extent, what string) {
		fmt.Fprintf(c.out, "%s: %s\n", what, name)
		verdict.Note(ctx, extent, fmt.Sprintf("model %s: %s", name, what))
	}
	note(verdict.Walked, line)
	if r.CutOff > 0 {
		note(verdict.CutOff, fmt.Sprintf("%d walks by rounds end at a limit of the model", r.CutOff))
	}
	if r.Waiting > 0 {
		note(verdict.Expected, fmt.Sprintf("%d walks with very light members run out of timeouts, perhaps before such a member's turn", r.Waiting))
	}
	if c.stalled {
		note(verdict.Expected, fmt.Sprintf("no progress (%s)", cmp.Or(c.excuse(), "the rules have no timeouts")))
	}
}

// build returns a variant of the model. The protocol's invariants may assume equal
// weights unless a model has others. Elsewhere only the properties of the host are checked.
func (c *roundCheck) build(v variant) (*roundwalk.Model, error) {
	s, m := c.spec, c.model
	if v.from != v.to {
		s.Invariant, s.Lemmas = s.SwitchInvariant, nil
	}
	weighted := slices.ContainsFunc(s.Models, func(m host.Model[anyState]) bool { return m.Weights != nil })
	m.Weights = v.weights
	if v.weights != nil && !weighted {
		s.Invariant, s.Lemmas = nil, nil
	}
	setup := &roundSetup{variant: v, upgraded: make([]bool, m.Members)}
	w, err := buildWorld(s, m, setup)
	if err != nil {
		return nil, err
	}
	member := func(p any) *modelMember { return p.(*modelMember) }
	_, traits := m.Protocol.Describe()
	walked := &roundwalk.Model{
		World: rule.WrapWorld(w, func(m *modelMember) any { return m }, member), Roles: hostRoles(), Period: timeout, Lossy: traits.Log,
		Goal: func(tx *rule.Tx, ps []any) func() roundwalk.Outcome { return progressFrom(tx, each(ps, member)) },
	}
	walked.RareLeaders = hasLightMember(v.weights)
	if v.from != v.to {
		walked.World.Crashes = max(m.Crashes, 1) // otherwise the model would not keep persisted facts
		walked.Upgrade = func(process int, upgraded bool) { setup.upgraded[w.Peers[process]] = upgraded }
	}
	return walked, nil
}

// roundSetup adapts the model of a host to walks by rounds.
type roundSetup struct {
	variant
	upgraded []bool // by member: the version of its next instance
}
