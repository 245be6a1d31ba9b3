package recovery_test

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/internal/origin"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/node/recovery"
)

func TestEraThatNeverRanCanBeCorrected(t *testing.T) {
	simulateForeign(t, tendermint.Protocol(), func(c *foreignCluster) {
		rejoin := func(files process.MemoryFiles, era uint64) error {
			cfg := c.configOf(0, true)
			cfg.GuardFile = "guard"
			cfg.Era = era
			return recovery.Rejoin(files.Mount(c.Ctx), restoredCopy(c.Ctx, t, c.At[0].Store), cfg)
		}
		used := process.MemoryFiles{"guard": []byte("7\nera 3\n")}
		require.NoError(c, rejoin(used, 90))
		require.NoError(c, rejoin(used, 9))
		require.ErrorIs(c, rejoin(used, 3), host.ErrEra)

		lost := process.MemoryFiles{}
		require.NoError(c, rejoin(lost, 90))
		require.ErrorIs(c, rejoin(lost, 0), host.ErrEra, "the new file knows no more than the lost one")
	})
}

func TestLogBeginsAnEraAboveItsCheckpoints(t *testing.T) {
	simulateForeign(t, raft.Protocol(), func(c *foreignCluster) {
		rejoin := func(before, given uint64) (origin.Origin, error) {
			st := restoredCopy(c.Ctx, t, c.At[0].Store)
			c.Must(origin.Origin{Era: before}.Save(c.Ctx, st))
			cfg := c.configOf(0, true)
			cfg.GuardFile = "guard"
			cfg.Era = given
			files := process.MemoryFiles{"guard": []byte("7\n")}
			if err := recovery.Rejoin(files.Mount(c.Ctx), st, cfg); err != nil {
				return origin.Origin{}, err
			}
			_, err := recovery.OpenGuard(files.Mount(c.Ctx), "guard", st, cfg.Key.Public())
			c.Must(err)
			_, _, err = process.UsedEra(files.Mount(c.Ctx), "guard")
			c.Must(err)
			return origin.Load(st)
		}
		for _, given := range []uint64{0, 6, math.MaxUint64} {
			got, err := rejoin(5, given)
			c.Must(err)
			require.Equal(c, max(given, 6), got.Era)
			require.True(c, got.HasBlock())
		}
		_, err := rejoin(5, 5)
		require.ErrorIs(c, err, host.ErrEra)
	})
}
