package assure

import (
	"context"
	"fmt"
	"io"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/opaque"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/rule/explore"
)

// The models are compiled once, for anyState. The generic API only converts to and from it.

// anyState holds the state of a member's rules. No caller's protocol has this type by accident.
type anyState any

func box[P any](p P) anyState { return p }

func unbox[P any](state anyState) P {
	p, _ := state.(P)
	return p
}

func eraseSpec[P any](s host.Spec[P]) host.Spec[anyState] {
	return opaque.WrapSpec(s, box[P], unbox[P])
}

func eraseModel[P any](m host.Model[P]) host.Model[anyState] {
	return opaque.WrapModel(m, box[P], unbox[P])
}

// Of returns the checks of a specification.
func Of[P any](s host.Spec[P]) Suite { return newSuite(s.Protocol, eraseSpec(s)) }

// Explore searches or walks one model. If without is not empty, it names a conjunct to delete first,
// as RULE/CONJUNCT: a test shows that way that a known bug returns without its guard. A conjunct
// that the model never evaluates gives [ErrSpec].
func Explore[P any](s host.Spec[P], m host.Model[P], without string) (r explore.Result) {
	return exploreModel(eraseSpec(s), eraseModel(m), without)
}

// WalkRounds walks a specification's models round by round, with partitions, crashes, other weights
// and members that switch their rule version. After each walk the network becomes timely and the
// faulty fall silent. It returns [ErrNoProgress] unless all correct members then decide again.
//
// The Rules of [Of] include this check. It uses only the Seeds and Long of o, and prints its results to w.
func WalkRounds[P any](ctx context.Context, w io.Writer, s host.Spec[P], o host.CheckOptions) error {
	return walkRounds(ctx, w, eraseSpec(s), o)
}

// Member is a correct member in a model: the state of its rules, and a model of its host.
type Member[P any] struct {
	State P

	untyped untypedMember
}

// untypedMember hides the generic fields of a modelMember from importers.
type untypedMember interface {
	fmt.Stringer
	Decided(tx *rule.Tx) uint64
	rulesState() anyState
}

func typedMember[P any](m untypedMember) *Member[P] { return &Member[P]{unbox[P](m.rulesState()), m} }

// Decided returns the highest height that the member's rules have decided, or for a log the highest
// index that it has known to be committed.
func (m *Member[P]) Decided(tx *rule.Tx) uint64 { return m.untyped.Decided(tx) }

// String is the member's name.
func (m Member[P]) String() string { return m.untyped.String() }

// Script is a model in which a test chooses the steps, to replay a scenario from a paper or a bug
// report. Steps are described as in counterexamples: "p0 vote <1x>", "p1 CRASH", "move propose p0".
// A broken property is an *explore.Violation with all steps so far.
type Script[P any] struct{ untyped untypedScript }

// untypedScript hides the generic fields of a script from importers.
type untypedScript interface {
	fmt.Stringer
	Step(prefix string, words ...string) error
	Reach(goal func() bool, members ...rule.Peer) error
	members() (*rule.Tx, []untypedMember)
}

// NewScript begins a scenario. without is as for [Explore].
func NewScript[P any](s host.Spec[P], m host.Model[P], without string) (*Script[P], error) {
	sc, err := newScript(eraseSpec(s), eraseModel(m), without)
	if sc == nil {
		return nil, err
	}
	return &Script[P]{sc}, err
}

// Members returns the correct members and a Tx to read them with. They are valid until the next step.
func (s *Script[P]) Members() (*rule.Tx, []*Member[P]) {
	tx, members := s.untyped.members()
	return tx, each(members, typedMember[P])
}

// String lists the steps so far.
func (s *Script[P]) String() string { return s.untyped.String() }

// Step makes the first possible step whose description begins with prefix and contains all the words.
// If there is none, the error wraps [ErrNoStep] and lists the possible steps.
func (s *Script[P]) Step(prefix string, words ...string) error {
	return s.untyped.Step(prefix, words...)
}

// Reach takes a shortest way to a state in which goal holds or a property is broken. Only the given
// members take steps, or all if none is given; there are no crashes and no moves. It returns
// [ErrNoStep] if there is no way within the model's bounds and number of states.
func (s *Script[P]) Reach(goal func(*rule.Tx, []*Member[P]) bool, members ...rule.Peer) error {
	return s.untyped.Reach(func() bool { return goal(s.Members()) }, members...)
}
