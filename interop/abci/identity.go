package abci

import (
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/interop/abci/internal/blockstore"
	"github.com/synodkit/synod/store"
)

const (
	authorityOption = "--genesis-authority (Config.GenesisAuthority)"

	// A header's signature names only the chain ID, so the old and the new one of a height would be evidence.
	startOver = "to start over, empty the application, and delete the store, the generation file and synod-abci's config/synod.started; " +
		"if this node has a block, all nodes must start over with a new chain ID, or the validators can be punished for signing twice"
)

// check refuses a store of another format, protocol or chain.
func (i *storeIdentity) check(stored string) error {
	switch stored {
	case i.text():
		return nil
	case i.textOf(i.genesis.ChainHash(true)):
		return fmt.Errorf("%w: the stored chain began with %s, which this node lacks; %s", ErrConfig, authorityOption, startOver)
	case i.textOf(i.genesis.ChainHash(false)):
		return fmt.Errorf("%w: the stored chain began without %s; remove that option, and set the authority by a change of parameters; %s",
			ErrConfig, authorityOption, startOver)
	}
	return fmt.Errorf("%w: the store has %s; this node has %s", ErrConfig, stored, i.text())
}

// storeIdentity binds a store to its format, protocol and chain.
type storeIdentity struct {
	config  *Config
	genesis *blocks.Genesis
	blocks  blockstore.Store
}

// text returns the identity of this node's store.
func (i *storeIdentity) text() string { return i.textOf(i.genesis.Hash) }

func (i *storeIdentity) textOf(genesis chain.Hash) string {
	name, _ := i.config.Protocol.Describe()
	return fmt.Sprintf("format %d, protocol %s, genesis %v", blockstore.FormatVersion, name, genesis)
}

// loadTip returns the stored state, or the genesis state and false.
func (i *storeIdentity) loadTip() (_ blocks.State, stored bool, _ error) {
	if err := store.CheckRestored(i.config.Store); err != nil {
		return blocks.State{}, false, err
	}
	identity, err := i.blocks.Get([]byte(blockstore.IdentityKey))
	if err == nil {
		err = i.check(string(identity))
	}
	var tip blocks.State
	if err == nil {
		tip, err = blockstore.Load[blocks.State](i.blocks, []byte(blockstore.TipKey))
	}
	if errors.Is(err, store.ErrNotFound) {
		return i.genesis.State, false, nil
	}
	return tip, true, err
}
