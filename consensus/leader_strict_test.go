package consensus_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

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
	for range long.N(40, 1000) {
		patterns = append(patterns, churn{
			correct: 2 + random.IntN(30), unit: 1 << (17 + random.IntN(35)), own: 1 << random.IntN(7), stay: 1 + random.IntN(7),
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

func TestPortableStrictRotationResumes(t *testing.T) {
	for _, unit := range []weight{1, 1000, consensus.WeightMax / 10} {
		set := weighted(t, unit, 2*unit, 7*unit)
		r := set.Rotation().Strict()
		led := make([]int, set.Len())
		for range 1000 {
			resumed, ok := set.Resume(r.Priorities(), r.Leader())
			require.True(t, ok)
			r = r.Next()
			require.Equal(t, r, resumed.Strict().Next())
			led[r.Leader()]++
		}
		require.InDeltaSlice(t, []int{100, 200, 700}, led, 1)
	}
}
