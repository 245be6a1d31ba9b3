package abci

import (
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/interop/abci/internal/blockstore"
	"github.com/synodkit/synod/store"
)

// storeIdentity binds a store to its format, protocol and chain.
type storeIdentity struct {
	config  *Config
	genesis *blocks.Genesis
	blocks  blockstore.Store
}

// text returns the identity of this node's store.
func (i *storeIdentity) text() string { return identityOf(i.config.Protocol, i.genesis.Hash) }

func identityOf(p host.Protocol, genesis chain.Hash) string {
	name, _ := p.Describe()
	return fmt.Sprintf("format %d, protocol %s, genesis %v", blockstore.FormatVersion, name, genesis)
}

// storedGenesis returns g without its authority if the stored chain began so, which v0.8.0 was the last
// release to allow. Such a chain must keep its hash, and must be replayed as it began.
func storedGenesis(c *Config, g blocks.Genesis) (blocks.Genesis, error) {
	if g.Authority == "" {
		return g, nil
	}
	stored, err := c.Store.Get([]byte(blockstore.IdentityKey))
	if err != nil && !errors.Is(err, store.ErrNotFound) {
		return g, err
	}
	if without := g.WithoutAuthority(); string(stored) == identityOf(c.Protocol, without.Hash) {
		return without, nil
	}
	return g, nil
}

// check refuses a store of another format, protocol or chain.
func (i *storeIdentity) check(stored string) error {
	if stored != i.text() {
		return fmt.Errorf("%w: the store has %s; this node has %s", ErrConfig, stored, i.text())
	}
	return nil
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
