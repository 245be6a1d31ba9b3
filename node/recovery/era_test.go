package recovery_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/node/recovery"
)

func TestChoiceOfEra(t *testing.T) {
	const refused = 0
	simulateForeign(t, tendermint.Protocol(), func(c *foreignCluster) {
		rejoin := func(ctx context.Context, cfg recovery.Config) uint64 {
			st := restoredCopy(ctx, t, c.At[0].Store)
			if err := recovery.Rejoin(ctx, st, cfg); err != nil {
				require.ErrorIs(c, err, host.ErrEra)
				return refused
			}
			era, err := host.StoredEra(st)
			c.Must(err)
			return era
		}
		for _, test := range []struct {
			file, copied            string
			given, want, ifRequired uint64
		}{
			{file: "7\n", want: 1, ifRequired: 1},
			{want: 1, ifRequired: refused},
			{file: "0\n", want: 1, ifRequired: refused},
			{file: "7\n", copied: "7\n", want: 1, ifRequired: refused},
			{file: "9\n", copied: "7\n", want: 1, ifRequired: 1},
			{file: "7\nera 3\n", want: 4, ifRequired: refused},
			{file: "7\nera 3\n", given: 3, want: refused, ifRequired: refused},
			{file: "7\nera 3\n", given: 9, want: 9, ifRequired: 9},
			{given: 1, want: 1, ifRequired: 1},
			{given: 1 << 24, want: refused, ifRequired: refused},
		} {
			for i, want := range []uint64{test.want, test.ifRequired} {
				files := process.MemoryFiles{"guard": []byte(test.file), "guard.backup": []byte(test.copied)}
				if test.file == "" {
					clear(files)
				}
				cfg := c.configOf(0, true)
				cfg.GuardFile = "guard"
				cfg.Era = test.given
				cfg.RequireEra = i == 1
				for range 2 {
					require.Equal(c, want, rejoin(files.Mount(c.Ctx), cfg), "%+v, required: %t", test, cfg.RequireEra)
				}
			}
		}

		// An era is used from the first start on, even if nothing is decided in it.
		saved := c.Checkpoint(0)
		c.Crash(c.All()...)
		cfg := c.configOf(0, true)
		c.Must(c.Rejoin(0, saved, cfg))
		c.Start(0)
		c.Sleep(time.Second)
		require.EqualValues(c, 2, rejoin(c.Ctx, cfg))
		cfg.Era = 1
		require.EqualValues(c, refused, rejoin(c.Ctx, cfg))

		st := restoredCopy(c.Ctx, t, c.At[0].Store)
		for range 2 {
			_, err := host.Recover(c.Ctx, c.protocol, host.RecoverConfig{Store: st, Self: "any", Restart: true})
			c.Must(err)
		}
		era, err := host.StoredEra(st)
		c.Must(err)
		require.EqualValues(c, 2, era, "Recover may be repeated")
	})
}
