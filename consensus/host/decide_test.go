package host

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/internal/bodies"
	"github.com/synodkit/synod/consensus/host/internal/decisions"
	"github.com/synodkit/synod/consensus/host/internal/gate"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/consensus/rule"
)

// firstDecider returns the decider of an empty chain. Member "a" has a weight of 50 out of 60, and "c" has 7.
func firstDecider(t *testing.T) *decider {
	p, set, report := emptyChain(t)
	report.log.ExtendDigests([]chain.Hash{{}})
	return &decider{
		family: p, witness: 5, gate: gate.New(gate.Config{Members: report.log.Tip().Members(), Pools: 1}),
		bodies: set, log: report.log, report: report, replan: new(planFlag), decides: map[uint64]Decide{},
	}
}

func TestRulesWithoutMergesDecideExactlyOneBody(t *testing.T) {
	for _, count := range []int{0, 2} {
		err := firstDecider(t).decide(Decide{Height: 1, Bodies: make([]chain.Hash, count)})
		require.ErrorIs(t, err, rule.ErrBroken)
		require.ErrorContains(t, err, "without Traits.Merges")
	}
}

func TestDecisionThatCannotBeStoredIsNotMade(t *testing.T) {
	for _, c := range []struct {
		bodies, bytes int
		want          error
	}{{wire.ListMax, 1, nil}, {wire.ListMax + 1, 1, rule.ErrBroken}, {1, decisions.BytesMax, rule.ErrBroken}} {
		d := firstDecider(t)
		b := d.bodies.Add(&bodies.Body{Raw: make([]byte, c.bytes)})
		_, err := d.certify(Decide{Height: 1, Bodies: slices.Repeat([]chain.Hash{b.Hash}, c.bodies)})
		require.ErrorIs(t, err, c.want, "%+v", c)
	}
}

func TestDecisionMustFitWhatWasDecidedAndComputedHere(t *testing.T) {
	check := func(spoil func(*decider, *bodies.Body)) error {
		c := firstDecider(t)
		b := bodies.Encode(c.family.Format, wire.Body{Height: 1, StateLag: 1})
		c.decides[1] = Decide{Height: 1, Bodies: []chain.Hash{b.Hash}}
		spoil(c, b)
		return c.checkFit(&decisions.Decision{Decision: wire.Decision{Height: 1}, Decoded: []*bodies.Body{b}})
	}
	require.NoError(t, check(func(*decider, *bodies.Body) {}))
	for _, c := range []struct {
		want  string
		spoil func(*decider, *bodies.Body)
	}{
		{"lost: height 1:", func(c *decider, _ *bodies.Body) { c.decides[1].Bodies[0][0]++ }},
		{"does not extend", func(_ *decider, b *bodies.Body) { b.Malformed = ErrMessage }},
		{"does not extend", func(_ *decider, b *bodies.Body) { b.Height++ }},
		{"does not extend", func(_ *decider, b *bodies.Body) { b.Parent[0]++ }},
		{"EndsEpoch was true", func(_ *decider, b *bodies.Body) { b.Void = true }},
		{"its state after height 0", func(_ *decider, b *bodies.Body) { b.State[31]++ }},
	} {
		err := check(c.spoil)
		require.ErrorIs(t, err, ErrForked, c.want)
		require.ErrorContains(t, err, c.want)
	}
}

func TestReplicaOfADAGYieldsOnlyToTheStateOfTheLargerSide(t *testing.T) {
	for id, want := range map[consensus.ID]error{"c": nil, "a": ErrDiverged} {
		c := firstDecider(t)
		c.family.shape = dagShape{}
		b := c.bodies.Add(bodies.Encode(c.family.Format, wire.Body{State: chain.Hash{31: 1}}))
		vertex := &gate.Fact{Kind: new(gate.Kind), Signed: gate.Signed{Bodies: []chain.Hash{b.Hash}}}
		vertex.Author, _ = c.log.Tip().Members().Index(id)
		c.gate.Add(vertex)
		require.ErrorIs(t, c.checkFit(new(decisions.Decision)), want, id)
	}
}

func TestReplicaHasDivergedOnceMostMembersSendDecisionsThatItRefuses(t *testing.T) {
	c, d := firstDecider(t), new(decisions.Decision)
	require.NoError(t, c.countRefused("stranger", d, ErrRefused))
	require.NoError(t, c.countRefused("c", d, ErrRefused))
	require.NoError(t, c.countRefused("a", &decisions.Decision{Decision: wire.Decision{Epoch: wire.InEra(0, 1)}}, ErrRefused), "another era")
	require.ErrorIs(t, c.countRefused("a", d, ErrRefused), ErrDiverged)
}

func TestMembersVouchOnlyForABareNextDecision(t *testing.T) {
	for name, d := range map[string]wire.Decision{
		"valid": {Height: 1}, "another height": {Height: 2}, "another epoch": {Height: 1, Epoch: 1}, "padded": {Height: 1, Proof: []byte{1}},
	} {
		c := firstDecider(t)
		d.Bodies = [][]byte{c.family.Format.EncodeBody(wire.Body{Height: 1})}
		heavy, _ := c.log.Tip().Members().Index("a")
		c.countVoucher(heavy, c.family.Format.EncodeDecision(d))
		require.Equal(t, name == "valid", c.decided(), name)
	}
}
