package host

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host/internal/decisions"
	"github.com/synodkit/synod/consensus/host/internal/records"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/store"
)

// ErrEra says that a restart of all members needs another era. See RecoverConfig.Era.
var ErrEra = errors.New("consensus: the restart needs an unused era")

// storedEra is the record records.Era. Its fields differ between [Recover] and the next start, which
// lets Recover be repeated.
type storedEra struct {
	_       struct{} `cbor:",toarray"`
	Current uint64
	Used    uint64 // the last in which a replica has run
}

// StoredEra returns the era in which a replica runs on a store, or will run after [Recover].
func StoredEra(st store.Store) (uint64, error) {
	var era uint64
	err := readRecord(st, []byte(records.StoreEra), &era)
	return era, err
}

// NextEra returns the era after that of a copy of a store, or 0 if the protocol has no eras. It is the least
// RecoverConfig.Era for that copy, and is unused only if the network has not been restarted since.
func NextEra(p Protocol, st store.Store) (uint64, error) {
	name, traits := p.Describe()
	if traits.StrictFrom == 0 {
		return 0, nil
	}
	space := records.Space{Store: st, Protocol: name}
	var era storedEra
	tip, _, err := decisions.ReadTip(st, space.Key(records.Tip))
	if err = errors.Join(err, readRecord(st, space.Key(records.Era), &era)); err != nil {
		return 0, err
	}
	return max(era.Used, wire.Era(tip.Epoch)) + 1, nil
}

// chooseEra returns the era that a recovery begins, or 0.
func (c RecoverConfig) chooseEra(p Protocol) (uint64, error) {
	name, traits := p.Describe()
	switch {
	case c.Era > 0 && traits.StrictFrom == 0:
		return 0, fmt.Errorf("%w: Era is %d, but %s has no eras", ErrConfig, c.Era, name)
	case c.Era > 0 && !c.Restart:
		return 0, fmt.Errorf("%w: Era is %d, but only a restart of all members begins one", ErrConfig, c.Era)
	case !c.Restart:
		return 0, nil
	}
	least, err := NextEra(p, c.Store)
	switch {
	case err != nil:
		return 0, err
	case c.Era < least:
		return 0, fmt.Errorf("%w: got %d, and the copy is of era %d", ErrEra, c.Era, least-1)
	case c.Era > wire.EraMax:
		return 0, fmt.Errorf("%w: got %d, limit is %d", ErrEra, c.Era, wire.EraMax)
	}
	return c.Era, nil
}

// beginEra makes the next replica on a store run in an era.
func beginEra(ctx context.Context, space records.Space, era uint64) error {
	var stored storedEra
	if err := readRecord(space, space.Key(records.Era), &stored); err != nil {
		return err
	}
	stored.Current = era
	return stored.save(ctx, space)
}

// enterEra records that the replica runs in the era of an epoch, and deletes the tables of the era
// that it has left.
func enterEra(ctx context.Context, space records.Space, epoch uint64) error {
	era := wire.Era(epoch)
	if era == 0 {
		return nil
	}
	var stored storedEra
	if err := readRecord(space, space.Key(records.Era), &stored); err != nil || stored.Used == era {
		return err
	}
	left := wire.InEra(epoch, stored.Used)
	if err := errors.Join(decisions.ForgetRules(ctx, space, left), forgetPreviousRules(ctx, space, left)); err != nil {
		return err
	}
	return storedEra{Current: era, Used: era}.save(ctx, space)
}

func forgetPreviousRules(ctx context.Context, space records.Space, epoch uint64) error {
	if wire.EpochNumber(epoch) == 0 {
		return nil
	}
	return decisions.ForgetRules(ctx, space, epoch-1)
}

// inCurrentEra moves the epoch of the last stored tip into the store's era. That tip stays in the
// era before a restart of all members until the next decision.
func inCurrentEra(space records.Space, epoch uint64) (uint64, error) {
	var stored storedEra
	err := readRecord(space, space.Key(records.Era), &stored)
	return max(epoch, wire.InEra(epoch, stored.Current)), err
}

func (e storedEra) save(ctx context.Context, space records.Space) error {
	record, err1 := chain.Marshal(e)
	current, err2 := chain.Marshal(e.Current)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	b := new(store.Batch)
	b.Put(space.Key(records.Era), record)
	b.Put([]byte(records.StoreEra), current)
	return space.Commit(ctx, b)
}

// readRecord decodes the value of a key, if there is one.
func readRecord(st store.Store, key []byte, into any) error {
	raw, err := st.Get(key)
	if err == nil {
		err = chain.Unmarshal(raw, into)
	}
	if err != nil && !errors.Is(err, store.ErrNotFound) {
		return fmt.Errorf("reading %s: %w", key, err)
	}
	return nil
}

// signed returns the epoch as facts and decisions state it, with its era.
func (e *Epoch) signed() uint64 { return wire.InEra(e.Number, e.era) }

// checkEra refuses a decision that a restart of all members has abandoned. The caller must pass only
// decisions above its tip, since the chain up to there rightly has those of earlier eras. A correct
// peer that has missed the restart sends abandoned decisions, so the error is [p2p.Unproven].
func checkEra(d *decisions.Decision, era uint64) error {
	if wire.Era(d.Epoch) < era {
		return p2p.Unproven(fmt.Errorf("%w: decision %d is of era %d, and a restart of all members has begun era %d",
			ErrRefused, d.Height, wire.Era(d.Epoch), era))
	}
	return nil
}

// CheckEra returns [ErrRefused] for a decision above the tip of a replica's store that a restart of all
// members has abandoned. [Verifier.Decision] knows no store, and accepts such a decision.
func (v *Verifier) CheckEra(st store.Store, decision []byte) error {
	space := records.Space{Store: st, Protocol: verifierFamily(v).name}
	var era storedEra
	if err := readRecord(st, space.Key(records.Era), &era); err != nil || era.Current == 0 {
		return err
	}
	tip, _, err1 := decisions.ReadTip(st, space.Key(records.Tip))
	d, err2 := verifierFamily(v).decodeDecision(decision)
	if err := errors.Join(err1, err2); err != nil || d.Height <= tip.Height {
		return err
	}
	return checkEra(d, era.Current)
}
