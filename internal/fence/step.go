package fence

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/store"
)

// ErrRefused says that the signer has gone on with another copy of the store.
var ErrRefused = errors.New("the signer refuses this store")

// Step replaces the token that a store shares with its signer. It is stored and sent as JSON.
type Step struct {
	From  string `json:"from"`
	To    string `json:"to"`
	Count uint64 `json:"count"` // the signer's answer to the step before

	// Stopped replaces From in a restored store, which contradicts nothing that was signed until then.
	Stopped time.Time `json:"stopped,omitzero"`
}

func stepKey(validator sign.PublicKey) string { return "recovery/signer/" + validator.String() }

// MarkRestored lets a store take the place of the signer's, unless that is used after stopped.
func MarkRestored(ctx context.Context, st store.Store, validator sign.PublicKey, stopped time.Time) error {
	count := uint64(max(0, stopped.UnixMicro())) // above all earlier stores, also for a signer that has lost its record
	return save(ctx, st, stepKey(validator), Step{To: fmt.Sprint("restored ", count), Count: count, Stopped: stopped})
}

// load leaves value unchanged if the key is missing.
func load(st store.Store, key string, value any) error {
	text, err := st.Get([]byte(key))
	if errors.Is(err, store.ErrNotFound) {
		return nil
	}
	if err == nil {
		err = json.Unmarshal(text, value)
	}
	if err != nil {
		return fmt.Errorf("reading %s: %w", key, err)
	}
	return nil
}

func save(ctx context.Context, st store.Store, key string, value any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	b := new(store.Batch)
	b.Put([]byte(key), text)
	ticket, err := st.Apply(ctx, b, store.Durable)
	if err != nil {
		return err
	}
	return ticket.Wait(ctx)
}
