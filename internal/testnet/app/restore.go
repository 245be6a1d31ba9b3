package app

import (
	"context"
	"io"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/store"
)

// Restore fills the empty store of a stopped node from a checkpoint, and makes it safe to sign with.
// accept gets the name of the checkpoint's protocol, and returns its entry or the reason to refuse it.
// After an error or a crash no node starts on the store, and Restore may be repeated.
func Restore(ctx context.Context, st store.Store, checkpoint io.Reader, cfg recovery.Config,
	accept func(protocol string) (catalog.Entry, error),
) (store.Summary, error) {
	sum, err := store.Restore(ctx, st, checkpoint)
	if err != nil {
		return sum, err
	}
	protocol, err := node.StoredConsensus(st, cfg.Genesis)
	if err != nil {
		return sum, err
	}
	entry, err := accept(protocol)
	if err != nil {
		return sum, err
	}
	if err := markIncomplete(ctx, st); err != nil {
		return sum, err
	}
	cfg.Protocol = entry.Protocol
	return sum, recovery.Rejoin(ctx, st, cfg)
}
