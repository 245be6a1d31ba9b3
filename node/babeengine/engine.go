package babeengine

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/babe"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/internal/forging"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// Config configures [New]. A full node needs only Genesis and Params.
type Config struct {
	Genesis chain.Genesis
	Params  babe.Params     // leave EpochSlots zero if the ledger has epochs
	Key     sign.PrivateKey // makes blocks in the epochs in which it has stake
	Store   store.Store     // the node's
	Standby bool            // allows a Key that has no stake at the genesis

	// Versions sets the versions in Params. A new chain begins with the newest one that Ceiling allows, and
	// an existing chain switches at Slot.
	Versions host.VersionConfig
}

type engine struct {
	cfg    Config
	rules  *babe.Rules
	signer *babe.Signer // nil on a full node
}

// New returns an engine with the name c.Params.Name(). What depends on the ledger or the store is
// checked by node.Start.
func New(c Config) (*node.Engine, error) {
	c.Params.FirstVersion, c.Params.UpgradeSlot = c.Versions.Limit(babe.NewestVersion), cmp.Or(chain.Slot(c.Versions.Slot), c.Params.UpgradeSlot)
	if c.Params.FirstVersion == 0 && c.Params.UpgradeSlot > 0 {
		return nil, fmt.Errorf("babeengine: version 1 of the rules is to begin at slot %d, the ceiling is 0", c.Params.UpgradeSlot)
	}
	if c.Key.Signer() != nil {
		return nil, fmt.Errorf("babeengine: babe %w: it needs the secret for its VRF", sign.ErrExternal)
	}
	rules, err := babe.New(c.Genesis, c.Params)
	if err != nil {
		return nil, err
	}
	e := &engine{cfg: c, rules: rules}
	forks := &node.Forks{ // closures, because open replaces the rules
		Open: e.open, Author: babe.Author, Compare: babe.Compare, GuardSync: true,
		CheckHeader: func(h *chain.Header) error { return e.rules.CheckHeader(h) },
		CheckLink:   func(parent, h *chain.Header, stake ledger.Epoch) error { return e.rules.CheckLink(parent, h, stake) },
	}
	out := &node.Engine{Name: c.Params.Name(), Key: c.Key, Stake: true, NetworkTime: true, Forks: forks, VerifyEvidence: forks.VerifyEvidence, Run: e.run}
	if c.Params.PrimaryOnly { // the time of 15 blocks
		out.StallAfter = time.Duration(15*1000/cmp.Or(c.Params.PrimaryPerMille, 250)) * c.Genesis.SlotLength
	}
	return out, nil
}

// open aligns the epochs with the ledger's, so that stake is settled before its randomness is known.
func (e *engine) open(s node.ChainSettings) (err error) {
	c := e.cfg
	if c.Params.EpochSlots, err = forging.EpochSlots(s, c.Params.EpochSlots); err != nil {
		return fmt.Errorf("babeengine: %w", err)
	}
	if e.rules, err = babe.New(c.Genesis, c.Params); err != nil || c.Key.IsZero() {
		return err
	}
	if !c.Standby && s.EpochAt(0).WeightOf(c.Key.Public()) == 0 {
		return fmt.Errorf("babeengine: key %v has no stake at the genesis; set Config.Standby for a key that is to be bonded", c.Key.Public())
	}
	e.signer, err = babe.OpenSigner(e.rules, c.Key, c.Store)
	return err
}

func (e *engine) run(ctx context.Context, t *node.Tree) (err error) {
	for now := (forging.Turn{}); e.signer != nil && err == nil; {
		last := now.Slot
		if now, err = stm.Query(ctx, func(tx *stm.Tx) forging.Turn { return forging.Next(tx, t, e.cfg.Genesis, last) }); err == nil {
			err = now.Play(ctx, t, e.signer)
		}
	}
	return err
}
