package consensus_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/internal/long"
)

// churn is a participant with a fifth of the stake, beside correct members of equal weight.
type churn struct {
	correct int
	unit    weight // the participant's stake for each correct member
	own     int    // the keys among which it moves its stake
	stay    int    // heights between two moves
	dust    int    // further keys of weight 1
	wave    int    // heights after which it replaces those
	sheds   bool   // it replaces each of its own keys that has led
}

// turns returns how many of 1000 turns the participant gets, and the fewest of any correct member.
func (c churn) turns(t *testing.T, prepare func(consensus.Rotation) consensus.Rotation) (taken, fewest int) {
	own := make([]consensus.ID, c.own)
	for i := range own {
		own[i] = consensus.ID(fmt.Sprint("a", i))
	}
	correct := make([]consensus.Member, c.correct)
	for i := range correct {
		correct[i] = consensus.Member{ID: consensus.ID(fmt.Sprint("correct", i)), Weight: 4 * c.unit}
	}
	led := map[consensus.ID]int{}
	setAt := func(height int) *consensus.Set {
		var members []consensus.Member
		for i := range own {
			if c.sheds && led[own[i]] > 0 {
				own[i] = consensus.ID(fmt.Sprint("a", i, "/", height))
			}
			members = append(members, consensus.Member{ID: own[i], Weight: 1})
		}
		members[height/c.stay%c.own].Weight = weight(c.correct) * c.unit
		for i := range c.dust {
			members = append(members, consensus.Member{ID: consensus.ID(fmt.Sprint("b", i, "/", height/c.wave)), Weight: 1})
		}
		set, err := consensus.NewSet(append(members, correct...)...)
		require.NoError(t, err)
		return set
	}
	r := prepare(setAt(0).Rotation())
	for height := range 1000 {
		r = r.Change(setAt(height + 1))
		leader := r.Set().At(r.Leader()).ID
		led[leader]++
		if !strings.HasPrefix(string(leader), "correct") {
			taken++
		}
	}
	fewest = 1000
	for _, m := range correct {
		fewest = min(fewest, led[m.ID])
	}
	return taken, fewest
}

func TestChurnOfKeysCapturesNoStrictTurns(t *testing.T) {
	patterns := []churn{{correct: 16, unit: 125_000, own: 8, stay: 1, dust: 100, wave: 1}}
	taken, _ := patterns[0].turns(t, func(r consensus.Rotation) consensus.Rotation { return r })
	require.Greater(t, taken, 900, "without Strict")

	random := rand.New(rand.NewPCG(1, 1))
	for range long.N(30, 1000) {
		patterns = append(patterns, churn{
			correct: 2 + random.IntN(60), unit: 1 << (17 + random.IntN(35)), own: 1 << random.IntN(7), stay: 1 + random.IntN(7),
			dust: random.IntN(60), wave: 1 + random.IntN(4), sheds: random.IntN(2) == 0,
		})
	}
	most := 0
	for _, c := range patterns {
		taken, fewest := c.turns(t, consensus.Rotation.Strict)
		require.LessOrEqual(t, taken, 220, "%+v", c)
		require.GreaterOrEqual(t, fewest, 800/c.correct-1, "%+v", c)
		most = max(most, taken)
	}
	t.Log("at most", most, "of 1000 turns")
}

// greedyTurns returns how many of the first 1000 turns, and of the next 2000, a fifth of the stake gets if it
// always moves to the best of many keys. It begins spread over some of them. If late is set, all members
// join a rotation that is already strict.
func greedyTurns(t *testing.T, correct, spread int, late bool) (first, next int) {
	const own, unit = 200, 1 << 20
	members := make([]consensus.Member, own+correct)
	for i := range members {
		members[i] = consensus.Member{ID: consensus.ID(fmt.Sprintf("key%03d", i)), Weight: 4 * unit}
	}
	stakeOn := func(from, keys int) *consensus.Set {
		for i := range own {
			members[i].Weight = 1
		}
		for i := range keys {
			members[from+i].Weight = weight(correct * unit / keys)
		}
		set, err := consensus.NewSet(members...)
		require.NoError(t, err)
		return set
	}
	r := stakeOn(0, spread).Rotation().Strict()
	if late {
		r = weighted(t, 1).Rotation().Strict().Change(r.Set())
	}
	for turn := range 3000 {
		priorities := r.Priorities()[:own]
		r = r.Change(stakeOn(slices.Index(priorities, slices.Max(priorities)), 1))
		switch {
		case r.Leader() >= own:
		case turn < 1000:
			first++
		default:
			next++
		}
	}
	return first, next
}

// In a large set, 1000 turns are only a few laps, so it matters who comes first in a lap. That lead does not grow.
func TestPreparedKeysCaptureNoTurnsInLargeSets(t *testing.T) {
	long.SkipUnlessWide(t)
	for _, test := range []struct {
		correct, spread int
		late            bool
		most            int
	}{
		{correct: 100, spread: 1, most: 202},
		{correct: 300, spread: 1, most: 202},
		{correct: 100, spread: 25, most: 220},
		{correct: 300, spread: 75, most: 260},
		{correct: 100, spread: 1, late: true, most: 220},
		{correct: 300, spread: 1, late: true, most: 270},
	} {
		first, next := greedyTurns(t, test.correct, test.spread, test.late)
		t.Logf("%+v: %d of the first 1000 turns, %d of the next 2000", test, first, next)
		assert.LessOrEqual(t, first, test.most, "%+v", test)
		assert.LessOrEqual(t, next, 410, "%+v", test)
	}
}

func TestPortableStrictRotationResumes(t *testing.T) {
	for _, unit := range []weight{1, 1000, consensus.WeightMax / 10} {
		set := weighted(t, unit, 2*unit, 7*unit)
		r := set.Rotation().Strict().After(20) // past the handicaps
		led := make([]int, set.Len())
		for range 1000 {
			resumed, ok := set.Resume(r.Priorities(), r.Leader())
			require.True(t, ok)
			r = r.Next()
			require.Equal(t, r, resumed.Next())
			require.Equal(t, r, resumed.Strict().Next())
			led[r.Leader()]++
		}
		require.InDeltaSlice(t, []int{100, 200, 700}, led, 1)
	}
}
