package recovery_test

import (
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

func TestLogBeginsAnEraUnlessItsSourceGoesOn(t *testing.T) {
	simulateForeign(t, raft.Protocol(), func(c *foreignCluster) {
		for _, test := range []struct {
			before, given, want uint64
			keep                bool
		}{{want: 1}, {keep: true}, {given: 5, keep: true, want: 5}, {before: 5, want: 6}, {before: 5, given: 2, want: 6}} {
			st := restoredCopy(c.Ctx, t, c.At[0].Store)
			c.Must(origin.Origin{Era: test.before}.Save(c.Ctx, st))
			cfg := c.configOf(0, true)
			cfg.Era = test.given
			cfg.KeepEra = test.keep
			c.Must(recovery.Rejoin(c.Ctx, st, cfg))
			got, err := origin.Load(st)
			c.Must(err)
			require.Equal(c, test.want, got.Era, "%+v", test)
			require.True(c, got.HasBlock())
		}
	})
}
