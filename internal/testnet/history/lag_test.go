package history

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/stm"
)

func TestLagCountsTheFinalBlocksThatTheIndexLacks(t *testing.T) {
	s := newSite(t).start()
	s.add()
	s.catchUp()
	s.stop()
	s.add()
	s.add()
	s.propose(func() []Entry { return nil })
	require.EqualValues(t, 2, stm.Peek(t.Context(), s.index.Lag))
	s.start().catchUp()
	require.Zero(t, stm.Peek(t.Context(), s.index.Lag))
}
