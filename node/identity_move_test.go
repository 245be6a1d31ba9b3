package node

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/store"
)

func TestStoreWithoutIdentityIsAdoptedOnlyAsABFTChainWithItsVotes(t *testing.T) {
	runRig(t, func(r *rig) {
		n := r.open()
		r.grow(n, branchAfter(r.genesis.Tip(), 2, "")...)
		st := store.NewMemory()
		for e, err := range n.cfg.Store.Scan(nil, nil) {
			r.NoError(err)
			if string(e.Key) != identityKey {
				r.put(st, string(e.Key), e.Value)
			}
		}
		plain := &Engine{Name: "manual", KeyPrefixes: []string{"manual/"}}
		moved := &Engine{Name: "manual", KeyPrefixes: []string{"manual/"}, BFTChain: true}

		err := plain.InitStore(r.ctx, st, r.genesis)
		r.ErrorIs(err, ErrIdentity)
		r.ErrorContains(err, stayWithOwn)
		r.NotContains(err.Error(), "Under")
		r.ErrorContains(moved.InitStore(r.ctx, st, r.genesis), "use the protocol that the chain has run with")

		r.put(st, "manual/vote", []byte{1})
		other := r.genesis
		other.Network = "other"
		r.ErrorContains(moved.InitStore(r.ctx, st, other), "correct the genesis")
		r.NoError(moved.InitStore(r.ctx, st, r.genesis))
		name, err := StoredConsensus(st, r.genesis)
		r.NoError(err)
		r.Equal("manual", name)

		r.NoError(checkNoCertificates(st))
		r.put(st, string(transitionKey(2)), []byte{1})
		r.ErrorContains(checkNoCertificates(st), stayOnNode)
	})
}

// unparsing is a ledger that fails locally on any transaction.
type unparsing struct{ Ledger[any, any] }

func (unparsing) Parse([]byte) (any, error) { return nil, fmt.Errorf("no disk: %w", ledger.ErrLocal) }

func TestBFTChainDerivesBlocksByItsOwnRules(t *testing.T) {
	runRig(t, func(r *rig) {
		var txs [][]byte
		for i := range 12 {
			txs = append(txs, bytes.Repeat([]byte{byte('a' + i)}, 100<<10))
		}
		derive := func(options ...option) (chain.Block, error) { return newTree(r.open(options...)).Derive(r.ctx, 1, txs) }
		bftChain := func(c *settings) { c.Engine.BFTChain = true }

		b, err := derive()
		r.NoError(err)
		r.Equal(7, len(bytes.Fields(b.Body)))
		b, err = derive(bftChain)
		r.NoError(err)
		r.Equal(10, len(bytes.Fields(b.Body)))
		_, err = derive(bftChain, func(c *settings) { c.Ledger = unparsing{c.Ledger} })
		r.ErrorIs(err, ledger.ErrLocal)
	})
}
