package chainsel

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/internal/erase"
	"github.com/synodkit/synod/internal/keyclaim"
	"github.com/synodkit/synod/store"
)

// storedStates is a Config.States that tells its keys, as state.States does.
type storedStates interface {
	VersionKeys() (st store.Store, prefix string)
}

// claimKeys claims the keys of the chain, and those of Config.States, which has no scope to hold a claim of its own.
func claimKeys(ctx context.Context, cfg Config[any]) (*keyclaim.Claim, error) {
	keys := keyclaim.New(ctx, "a chain")
	err := keys.Add(cfg.Store, disk.Prefix)
	if states, ok := erase.TypedStates(cfg.States).(storedStates); ok && err == nil {
		st, prefix := states.VersionKeys()
		err = keys.Add(st, prefix)
	}
	if err != nil {
		keys.Release()
		return nil, fmt.Errorf("chainsel: %w", err)
	}
	return keys, nil
}
