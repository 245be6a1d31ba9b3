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
	// A next of 0 says that older programs may be among the members. They cannot follow an era, so none
	// begins by default unless this node has already run in one.
	nextIsUsed := used > 0 && next <= used
	// Without a current guard file, nothing rules out an earlier restore. A follower has no such file,
	// and signs nothing.
	nextMayBeUsed := next > 0 && !known && !c.Follower
	switch {
	case c.Era > used:
		return c.Era, nil
	case c.Era > 0 || (c.RequireEra && nextIsUsed):
		return 0, fmt.Errorf("%w: this node has already run in era %d; %s", host.ErrEra, used, eraAdvice)
	case c.RequireEra && nextMayBeUsed:
		return 0, fmt.Errorf("%w: the file %q is missing, unused or from a backup, so nothing says whether era %d has been used; %s",
			host.ErrEra, c.GuardFile, next, eraAdvice)
	case nextIsUsed:
		// All nodes choose the same only if all still have their guard files. RequireEra does not rely on that.
		return used + 1, nil
	}
	return next, nil
}
