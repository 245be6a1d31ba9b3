package app

import (
	"context"
	"errors"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/stm"
)

// signers returns the names of the validators in this node's certificate of a block, or nil if it has none.
func (n *Node) signers(ctx context.Context, b api.Block) (names []string) {
	if n.finality == nil || n.finality.Signers == nil {
		return nil
	}
	height := chain.BlockNo(b.Height)
	if proved, _ := stm.Query(ctx, n.finality.Height); proved < height { // Certificate would wait
		return nil
	}
	c, err := n.Core.Certificate(ctx, height)
	if err != nil || c.Block.Header.Hash() != b.Hash {
		return nil
	}
	validators, err := validatorsOf(ctx, n.Core, n.cfg.Genesis, height)
	if err != nil {
		return nil
	}
	keys, _ := n.finality.Signers(validators, c) // the block is worth showing without them
	for _, key := range keys {
		names = append(names, n.cfg.validatorName(consensus.ID(key[:])))
	}
	slices.SortFunc(names, byName)
	return names
}

// validatorsOf returns the validators that have decided a height. It bisects for the last change below
// that, since a chain may have one in every block.
func validatorsOf(ctx context.Context, source light.Source, g chain.Genesis, height chain.BlockNo) ([]ledger.Validator, error) {
	validators := ledger.GenesisEpoch(g).Validators
	for low, high := chain.BlockNo(0), height-1; low < high; {
		middle := low + (high-low)/2
		switch change, err := source.Transition(ctx, middle); {
		case err == nil && change.Height() < height:
			low = change.Height()
			validators = change.Next
		case err == nil, errors.Is(err, light.ErrNotFound):
			high = middle
		default:
			return nil, err
		}
	}
	return validators, nil
}
