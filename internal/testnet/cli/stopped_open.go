package cli

import (
	"cmp"
	"context"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/folder"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/store"
)

// storeOpener calls f with the store of a stopped node.
type storeOpener func(ctx context.Context, at folder.Place, f func(context.Context, store.Store) error) error

func openToWrite(ctx context.Context, at folder.Place, f func(context.Context, store.Store) error) error {
	if err := checkStoppedThoroughly(ctx, at); err != nil {
		return err
	}
	return folder.WithStore(ctx, cmp.Or(at.Data, at.Home), f)
}

func openToRead(ctx context.Context, at folder.Place, f func(context.Context, store.Store) error) error {
	if err := checkStopped(ctx, at); err != nil {
		return err
	}
	return folder.ViewStore(ctx, cmp.Or(at.Data, at.Home), f)
}

// openOnDemand changes no file unless f writes, as a ledger may when it opens or replays blocks. So it works
// on a full or read-only disk, and spares a node whose lock it cannot see. It calls f only once, because a
// ledger may take a port, a lock or the name of a metric when it opens.
func openOnDemand(ctx context.Context, at folder.Place, f func(context.Context, store.Store) error) error {
	// The scope's tasks must run also once ctx has ended, since the store waits for them.
	return registry.Run(env.WithoutCancel(ctx), func(_ context.Context, s *registry.Scope) error {
		st := newOnDemandStore(ctx, s, at)
		if err := st.open(openToRead); err != nil {
			return err
		}
		defer st.Close() // also after a panic
		err := f(ctx, st)
		return cmp.Or(st.Close(), err) // what was read from files that have changed means nothing
	})
}
