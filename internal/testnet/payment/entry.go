package payment

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/store"
)

// The keys of a journal.
const (
	paymentPrefix = "client/payment/" // and a name, for its record in JSON
	ownerPrefix   = "client/tx/"      // and the ID of a transaction, for the name of its payment
	batchPrefix   = "client/batch/"   // and a genesis, a sender and a nonce, for a batch's transaction until it is final
)

// entry is the place of one payment in a journal. Its errors are permanent.
type entry struct {
	journal Journal
	name    string
	record  *record // nil while the payment has no nonce
}

func (e *entry) key() string { return paymentPrefix + e.name }

func ownerKey(id chain.Hash) string { return ownerPrefix + id.String() }

func (e *entry) load() error {
	raw, err := e.journal.Get(e.key())
	if errors.Is(err, store.ErrNotFound) {
		return nil
	}
	if err == nil {
		e.record, err = decodeRecord(e.name, raw)
	}
	return e.explain(err)
}

// claim saves r with one more transaction, unless that belongs to an equal payment with the same nonce.
// It then counts as any other transaction that spends the nonce. The caller holds the key's lock.
func (e *entry) claim(ctx context.Context, r record, id chain.Hash) error {
	changes, err := e.stageClaim(r, id)
	if err != nil {
		return err
	}
	return e.write(ctx, changes)
}

// stageClaim is like claim, but returns the changes for the caller to write.
func (e *entry) stageClaim(r record, id chain.Hash) ([]Change, error) {
	foreign, err := e.isForeign(id)
	if err != nil {
		return nil, err
	}
	if foreign {
		r.Foreign = append(slices.Clip(r.Foreign), id)
		return e.stage(r), nil
	}
	r.IDs = append(slices.Clip(r.IDs), id)
	return e.stage(r, Change{ownerKey(id), []byte(e.name)}), nil
}

// isForeign reports whether another payment owns a transaction. The owner's record decides, since a
// crash may leave an owner's key without it.
func (e *entry) isForeign(id chain.Hash) (bool, error) {
	name, err := e.journal.Get(ownerKey(id))
	if errors.Is(err, store.ErrNotFound) {
		return false, nil
	} else if err != nil {
		return false, e.explain(err)
	}
	owner := entry{journal: e.journal, name: string(name)}
	err = owner.load()
	return owner.record != nil && owner.owns(id), err
}

func (e *entry) owns(id chain.Hash) bool { return slices.Contains(e.record.IDs, id) }

// save writes r after other changes.
func (e *entry) save(ctx context.Context, r record, first ...Change) error {
	return e.write(ctx, e.stage(r, first...))
}

// stage is like save, but returns the changes for the caller to write.
func (e *entry) stage(r record, first ...Change) []Change {
	e.record = &r // a write that fails may still take effect
	return append(first, Change{e.key(), r.encode(e.name)})
}

// erase deletes the record after other changes.
func (e *entry) erase(ctx context.Context, first ...Change) error {
	if e.record == nil {
		return nil
	}
	changes := append(first, Change{Key: e.key()})
	for _, id := range e.record.IDs {
		changes = append(changes, Change{Key: ownerKey(id)})
	}
	if err := e.write(ctx, changes); err != nil {
		return err
	}
	e.record = nil
	return nil
}

// write outlasts ctx, so that the next call finds what this one has done.
func (e *entry) write(ctx context.Context, changes []Change) error {
	return e.explain(e.journal.Write(env.WithoutCancel(ctx), changes))
}

func (e *entry) explain(err error) error {
	if err == nil {
		return nil
	}
	return permanent{fmt.Errorf("client: payment %.80q in the journal: %w", e.name, err)}
}
