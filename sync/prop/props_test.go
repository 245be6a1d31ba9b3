package prop_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/sync/prop"
)

func TestEachPolicySaysWhatItLoses(t *testing.T) {
	const returned = "returned to who puts"
	for full, want := range map[prop.Full]string{
		prop.Waits:        "none",
		prop.Rejects:      "none",
		prop.DropsNewest:  returned,
		prop.DropsOldest:  returned,
		prop.EvictsLeast:  returned,
		prop.SharesFairly: returned,
		prop.Merges:       "merged into a later value",
		prop.Supersedes:   "earlier values, never the last",
		prop.Lags:         "counted, told to who takes",
	} {
		require.Equal(t, want, full.Loss(), full)
	}
}

func TestOrdersAndCapacitiesCannotBeConfused(t *testing.T) {
	orders := map[prop.Order]bool{}
	for _, order := range []prop.Order{"", prop.FIFO, prop.LIFO, prop.ByValue, prop.Latest, prop.AsFinished} {
		require.False(t, orders[order], order)
		orders[order] = true
	}
	require.Equal(t, -1, prop.Unbounded, "0 is the capacity of a rendezvous")
}
