package bftchain

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/ownguard"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/store"
)

// startGuard refuses an emptied or older store on disk, with which a validator could vote twice. It then
// advances the store's generation until the tasks that s starts later have ended.
func startGuard(ctx context.Context, s *registry.Scope, st store.Store, key sign.PrivateKey) error {
	if key.IsZero() || ownguard.IsSet(st) {
		return nil
	}
	public := key.Public()
	file, err := process.DefaultGenerationFile(st, public.String())
	if file == "" {
		return err
	}
	guard, err := process.OpenGuard(ctx, process.GuardConfig{File: file, Store: st, Key: process.ValidatorKey(public)})
	if errors.Is(err, process.ErrStale) {
		return fmt.Errorf("%w; put back the store that the node last ran with; "+
			"delete that file only to begin a new network, or to return with VoteFrom", err)
	}
	if err != nil {
		return err
	}
	return guard.Start(ctx, s)
}
