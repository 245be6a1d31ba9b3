package recovery

import (
	"cmp"
	"context"
	"errors"

	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/internal/origin"
	"github.com/synodkit/synod/store"
)

// saveOrigin records the last final block of a recovered store, if the restart begins an era. A log in
// era 0 gets an origin too, which makes it refuse only the peers whose final blocks conflict with its own.
func (c Config) saveOrigin(ctx context.Context, st store.Store, p host.Protocol) error {
	_, traits := p.Describe()
	stored := disk.Chain{Store: st, Genesis: c.Genesis.Hash()}
	ends, _, err := stored.Ends()
	final := ends.Tip
	if err == nil && traits.Forks {
		final, _, err = stored.Finalized()
	}
	before, loadErr := origin.Load(st) // has the era that host.Recover has begun
	if err := errors.Join(err, loadErr); err != nil {
		return err
	}
	next := origin.Origin{Era: before.Era, Height: uint64(final.BlockNo), Hash: cmp.Or(final.Point.Hash, stored.Genesis)}
	switch {
	case traits.Log && (c.Era > 0 || !c.KeepEra):
		if next != before { // or else Rejoin is being repeated
			next.Era++
		}
		next.Era = max(next.Era, c.Era, 1)
	case traits.Log && next.Era > 0, !traits.Log && next.Era == 0:
		return nil
	}
	return next.Save(ctx, st)
}
