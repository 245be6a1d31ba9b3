package mysticeti

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/internal/dag"
	"github.com/synodkit/synod/consensus/internal/dagtest"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) {
	long.CollectLess()
	registrytest.NoLeaks(m)
}

func TestHarness(t *testing.T) { dagtest.Verify(t, Spec()) }

// deliver gives a replica a header with a quorum of echoes, so that it may accept a rival too.
func deliver(r *dagtest.Replica, h dag.Signed) {
	r.Receive(h)
	for by := range rule.Peer(3) {
		r.Receive(echo{Author: by, Slot: dag.RefOf(h)})
	}
}

// observe shows an observer each header twice.
func observe(t *testing.T, s dag.Shape, headers []dag.Signed) *dagtest.Replica {
	e := dagtest.Epoch(t, 4, 4)
	e.Version = 1
	r := dagtest.Start(t, family(s), e)
	for _, h := range slices.Concat(headers, headers) {
		require.NoError(t, dag.CheckHeader(e, h))
		deliver(r, h)
	}
	return r
}

// The situations of the base, multi and pipelined committer tests in MystenLabs/mysticeti. Each DAG
// begins at the first round with leaders, whose first is b. Repeating the headers stands for
// idempotence, and reversing them for direct_commit_late_call.
func TestCommitterScenarios(t *testing.T) {
	full := dagtest.Full
	for _, c := range []struct{ name, dag, base, multi, pipelined, rule string }{
		{"no_genesis_commit", "abcd; abcd", "", "", "", ""},
		{"direct_commit", "abcd" + full(2), "3b", "3b 3c 3d", "1b", "DirectCommit"},
		{"multiple_direct_commit", "abcd" + full(5), "3b | 6c", "3b 3c 3d | 6c 6d 6a", "1b | 2c | 3d | 4a", "DirectCommit"},
		{"no_leader", "acd" + full(2), "", "3c 3d", "", "DirectSkip"},
		{"direct_skip", "abcd; abcd:acd; abcd", "", "3c 3d", "", "DirectSkip"},
		{"undecided", "abcd; a bc:acd; abcd", "", "", "", ""},
		{"indirect_commit", "abcd; abc d:acd; ab:abc cd:abd" + full(4), "3b | 6c", "3b 3c 3d | 6c 6d 6a", "1b | 3d | 4a | 5b", "IndirectDecide"},
		{"indirect_skip", "abcd; ab cd:acd" + full(4), "6c", "3c 3d | 6c 6d 6a", "2c | 3d | 4a", "IndirectDecide"},
	} {
		for _, v := range []struct {
			leaders, period int
			want            string
		}{{1, 3, c.base}, {3, 3, c.multi}, {1, 1, c.pipelined}} {
			s := shape(v.leaders)
			s.Period = uint64(v.period)
			headers := dagtest.Parse(strings.Repeat("abcd;", v.period-1) + c.dag)
			for range 2 {
				r := observe(t, s, headers)
				require.Equal(t, v.want, r.Leaders(), "%s, %+v", c.name, v)
				require.Equal(t, c.rule, decidedBy(r, 'b', v.period), "%s, %+v", c.name, v)
				slices.Reverse(headers)
			}
		}
	}
}

// decidedBy returns the rule that has decided a slot, or "".
func decidedBy(r *dagtest.Replica, leader rune, round int) string {
	for _, fired := range r.Fired {
		if name, ok := strings.CutSuffix(fired, fmt.Sprintf(" p%d/%d", leader-'a', round)); ok {
			return name
		}
	}
	return ""
}

// The paper's example with four leaders per round, as out.itf.json of informalsystems/mysticeti-spec
// decides it. Its member 0 is b here. Its fourth round begins with another leader than ours, but that one
// is skipped and all of the round have the same parents, so the anchor makes no difference.
func TestPaperExample(t *testing.T) {
	r := observe(t, shape(4), dagtest.Parse("abcd; b:bcd c:bca da:bda; b:bcd c:bca a; abcd; bda:bda c; b cd:cda"))
	require.Equal(t, "1b 1d 1a", r.Leaders())
	const commit, skip, indirect = "DirectCommit", "DirectSkip", "IndirectDecide"
	for i, rules := range [][4]string{
		{indirect, commit, indirect, indirect}, {"", commit, commit, ""}, {commit, commit, commit, skip}, {commit, commit, skip, commit}, {}, {},
	} {
		for member, want := range rules {
			require.Equal(t, want, decidedBy(r, 'a'+rune(member), i+1), "member %d, round %d", member, i+1)
		}
	}
}

func TestEquivocationAndWeakLinks(t *testing.T) {
	for _, c := range []struct{ name, dag, order string }{
		{"the block with the votes commits", "abBcd; a bcd:aBcd; abcd", "1B"},
		{"votes for two blocks do not add up", "abBcd; ab cd:aBcd; abcd", ""},
		{"two certificates of one member count once", "abcd; abcd; adD", ""},
		{"two refusals of one member count once", "abcd; adD:acd bc" + dagtest.Full(2), ""},
		{"one certificate outside the anchor's history", "abcd; abc d:acd; b acd:acd; abcd:acd; abcd; abcd", "1a 1b 1c 1d 2c | 2a 2d 3d | 3a 3c 4a"},
		{"a late block is ordered by a weak link", "abcd; bcd:bcd; bcd:abcd; bcd; bcd", "1b | 1c 1d 2c | 1a 2b 2d 3d"},
	} {
		require.Equal(t, c.order, observe(t, shape(1), dagtest.Parse(c.dag)).Order(), c.name)
	}
}

func TestRandomDAGsHaveOneOrder(t *testing.T) {
	for seed := range long.Seeds(4, 2000) {
		dagtest.SameOrder(t, WithLeaders(1+int(seed%4)), seed, true, deliver)
	}
}
