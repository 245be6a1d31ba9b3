package payment

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/store"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

// crashingJournal makes only the first change of a write.
type crashingJournal struct{ Journal }

func (j crashingJournal) Write(ctx context.Context, changes []Change) error {
	return errors.Join(j.Journal.Write(ctx, changes[:1]), errors.New("crashed"))
}

func TestInterruptedClaimOwnsNothing(t *testing.T) {
	id := chain.Hash{1}
	for _, next := range []string{"a", "b"} {
		journal := InStore(store.NewMemory())
		crashed := entry{journal: crashingJournal{journal}, name: "a"}
		require.Error(t, crashed.claim(t.Context(), record{}, id))

		owner := entry{journal: journal, name: next}
		require.NoError(t, owner.load())
		require.Nil(t, owner.record)
		require.NoError(t, owner.claim(t.Context(), record{}, id))
		require.True(t, owner.owns(id))

		equal := entry{journal: journal, name: "c"}
		require.NoError(t, equal.claim(t.Context(), record{}, id))
		require.False(t, equal.owns(id))
	}
}
