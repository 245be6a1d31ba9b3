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

// chooseEra returns host.RecoverConfig.Era. In an era that has been used, the votes for the lost heights
// would count again, and new votes would look like double signing. The host compares the era with the
// checkpoint, but only the guard file knows of eras that began after the checkpoint was taken.
// TestChoiceOfEra has a table of the outcomes.
func (c Config) chooseEra(ctx context.Context, st store.Store, p host.Protocol) (uint64, error) {
	// host.Recover refuses an era unless all members restart and the protocol signs eras. That of a log
	// is only in its origin: see saveOrigin.
	if _, traits := p.Describe(); !c.Unsafe || traits.StrictFrom == 0 {
		return 0, nil
	}
	next, err := host.NextEra(p, st) // the default, as far as the checkpoint knows
	if err != nil {
		return 0, err
	}
	used, known, err := process.UsedEra(ctx, c.GuardFile)
	if err != nil {
		return 0, err
	}
	switch {
	case c.Era > used:
		return c.Era, nil
	case c.Era > 0 || next <= used:
		return 0, fmt.Errorf("%w: this node has already run in era %d; %s", host.ErrEra, used, eraAdvice)
	case known || c.Follower: // a follower has no guard file, and signs nothing
		return next, nil
	case c.GuardFile == "":
		return 0, fmt.Errorf("%w: without Config.GuardFile nothing says whether era %d has been used, so set Config.Era; %s",
			host.ErrEra, next, eraAdvice)
	}
	return 0, fmt.Errorf("%w: the file %q is missing, unused or from a backup, so nothing says whether era %d has been used; %s",
		host.ErrEra, c.GuardFile, next, eraAdvice)
}
