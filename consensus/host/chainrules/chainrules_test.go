package chainrules_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/canon"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/chainrules"
	"github.com/synodkit/synod/consensus/internal/ruletest"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/rule/tabletest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func spec() host.Spec[*state] {
	return host.Spec[*state]{
		Protocol: config().Protocol(rules()...), Delays: 2, FaultyFacts: chainrules.FaultyFacts[*state](config(), "vote"),
		Invariant: chainrules.Invariant(func(tx *rule.Tx, s *state, view uint64) error {
			rival := len(s.Notarizes.Quorums(tx, view, s.NotarizeQuorum)) > 1
			if len(s.Finalizes.Quorums(tx, view, s.FinalizeQuorum)) > 0 && (rival || s.Nullified(tx, view)) {
				return fmt.Errorf("view %d is finalized, and has a rival or is nullified", view)
			}
			return nil
		}),
	}
}

func TestSimulations(t *testing.T) {
	suite := assure.Of(spec())
	require.NoError(t, suite.Latencies()["6 validators: 2 for a decision"](0).Err)
	for seed := range long.Seeds(1, 20) {
		require.NoError(t, suite.Networks()["twins and all"](seed).Err, "seed %d", seed)
	}
}

func TestModelNeedsTheSharedGuards(t *testing.T) {
	model := host.Model[*state]{Members: 6, Faulty: []rule.Peer{2}, Rounds: 3, Crashes: 1, SlowHost: true, Steps: 5_000}
	r := assure.Explore(spec(), model, "")
	require.NoError(t, r.Err)
	require.Positive(t, r.Goals)
	for guard, harm := range map[string]string{
		"nullification/quorum":                "without a quorum",
		"build/leader with work":              "others must refuse",
		"validate/notarized ancestors":        "its parent is not",
		"validate/skips only nullified views": "skips a view",
	} {
		model.Steps = 50_000
		require.ErrorContains(t, assure.Explore(spec(), model, guard).Err, harm, guard)
	}
}

// extended has one more pool.
type extended struct {
	*state
	hints *rule.Pool[uint64, bool]
}

func TestEachQuorumHasItsOwnWeightAndAllPoolsArePruned(t *testing.T) {
	hint := host.Facts("hint", host.Admission[uint64, bool]{View: chainrules.Position})
	c := config()
	c.Leader = func(host.Epoch, uint64) rule.Peer { return 4 }
	p := chainrules.Extend(c, func(space *rule.Space, s *state) extended { return extended{s, chainrules.NewPool(space, s, hint)} },
		rule.Embed(rules(), func(e extended) *state { return e.state })...)
	observer, err := assure.Epoch(p, 6, 6)
	require.NoError(t, err)
	first := chainrules.Block{}.Child(1, chain.Hash{1})
	second := first.Child(2, chain.Hash{2})
	var decided []any
	var hints [][]uint64
	require.NoError(t, tabletest.Run(p.Table(observer), observer.Self, func(m *tabletest.Member[extended]) {
		vote := func(b chainrules.Block, peers ...rule.Peer) {
			for _, peer := range peers {
				m.Receive(peer, tabletest.Fact("vote", peer, b.View, b), tabletest.Fact("hint", peer, b.View, true))
			}
		}
		vote(first, 0, 1, 2)
		m.Expect(rule.Host, host.Entered{View: host.View{Round: 2}, Leader: 4, Idle: true})
		m.Receive(4, tabletest.Fact("propose", rule.Peer(4), second.View, second))
		vote(second, 0, 1, 2, 3, 4)
		decided = m.Sent(rule.Host)
		for height := range uint64(2) {
			m.Receive(rule.Host, host.Applied{Height: height + 1})
			m.Do(func(tx *rule.Tx, e extended) { hints = append(hints, e.hints.Slots(tx)) })
		}
	}))
	proofs, cite := chainrules.NewProofs[chainrules.Block](), p.Facts[1].(*host.FactKind[uint64, chainrules.Block]).Cite(2, second)
	require.Equal(t, []any{proofs.Decision([]chainrules.Block{first, second}, cite), proofs.Decision([]chainrules.Block{second}, cite)}, decided)
	require.Equal(t, [][]uint64{{1, 2}, {2}}, hints)
}

func TestBadProofs(t *testing.T) {
	proofs, first := chainrules.NewProofs[chainrules.Block](), chainrules.Block{}.Child(1, chain.Hash{1})
	path := []chainrules.Block{first, first.Child(3, chain.Hash{2})}
	got, err := proofs.Path(proofs.Decision(path))
	require.NoError(t, err)
	require.Equal(t, path, got)
	for name, spoil := range map[string]func(*host.Decide){
		"height":    func(d *host.Decide) { d.Height++ },
		"body":      func(d *host.Decide) { d.Bodies[0][0]++ },
		"no body":   func(d *host.Decide) { d.Bodies = nil },
		"truncated": func(d *host.Decide) { d.Proof = d.Proof[:len(d.Proof)-1] },
		"no header": func(d *host.Decide) { d.Proof = canon.NewCodec(path).Append(nil, path[:0]) },
		"unlinked":  func(d *host.Decide) { *d = proofs.Decision([]chainrules.Block{first, first}) },
	} {
		d := proofs.Decision(path)
		spoil(&d)
		_, err := proofs.Path(d)
		require.ErrorIs(t, err, consensus.ErrCertificate, name)
	}
}

func TestAdmissionAndCertificates(t *testing.T) {
	c, b := config(), chainrules.Block{}.Child(1, chain.HashOf(ruletest.Body(1, chain.Hash{}, "x")))
	var blamed []error
	var heights []uint64
	require.NoError(t, ruletest.RunSolo(c.Protocol(rules()...), ruletest.Config(ruletest.Epoch(0, 1, 1, 1, 1, 1, 1)), func(s *ruletest.Solo) {
		s.Receive("a", ruletest.Fact(0, 2, b.View, b))
		s.Receive("b", ruletest.Fact(1, 2, b.View+1, b))
		s.Receive("c", ruletest.Fact(1, 2, b.View, chainrules.Block{View: 1, ParentView: 1}))
		var votes [][]byte
		for author := 1; author <= 5; author++ {
			votes = append(votes, ruletest.Fact(1, author, b.View, b))
		}
		proof := chainrules.NewProofs[chainrules.Block]().Decision([]chainrules.Block{b}).Proof
		for _, n := range []int{4, 5} {
			ruletest.Learn[uint64, chainrules.Block](s, 1, ruletest.Body(1, chain.Hash{}, "x"), proof, votes[:n]...)
			heights = append(heights, s.Status().Height)
		}
		blamed = s.Blamed
	}))
	require.Equal(t, []uint64{0, 1}, heights)
	require.Len(t, blamed, 4)
	for i, want := range []string{"whose leader is 1", "has a block of view 1", "view 1 on view 1", "the quorum is 5"} {
		require.ErrorContains(t, blamed[i], want)
	}
}

func TestNoWeightHasADefault(t *testing.T) {
	c := config()
	c.Finalize.Weight = nil
	require.PanicsWithValue(t, "chainrules: Config.Finalize needs a Pool and a Weight", func() { c.Protocol() })
}
