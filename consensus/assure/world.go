package assure

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// modelMember implements Member.
type modelMember struct {
	state anyState

	facts *factHost // one of the two is nil
	log   *logHost
	*ghost
}

// ghost is what the model of either host records about a member.
type ghost struct {
	self    rule.Peer
	outside *rule.Var[bool]   // it has left the model's bounds
	breach  *rule.Var[breach] // the first promise that it has broken by itself
}

// breach is an error in a form that a state can hold.
type breach struct {
	Kind property
	What string
}

// String is empty if nothing is broken, which keeps it out of counterexamples.
func (b breach) String() string { return b.What }

type property uint8

const (
	agreement property = iota
	validity
	contract
	linearizability
)

func (g *ghost) fail(tx *rule.Tx, kind property, format string, args ...any) {
	if g.breach.Get(tx).What == "" {
		g.breach.Set(tx, breach{kind, fmt.Sprintf(format, args...)})
	}
}

func (g *ghost) err(tx *rule.Tx) error {
	b := g.breach.Get(tx)
	if b.What == "" {
		return nil
	}
	return fmt.Errorf("%w: %v %s", [...]error{ErrDisagreement, ErrInvalid, ErrContract, ErrNotLinearizable}[b.Kind], g.self, b.What)
}

// within notes that the member has left the model if n exceeds a limit that is not 0.
func (g *ghost) within(tx *rule.Tx, n, limit uint64) {
	if limit > 0 && n > limit {
		g.outside.Set(tx, true)
	}
}

func (g *ghost) tell(tx *rule.Tx, m any) { tx.Inject(rule.Host, g.self, m) }

func (m *modelMember) Decided(tx *rule.Tx) uint64 {
	if m.log != nil {
		return uint64(len(m.log.committed.Get(tx)))
	}
	if ds := m.facts.decided.Get(tx); len(ds) > 0 {
		return ds[len(ds)-1].Height
	}
	return 0
}

func each[A, B any](as []A, f func(A) B) []B {
	bs := make([]B, len(as))
	for i, a := range as {
		bs[i] = f(a)
	}
	return bs
}

func (m *modelMember) rulesState() anyState { return m.state }
func statesOf(ms []*modelMember) []anyState { return each(ms, (*modelMember).rulesState) }

const (
	defaultStates   = 50_000
	modelMembersMax = 16
	requestsMax     = 60
)

func newWorld(s host.Spec[anyState], m host.Model[anyState]) (rule.World[*modelMember], error) {
	return buildWorld(s, m, nil)
}

// buildWorld returns a world for walks by rounds, or for package explore if rounds is nil.
func buildWorld(s host.Spec[anyState], m host.Model[anyState], rounds *roundSetup) (rule.World[*modelMember], error) {
	w := rule.World[*modelMember]{
		Faulty: m.Faulty, Crashes: m.Crashes, StatesMax: cmp.Or(m.States, defaultStates), MessagesMax: math.MaxUint16,
		Turns: m.Turns, Unbatched: m.Steps == 0, Once: m.Once, Unsynced: m.Unsynced, UntrackedTimers: m.UntrackedTimers,
		PromptHost: true, Moves: rule.Embed(m.Moves, statesOf),
	}
	if m.Steps > 0 {
		w.MessagesMax = 1024 // ends a walk, whose steps get slower with every message that may be repeated
	}
	if m.Protocol != nil {
		s.Protocol = m.Protocol
	}
	err := validate(m)
	for p := rule.Peer(0); err == nil && int(p) < m.Members; p++ {
		if !slices.Contains(m.Faulty, p) {
			w.Peers = append(w.Peers, p)
		}
	}
	if err == nil {
		switch p := s.Protocol.(type) {
		case host.Family[anyState]:
			err = modelFacts(&w, p, s, m, rounds)
		case host.LogFamily[anyState]:
			err = modelLog(&w, p, m, rounds != nil)
		default:
			err = fmt.Errorf("the protocol is a %T, want a host.Family or a host.LogFamily with the state type of the Spec", p)
		}
	}
	if err == nil {
		err = omit(&w.Table, m.Omit)
	}
	if err != nil {
		return w, fmt.Errorf("%w: model %q: %w", ErrSpec, m.Name, err)
	}
	addProperties(&w, s, m)
	return w, nil
}

func validate(m host.Model[anyState]) error {
	requests := []int{m.Commands, m.Reads, m.Changes, m.Transfers, m.Compactions}
	switch {
	case m.Members < 1 || m.Members > modelMembersMax:
		return fmt.Errorf("it has %d Members, want 1 to %d", m.Members, modelMembersMax)
	case len(m.Faulty) >= m.Members || len(m.Faulty) > 0 && slices.Max(m.Faulty) >= rule.Peer(m.Members):
		return fmt.Errorf("its Faulty are %v, want fewer than all of %d members", m.Faulty, m.Members)
	case m.Weights != nil && len(m.Weights) != m.Members:
		return fmt.Errorf("it has %d Weights for %d Members", len(m.Weights), m.Members)
	case m.Joiners < 0 || m.Joiners >= m.Members:
		return fmt.Errorf("it has %d Joiners, want 0 to %d", m.Joiners, m.Members-1)
	case min(m.Crashes, m.Steps, m.States) < 0:
		return fmt.Errorf("it has %d Crashes, %d Steps and %d States, want none below 0", m.Crashes, m.Steps, m.States)
	case slices.Min(requests) < 0 || slices.Max(requests) > requestsMax:
		return fmt.Errorf("its numbers of requests are %v, want 0 to %d", requests, requestsMax)
	case m.Changes > 0 && m.Reads == 0:
		return errors.New("it has Changes without Reads")
	}
	return nil
}

func omit(t *rule.Table[*modelMember], prefixes []string) error {
	for _, prefix := range prefixes {
		before := len(t.Rules)
		t.Rules = slices.DeleteFunc(t.Rules, func(r rule.Rule[*modelMember]) bool { return strings.HasPrefix(r.Name(), prefix) })
		if len(t.Rules) == before {
			return fmt.Errorf("it omits %q, and no rule begins so", prefix)
		}
	}
	return nil
}

// hostedTable runs the table that which selects for a member, beside the host that addHost declares.
func hostedTable(name string, tables []rule.Table[anyState], which func(rule.Peer) int, addHost func(*rule.Space, *modelMember)) (rule.Table[*modelMember], error) {
	rules, err := rule.Select(each(tables, func(t rule.Table[anyState]) []rule.Rule[*modelMember] {
		return rule.Embed(t.Rules, (*modelMember).rulesState)
	}),
		func(m *modelMember) int { return which(m.self) })
	return rule.Table[*modelMember]{Name: name, Rules: rules, New: func(s *rule.Space) *modelMember {
		m := &modelMember{state: tables[which(s.Self())].New(s)}
		m.ghost = &ghost{s.Self(), rule.History(s, "host.outside", false), rule.History(s, "host.breach", breach{})}
		addHost(s, m)
		return m
	}}, err
}

// addProperties adds the protocol's own properties to those of the host's model.
func addProperties(w *rule.World[*modelMember], s host.Spec[anyState], m host.Model[anyState]) {
	shared := w.Invariant
	w.Invariant = func(tx *rule.Tx, ms []*modelMember) error {
		for _, member := range ms {
			if err := member.err(tx); err != nil {
				return err
			}
		}
		if err := shared(tx, ms); err != nil || s.Invariant == nil {
			return err
		}
		return s.Invariant(tx, statesOf(ms))
	}
	w.Bound = func(tx *rule.Tx, ms []*modelMember) bool {
		return !slices.ContainsFunc(ms, func(m *modelMember) bool { return m.outside.Get(tx) }) && (m.Bound == nil || m.Bound(tx, statesOf(ms)))
	}
	if s.Lemmas != nil {
		w.Lemmas = func(tx *rule.Tx, ms []*modelMember) error { return s.Lemmas(tx, statesOf(ms)) }
	}
	if m.Goal != nil {
		w.Goal = func(tx *rule.Tx, ms []*modelMember) bool { return m.Goal(tx, statesOf(ms)) }
	}
}

// option is one way in which a move can act on a member.
type option[H, B any] struct {
	host H
	what B
}

// String names the member and the argument.
func (o option[H, B]) String() string { return fmt.Sprintf("%v %+v", o.host, o.what) }

// String is the member's name.
func (g *ghost) String() string { return g.self.String() }

// move is a step of one member's host, for each of its options.
func move[H, B any](name string, options func(h H, tx *rule.Tx, all []H) []B, do func(h H, tx *rule.Tx, all []H, what B)) rule.Rule[[]H] {
	return rule.For(name, func(tx *rule.Tx, all []H) (os []option[H, B]) {
		for _, h := range all {
			for _, what := range options(h, tx, all) {
				os = append(os, option[H, B]{h, what})
			}
		}
		return os
	}, func(*rule.Tx, []H, option[H, B]) bool { return true },
		func(tx *rule.Tx, all []H, o option[H, B]) { do(o.host, tx, all, o.what) })
}

func onlyIf[T any](ok bool, x T) []T {
	if ok {
		return []T{x}
	}
	return nil
}
