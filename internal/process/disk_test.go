package process

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

type (
	withDir     struct{ store.Store }
	withFailed  struct{ store.Store }
	withSpace   struct{ store.Store }
	withReclaim struct{ store.Store }
)

func (withDir) Dir() string                                  { return "db" }
func (withFailed) Failed(*stm.Tx) error                      { return nil }
func (withSpace) DiskSpace() (free, total uint64, err error) { return 1, 1, nil }
func (withReclaim) Reclaim(context.Context) error            { return nil }

func TestAStoreThatHidesItsDiskIsRefused(t *testing.T) {
	memory := store.NewMemory()
	for method, st := range map[string]store.Store{
		"Dir": withDir{memory}, "Failed": withFailed{memory}, "DiskSpace": withSpace{memory}, "Reclaim": withReclaim{memory},
	} {
		require.ErrorContains(t, CheckStore(st), "has the method "+method+",")
		require.ErrorContains(t, CheckStore(store.Under(st, "a/")), "has the method "+method+",")
	}
	located := storeIn{memory, "db"}
	require.NoError(t, CheckStore(memory))
	require.NoError(t, CheckStore(withDir{located}))
	require.ErrorContains(t, CheckStore(withFailed{located}), "returns no Failed")
}
