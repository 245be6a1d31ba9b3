package recovery

import (
	"context"
	"fmt"
	"strings"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/consensus/babe"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/leaderschedule"
	"github.com/synodkit/synod/consensus/praos"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/store"
)

// producerOf returns the block producer in the name of an engine whose finality gadget is
// c.Protocol, or "". The gadget's name alone stands for BABE, as in the catalogue.
func (c Config) producerOf(engine string) string {
	if c.Protocol == nil {
		return ""
	}
	name, traits := c.Protocol.Describe()
	if producer, ok := strings.CutPrefix(engine, name+"-"); traits.Gadget && ok {
		return producer
	} else if traits.Gadget && engine == name {
		return "babe"
	}
	return ""
}

// votesInSlots reports whether the engine is c.Protocol, and that votes on forks slot by slot. It must
// then sign nothing that conflicts with a vote from before the slot of its last decision.
func (c Config) votesInSlots(engine string) bool {
	if c.Protocol == nil {
		return false
	}
	name, traits := c.Protocol.Describe()
	return name == engine && traits.Forks && traits.Ticks
}

func isBABE(engine string) bool { return engine == "babe" || strings.HasPrefix(engine, "babe-") }

// skipSlots keeps a block producer from signing in any slot that it may have used. It returns false
// for an engine of another kind.
func (c Config) skipSlots(ctx context.Context, st store.Store, engine string, inGenesis bool) (bool, error) {
	switch last := c.Genesis.SlotAt(c.latestClock()); {
	case praos.IsName(engine):
		return true, praos.SkipThrough(ctx, st, c.Key.Public(), last)
	case isBABE(engine):
		return true, babe.SkipThrough(ctx, st, c.Key.Public(), last)
	case engine == "leaderschedule":
		schedule, err := leaderschedule.New(c.Genesis)
		if err != nil || !inGenesis {
			return true, err
		}
		return true, leaderschedule.SkipThrough(ctx, schedule, c.Key, st, last)
	}
	return false, nil
}

// reopenRounds discards the stored votes. The validator resumes in the round that justifies the last
// final block. One round finalizes at most depth blocks, so that round began after the
// validator stopped if the block so far below it was made after then.
func (c Config) reopenRounds(ctx context.Context, st store.Store, depth uint64) error {
	if err := c.checkAge(st, env.Now(ctx)); err != nil {
		return err
	}
	final, err := host.ForgetUndecided(ctx, c.Protocol, st)
	if err != nil {
		return err
	}
	if c.Unsafe {
		return c.seedRules(ctx, st)
	}
	stored := disk.Chain{Store: st, Genesis: c.Genesis.Hash()}
	ends, _, err := stored.Ends()
	if err != nil {
		return err
	}
	if final >= uint64(max(ends.Base, 1))+depth {
		if h, err := stored.Header(chain.BlockNo(final - depth)); err != nil || h.Slot() >= c.SafeSlot() {
			return err
		}
	}
	return fmt.Errorf("%w: block %d is its last final one, want %d stored final blocks from slot %d on", ErrTooOld, final, depth+1, c.SafeSlot())
}
