package stm_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

func TestLaneIsZeroInSimulationsAndModels(t *testing.T) {
	check := func(tx *stm.Tx) error {
		require.Zero(t, tx.Lane())
		return nil
	}
	require.NoError(t, sim.Run(1, func(ctx context.Context) error { return stm.Do(ctx, check) }).Err)
	require.NoError(t, new(stm.Model).Run("", check).Err)
}
