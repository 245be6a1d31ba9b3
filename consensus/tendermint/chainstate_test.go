package tendermint

import (
	"context"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/store"
)

func drawRotation(t *rapid.T) consensus.Rotation {
	var ms []consensus.Member
	for i := range rapid.IntRange(1, 6).Draw(t, "members") {
		ms = append(ms, consensus.Member{ID: consensus.ID(fmt.Sprint(i)), Weight: consensus.Weight(rapid.Uint64Range(1, 100).Draw(t, "weight"))})
	}
	set, err := consensus.NewSet(ms...)
	require.NoError(t, err)
	return set.Rotation().After(rapid.IntRange(0, 9).Draw(t, "turns"))
}

// The proposer of a height and round is the rotation's after as many turns as heights and rounds have passed.
func TestSequence(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := drawRotation(t)
		s := newSequence(r, 10)
		for range 20 {
			h, round := Height(rapid.IntRange(10, 40).Draw(t, "height")), Round(rapid.IntRange(0, 20).Draw(t, "round"))
			require.Equal(t, r.After(int(h-10)+int(round)).Leader(), s.of(h, round))
		}
		require.Equal(t, -1, s.of(9, 0))
		require.Equal(t, -1, s.of(10, -1))
	})
	s := newSequence(fourEqual().Rotation(), 1)
	for h := Height(1); h < 5*leadersMax; h++ {
		require.Equal(t, int(h-1)%4, s.of(h, 0))
		require.LessOrEqual(t, len(s.leaders), leadersMax+2)
	}
}

func TestConfigIsChecked(t *testing.T) {
	ok := host.Config{Verify: func([]consensus.Claim) []int { return nil }, App: nothing{}, Store: store.NewMemory()}
	_, err := Protocol().New(ok)
	require.NoError(t, err)
	for field, change := range map[string]func(*host.Config){
		"Verify": func(c *host.Config) { c.Verify = nil }, "App": func(c *host.Config) { c.App = nil }, "Store": func(c *host.Config) { c.Store = nil },
	} {
		c := ok
		change(&c)
		_, err := Protocol().New(c)
		require.ErrorIs(t, err, host.ErrConfig)
		require.ErrorContains(t, err, field)
	}
	r, err := Protocol().New(ok)
	require.NoError(t, err)
	require.ErrorIs(t, r.Run(context.Background()), consensus.ErrSet, "nobody is a validator")
}

type nothing struct{}

func (nothing) Prepare(context.Context, uint64, int) ([]byte, error) { return nil, nil }
func (nothing) Validate(context.Context, uint64, []byte) error       { return nil }
func (nothing) Snapshot(context.Context) (consensus.Snapshot, error) {
	return consensus.Snapshot{}, nil
}
func (nothing) Restore(context.Context, consensus.Snapshot) error { return nil }
func (nothing) Apply(context.Context, consensus.Decided) (consensus.Outcome, error) {
	return consensus.Outcome{}, nil
}
