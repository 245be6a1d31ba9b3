package txindex

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
)

// WithPrefix returns up to limit indexed transactions whose hash begins with lower-case hexadecimal
// digits. The index holds shortened hashes, so each hit reads its block.
func (ix *Index) WithPrefix(ctx context.Context, digits string, limit int) (found []chain.Hash, _ error) {
	heights, err := ix.heightsWithPrefix(digits[:min(len(digits), 2*idBytes)], limit)
	if err != nil {
		return nil, fmt.Errorf("node: searching the transaction index for %.80q: %w", digits, err)
	}
	for _, height := range heights {
		b, err := ix.cfg.BlockAt(ctx, height)
		if errors.Is(err, chainsel.ErrNotFound) { // pruned or rolled back
			continue
		}
		var txs [][]byte
		if err == nil {
			txs, err = ix.cfg.Transactions(b)
		}
		if err != nil {
			return nil, fmt.Errorf("node: reading block %d: %w", height, err)
		}
		for _, raw := range txs {
			if id := chain.HashOf(raw); len(found) < limit && strings.HasPrefix(id.String(), digits) && !slices.Contains(found, id) {
				found = append(found, id)
			}
		}
	}
	return found, nil
}

func (ix *Index) heightsWithPrefix(digits string, limit int) (heights []chain.BlockNo, _ error) {
	first, err := hex.DecodeString(digits + strings.Repeat("0", 2*idBytes-len(digits)))
	if err != nil {
		return nil, err
	}
	last, _ := hex.DecodeString(digits + strings.Repeat("f", 2*idBytes-len(digits))) // the digits are valid
	for entry, err := range ix.cfg.Store.Scan(entryKey(first), append(entryKey(last), 0)) {
		if err != nil || len(heights) >= limit {
			return heights, err
		}
		if len(entry.Value) == entryBytes {
			heights = append(heights, chain.BlockNo(binary.BigEndian.Uint64(entry.Value)))
		}
	}
	return heights, nil
}
