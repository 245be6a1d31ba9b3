package hosted

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/signing"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/store"
)

// signersKey holds the number of proved transitions and the height of the last, so that a restart
// need not count them.
const signersKey = "order/signers"

func putSigners(b *store.Batch, by *signing.Signers) {
	raw := binary.BigEndian.AppendUint64(nil, by.Changes)
	b.Put([]byte(signersKey), binary.BigEndian.AppendUint64(raw, uint64(by.After)))
}

// storedSigners returns the signers that putSigners has recorded. It returns those of the genesis if
// the record is missing, or ahead of the proofs.
func (a *attester) storedSigners(ctx context.Context, t *node.Tree, proved chain.BlockNo) (*signing.Signers, error) {
	domain := signing.Attestations(a.Genesis.Hash())
	genesis := signing.NewSigners(domain, a.witness, 0, 0, light.GenesisTrust(a.Genesis).Validators)
	raw, err := a.Store.Get([]byte(signersKey))
	if err != nil && !errors.Is(err, store.ErrNotFound) {
		return nil, fmt.Errorf("hosted: reading %s: %w", signersKey, err)
	}
	if len(raw) != 16 {
		return genesis, nil
	}
	after := chain.BlockNo(binary.BigEndian.Uint64(raw[8:]))
	if after == 0 || after > proved {
		return genesis, nil
	}
	last, err := t.Transition(ctx, after-1)
	if err != nil && !errors.Is(err, light.ErrNotFound) {
		return nil, err
	}
	if len(last.Proof) == 0 || last.Height() != after {
		return genesis, nil
	}
	return signing.NewSigners(domain, a.witness, binary.BigEndian.Uint64(raw), after, last.Next), nil
}
