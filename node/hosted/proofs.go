package hosted

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// proofPrefix holds the proofs of blocks that the host's decision log does not.
const proofPrefix = "order/proof/"

func proofKey(n chain.BlockNo) []byte {
	return binary.BigEndian.AppendUint64([]byte(proofPrefix), uint64(n))
}

// storedProof returns the proof of a block, or light.ErrNotFound.
func (a *adapter) storedProof(ctx context.Context, h *chain.Header) ([]byte, error) {
	proof, err := a.Store.Get(proofKey(h.BlockNo()))
	if !errors.Is(err, store.ErrNotFound) {
		return proof, err
	}
	t, err := stm.Query(ctx, a.tree)
	if err != nil {
		return nil, err
	}
	joined, err := t.Checkpoint()
	if errors.Is(err, light.ErrNotFound) || err == nil && joined.Height() != h.BlockNo() {
		return nil, fmt.Errorf("%w: block %d has no proof here", light.ErrNotFound, h.BlockNo())
	}
	return joined.Proof, err
}

// sweepProofs adds to b the deletion of the proofs of pruned blocks. No proof is stored below swept,
// and it returns the new value of that.
func (a *adapter) sweepProofs(ctx context.Context, b *store.Batch, swept chain.BlockNo) (chain.BlockNo, error) {
	base, err := stm.Query(ctx, a.started.Load(ctx).Base)
	if err != nil || base.BlockNo <= swept {
		return swept, err
	}
	return deleteProofs(a.Store, b, swept, base.BlockNo)
}

// sweepMax bounds the proofs that one batch deletes. Pruning may begin on a long chain.
const sweepMax = 4096

// deleteProofs adds to b the deletion of the first proofs in [from, to), and returns where to go on.
func deleteProofs(st store.Store, b *store.Batch, from, to chain.BlockNo) (chain.BlockNo, error) {
	n := 0
	for e, err := range st.Scan(proofKey(from), proofKey(to)) {
		if err != nil {
			return from, err
		}
		if n++; n > sweepMax {
			return chain.BlockNo(binary.BigEndian.Uint64(e.Key[len(proofPrefix):])), nil
		}
		b.Delete(e.Key)
	}
	return to, nil
}
