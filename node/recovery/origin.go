package recovery

import (
	"cmp"
	"context"

	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/internal/origin"
	"github.com/synodkit/synod/store"
)

// saveOrigin records that an era begins at the last final block of a recovered store.
func (c Config) saveOrigin(ctx context.Context, st store.Store, p host.Protocol, era uint64) error {
	begun, err := c.originOf(st, p, era)
	if err != nil {
		return err
	}
	return begun.Save(ctx, st)
}

// originOf returns the origin of an era that begins at the store's last final block.
func (c Config) originOf(st store.Store, p host.Protocol, era uint64) (origin.Origin, error) {
	_, traits := p.Describe()
	stored := disk.Chain{Store: st, Genesis: c.Genesis.Hash()}
	ends, _, err := stored.Ends()
	final := ends.Tip
	var forks bool
	if err == nil {
		forks, err = c.holdsUndecided(st, traits)
	}
	if err == nil && forks {
		final, _, err = stored.Finalized()
	}
	return origin.Origin{Era: era, Height: uint64(final.BlockNo), Hash: cmp.Or(final.Point.Hash, stored.Genesis)}, err
}
