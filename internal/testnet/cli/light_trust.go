package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/durable"
	"github.com/synodkit/synod/node/light"
)

// trustFile holds a savedTrust, in the directory that light is given.
const trustFile = "light-trust.cbor"

// savedTrust is the newest set of validators that light has verified.
type savedTrust struct {
	_       struct{}   `cbor:",toarray"`
	Genesis chain.Hash // reset gives a directory another network
	Trust   light.Trust
}

// readTrust returns the trust that is saved in dir. Without a usable file, that is the trust of the genesis.
func readTrust(dir string, g chain.Genesis) light.Trust {
	var saved savedTrust
	raw, err := os.ReadFile(filepath.Join(dir, trustFile))
	if err != nil || chain.Unmarshal(raw, &saved) != nil || saved.Genesis != g.Hash() {
		return light.GenesisTrust(g)
	}
	return saved.Trust
}

// saveTrust keeps the newer of the saved trust and t, so that a node that lags cannot age it.
func saveTrust(dir string, g chain.Genesis, t light.Trust) error {
	if t.Slot <= readTrust(dir, g).Slot {
		return nil
	}
	t.Pin = chain.Tip{} // --pin holds for one run, since nodes prune that block
	raw, err := chain.Marshal(savedTrust{Genesis: g.Hash(), Trust: t})
	if err != nil {
		return err
	}
	return durable.Replace(filepath.Join(dir, trustFile), raw, 0o644)
}

// firstTrust returns the validators with which a client begins. The genesis serves for as long as it is
// trusted, because an old block is cheap only from there, and a restore cannot have lost its validators.
func (o lightOptions) firstTrust(ctx context.Context, cfg light.Config) (light.Trust, error) {
	switch {
	case o.validators != chain.Hash{}:
		return trustOfSet(ctx, cfg, o.validators)
	case env.Since(ctx, cfg.Genesis.Start) <= cfg.TrustPeriod:
		return light.GenesisTrust(cfg.Genesis), nil
	}
	return readTrust(o.home, cfg.Genesis), nil
}

// trustOfSet returns the validators with a hash, as of the last block that they have signed. Former
// validators may have forged the way there, so nothing else counts, not even the slot of an earlier block.
func trustOfSet(ctx context.Context, cfg light.Config, set chain.Hash) (found light.Trust, err error) {
	var client *light.Client
	note := func(c light.Certificate) {
		by, _ := client.TrustAt(c.Height()) // known from the genesis on
		if (ledger.Epoch{Validators: by.Validators}).SetHash() == set {
			found = light.Trust{Changes: by.Changes, After: by.After, Validators: by.Validators, Slot: c.Block.Header.Slot()}
		}
	}
	cfg.TrustPeriod = light.Forever
	cfg.Verified = func(_ context.Context, transition light.Certificate) error {
		note(transition)
		return nil
	}
	if client, err = light.New(cfg); err != nil {
		return found, err
	}
	newest, err := client.Verify(ctx, 0)
	if err != nil {
		return found, err
	}
	note(newest)
	if len(found.Validators) == 0 {
		return found, fmt.Errorf("--validators %v: this set has signed none of the node's %d blocks, so the node lags or is on another history", set, newest.Height())
	}
	return found, nil
}

// advise adds to the error of a verification what to do about the trusted validators.
func (o lightOptions) advise(err error, cfg light.Config) error {
	const remedy = "run validators against a node that you trust, and give the hash of its set as --validators"
	switch pinned := o.validators != (chain.Hash{}); {
	case errors.Is(err, light.ErrExpired) && pinned:
		return fmt.Errorf("%w; the set of --validators has signed no newer block, so its hash is too old, or the chain has stopped", err)
	case errors.Is(err, light.ErrExpired):
		return fmt.Errorf("%w; %s", err, remedy)
	case errors.Is(err, light.ErrForged) && !pinned && cfg.Trust.Changes > 0:
		return fmt.Errorf("%w; if a restore of the chain has lost the validators in %s, %s", err, trustFile, remedy)
	}
	return err
}
