package chainsel

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/internal/erase/erasetest"
	"github.com/synodkit/synod/store"
)

func databaseOf[S any](c *Chain[S]) *database[any] { return c.db.(*database[any]) }

func selectionOf[S any](s Selection[S]) *selection[any] { return s.history.(*selection[any]) }

func TestErasingKeepsEveryConfigField(t *testing.T) {
	cfg := config(store.NewMemory())
	cfg.Order, cfg.States = Longest{}, struct{ ledger.States[tallied] }{}
	require.Empty(t, erasetest.LostFields(cfg, eraseConfig))
	require.Zero(t, eraseConfig(Config[error]{}))
}

func TestZeroSelectionIsEmpty(t *testing.T) {
	var s Selection[error]
	require.Zero(t, s.Tip())
	_, found := s.Lookup(chain.Hash{1})
	require.False(t, found)
	state, found := s.StateAt(chain.Point{Slot: 1})
	require.False(t, found)
	require.Nil(t, state)
}
