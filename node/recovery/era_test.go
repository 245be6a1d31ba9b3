package recovery_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/internal/origin"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/store"
)

func TestChoiceOfEra(t *testing.T) {
	t.Run("tendermint", func(t *testing.T) { testChoiceOfEra(t, tendermint.Protocol()) })
	t.Run("raft", func(t *testing.T) { testChoiceOfEra(t, raft.Protocol()) })
}

func testChoiceOfEra(t *testing.T, p host.Protocol) {
	const refused = 0
	simulateForeign(t, p, func(c *foreignCluster) {
		rejoin := func(ctx context.Context, cfg recovery.Config) uint64 {
			st := restoredCopy(ctx, t, c.At[0].Store)
			if err := recovery.Rejoin(ctx, st, cfg); err != nil {
				require.ErrorIs(c, err, host.ErrEra)
				return refused
			}
			era, err := origin.Era(st)
			c.Must(err)
			return era
		}
		for _, test := range []struct {
			file, copied string
			given, want  uint64
			follower     bool
		}{
			{file: "7\n", want: 1},
			{want: refused},
			{follower: true, want: 1},
			{file: "0\n", want: refused},
			{file: "7\n", copied: "7\n", want: refused},
			{file: "9\n", copied: "7\n", want: 1},
			{file: "7\nera 3\n", want: refused},
			{file: "7\nera 3\n", given: 3, want: refused},
			{file: "7\nera 3\n", given: 9, want: 9},
			{given: 1, want: 1},
		} {
			files := process.MemoryFiles{"guard": []byte(test.file), "guard.backup": []byte(test.copied)}
			if test.file == "" {
				clear(files)
			}
			cfg := c.configOf(0, true)
			cfg.GuardFile = "guard"
			cfg.Era = test.given
			cfg.Follower = test.follower
			for range 2 {
				require.Equal(c, test.want, rejoin(files.Mount(c.Ctx), cfg), "%+v", test)
			}
		}

		unguarded := c.configOf(0, true)
		unguarded.Era = 0
		require.EqualValues(c, refused, rejoin(c.Ctx, unguarded))
	})
}

// located is a store in memory that gets a generation file.
type located struct {
	store.Store
	dir string
}

func (l located) Disk() *store.Disk { return &store.Disk{Dir: l.dir} }

// The node may have run with another file than the default one: its program has its own, or the store is moved after Rejoin.
func TestTheDefaultFileNeverShowsAnEraToBeUnused(t *testing.T) {
	dir := t.TempDir()
	simulateForeign(t, tendermint.Protocol(), func(c *foreignCluster) {
		files := process.MemoryFiles{}
		rejoin := func(era uint64) error {
			cfg := c.configOf(0, true)
			cfg.Era = era
			return recovery.Rejoin(files.Mount(c.Ctx), located{restoredCopy(c.Ctx, t, c.At[0].Store), dir}, cfg)
		}
		require.NoError(c, rejoin(1))
		require.ErrorIs(c, rejoin(0), host.ErrEra, "the node may have run in era 1 since")

		require.Len(c, files, 1)
		for name := range files {
			files[name] = []byte("7\nera 3\n")
		}
		require.ErrorIs(c, rejoin(3), host.ErrEra)
		require.NoError(c, rejoin(4))
	})
}

func TestCheckpointShowsAUsedEra(t *testing.T) {
	simulateForeign(t, tendermint.Protocol(), func(c *foreignCluster) {
		rejoin := func(era uint64) error {
			cfg := c.configOf(0, true)
			cfg.Era = era
			return recovery.Rejoin(c.Ctx, restoredCopy(c.Ctx, t, c.At[0].Store), cfg)
		}

		// An era is used from the first start on, even if nothing is decided in it.
		saved := c.Checkpoint(0)
		c.Crash(c.All()...)
		c.Must(c.Rejoin(0, saved, c.configOf(0, true)))
		c.Start(0)
		c.Sleep(time.Second)
		require.ErrorIs(c, rejoin(1), host.ErrEra)
		require.NoError(c, rejoin(2))
		require.ErrorIs(c, rejoin(1<<24), host.ErrEra, "a signature has no room for it")

		st := restoredCopy(c.Ctx, t, c.At[0].Store)
		for range 2 {
			_, err := host.Recover(c.Ctx, c.protocol, host.RecoverConfig{Store: st, Self: "any", Restart: true, Era: 2})
			c.Must(err)
		}
		era, err := host.StoredEra(st)
		c.Must(err)
		require.EqualValues(c, 2, era, "Recover may be repeated")
	})
}
