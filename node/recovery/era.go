package recovery

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/store"
)

const eraAdvice = "give every node the same era, above that of all earlier restores; " +
	"today's date as YYMMDD will do, unless a restore has used it"

// chooseEra returns host.RecoverConfig.Era. The host compares that with the checkpoint, but only the
// guard file knows of eras that began after the checkpoint was taken.
func (c Config) chooseEra(ctx context.Context, st store.Store, p host.Protocol) (uint64, error) {
	if _, traits := p.Describe(); !c.Unsafe || traits.StrictFrom == 0 {
		return 0, nil
	}
	next, err := host.NextEra(p, st)
	if err != nil {
		return 0, err
	}
	used, known, err := process.UsedEra(ctx, c.GuardFile)
	reused := used > 0 && next <= used
	switch {
	case err != nil:
		return 0, err
	case c.Era > used:
		return c.Era, nil
	case c.Era > 0 || c.RequireEra && reused:
		return 0, fmt.Errorf("%w: this node has already run in era %d; %s", host.ErrEra, used, eraAdvice)
	case c.RequireEra && next > 0 && !known && !c.Follower:
		return 0, fmt.Errorf("%w: the file %q is missing, unused or from a backup, so nothing says whether era %d has been used; %s",
			host.ErrEra, c.GuardFile, next, eraAdvice)
	case reused:
		return used + 1, nil
	}
	return next, nil
}
