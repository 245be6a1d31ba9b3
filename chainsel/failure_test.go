package chainsel

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// unreadable is a ledger that cannot read its state.
type unreadable struct{}

func (unreadable) Apply(s tallied, _ chain.Block) (tallied, error) { return s, ledger.ErrLocal }

func TestLocalFailureOfTheLedgerSelectsNothing(t *testing.T) {
	mem := store.NewMemory()
	cfg := config(mem)
	cfg.Ledger = unreadable{}
	err := registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
		c, err := Open(ctx, s, cfg)
		require.NoError(t, err)
		added, err := c.AddBlock(ctx, after(genesis, "a"))
		require.NoError(t, err)
		_, err = added.Wait(ctx)
		return err
	})
	require.ErrorIs(t, err, ledger.ErrLocal)
	require.False(t, holdsChain(t, mem))
}

func TestHeadersReplacedUnderAnOpenChainAreNotServed(t *testing.T) {
	ctx, mem := t.Context(), stored(t, 8)
	c, _, err := newChain(ctx, eraseConfig(config(mem)))
	require.NoError(t, err)
	_, err = c.At(ctx, 3) // the anchor
	require.NoError(t, err)
	for _, b := range run(chain.Tip{}, 3, "of another genesis") {
		put(t, mem, c.disk.Key('h', b.Header.BlockNo()), b.Header.Bytes())
	}
	_, err = c.At(ctx, 3)
	require.ErrorIs(t, err, disk.ErrCorrupt)
	f, err := c.NewFollower(ctx)
	require.NoError(t, err)
	require.ErrorIs(t, stepError(ctx, f), disk.ErrCorrupt)
	require.ErrorIs(t, c.failed.Load(ctx), disk.ErrCorrupt)
}

func TestNoMoveLeadsToAnOrphan(t *testing.T) {
	c, sel, err := newChain(t.Context(), eraseConfig(config(store.NewMemory())))
	require.NoError(t, err)
	selector := newSelector(c, sel)
	_, err = selector.moveTo(selector.vol.add(orphan(2, "a"), false))
	require.ErrorContains(t, err, "does not reach the selection")
}

func TestReadersReportEveryFailureOfTheStore(t *testing.T) {
	ctx, blocks := t.Context(), run(genesis, 9, "a")
	st := &faulty{Store: stored(t, 9), how: failedRead}
	cfg := compact(config(st))
	saveAt(t, cfg, blocks[:2])
	c := &Chain[tallied]{stepped(t, cfg).c}
	for name, read := range map[string]func() (any, error){
		"At":     func() (any, error) { return c.At(ctx, 2) },
		"anchor": func() (any, error) { return c.At(ctx, 4) },
		"Range":  func() (any, error) { return collect(ctx, c, blocks[0].Point(), blocks[1].Point()) },
		"StateAt": func() (any, error) {
			_, state, err := c.StateAt(ctx, 3)
			return state, err
		},
		"OpenSnapshot": func() (any, error) {
			s, err := c.OpenSnapshot(ctx, 1)
			return []any{s.After, s.Headers}, err
		},
		"OpenSnapshotAt": func() (any, error) {
			s, err := c.OpenSnapshotAt(ctx, 2)
			return s.After, err
		},
		"Intersect": func() (any, error) {
			assign(t, databaseOf(c).failed, nil)
			f, err := c.NewFollower(ctx)
			require.NoError(t, err)
			step := query(ctx, func(tx *stm.Tx) chain.Step {
				f.Intersect(tx, []chain.Point{blocks[0].Point()})
				step, _ := f.Next(tx)
				return step
			})
			return step.To, databaseOf(c).failed.Load(ctx)
		},
	} {
		st.left = 0
		want, err := read()
		require.NoError(t, err, name)
		for n := 1; st.left <= 0; n++ {
			st.left = n
			if got, err := read(); err != nil {
				require.ErrorIs(t, err, errBroken, "%s: %d", name, n)
			} else {
				require.Equal(t, want, got, "%s: %d", name, n)
			}
		}
	}
}
