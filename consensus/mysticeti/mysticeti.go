package mysticeti

import (
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/dag"
	"github.com/synodkit/synod/consensus/internal/opaque"
	"github.com/synodkit/synod/consensus/rule"
)

const defaultLeaders = 2

// State is one replica's state in one epoch. It belongs to the rules.
type State opaque.State

// state holds the cells of a State.
type state struct {
	dag *dag.State

	claims   *rule.Pool[position, chain.Hash] // the digest of the claimant's first block there
	echoes   *rule.Pool[dag.Ref, struct{}]
	firsts   *rule.Var[dag.Graph] // the first block received of each author and round
	disputes *rule.Var[[]dispute]
	floor    *rule.Var[uint64] // the round below which all four are forgotten
}

func shared(s *state) *dag.State { return s.dag }

// Protocol returns Mysticeti with two leaders per round. Its name is "mysticeti".
func Protocol() host.Family[*State] { return WithLeaders(defaultLeaders) }

// WithLeaders returns Mysticeti with n leaders per round, or all members if there are fewer. More
// leaders commit more blocks in three delays, but each round waits for the slowest. Unless n is 2 it is
// a protocol of its own, such as "mysticeti-3". WithLeaders panics if n is not positive.
//
//go:noinline
func WithLeaders(n int) host.Family[*State] {
	if n < 1 {
		panic(fmt.Sprintf("mysticeti: %d leaders per round, the least is 1", n))
	}
	return opaque.Family[State](family(shape(n)))
}

func shape(leaders int) dag.Shape {
	s := dag.Shape{Name: "mysticeti", Period: 1, Leaders: leaders, Wave: 3, Jump: 3, Depth: 16, Supports: certifies, HasVotes: hasVotes}
	if leaders != defaultLeaders {
		s.Name = fmt.Sprint(s.Name, "-", leaders)
	}
	return s
}

func family(s dag.Shape) host.Family[*state] {
	claim, echo := claimKind(), echoKind()
	s.Vouchers = func(r dag.Ref) host.Citation { return echo.Cite(r, struct{}{}) }
	p := dag.New(s)
	return dag.Family(p, shared, func(e host.Epoch) rule.Table[*state] {
		return rule.Table[*state]{
			Name: p.Name,
			New: func(space *rule.Space) *state {
				s := &state{
					dag: p.NewState(space, e), claims: claim.Pool(space, e), echoes: echo.Pool(space, e),
					firsts:   rule.Volatile[dag.Graph](space, "first blocks", nil),
					disputes: rule.Volatile[[]dispute](space, "disputes", nil),
					floor:    rule.Volatile(space, "floor", uint64(0)),
				}
				s.dag.OnHeader, s.dag.OnPrune = s.noteBlock, s.forgetDisputes
				return s
			},
			Rules: dag.Rules(shared, ruleClaim(), ruleEcho(), ruleAddBlock(), ruleDirectCommit(), ruleDirectSkip(), ruleIndirectDecide()),
		}
	}, claim, echo)
}

// Spec returns what package assure verifies of [Protocol].
//
//go:noinline
func Spec() host.Spec[*State] { return opaque.Spec[State](newSpec()) }

func newSpec() host.Spec[*state] {
	s := dag.Spec(family(shape(defaultLeaders)), shared)
	headers := s.FaultyFacts
	s.FaultyFacts = func(e host.Epoch, m host.Model[*state]) []rule.FaultyFacts {
		return append(headers(e, m), rule.MaySay[position, chain.Hash]("claim")) // correct members claim the blocks that matter
	}
	s.Delays = 3
	s.Listed["AddBlock/first or echoed"] = "liveness: see TestOnlyTheFirstBlockIsAcceptedWithoutEchoes"
	s.Listed["forget echo"] = "(liveness: the echo is repeated after a restart)"
	return s
}
