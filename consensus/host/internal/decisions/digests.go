package decisions

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host/internal/bodies"
	"github.com/synodkit/synod/consensus/host/internal/records"
	"github.com/synodkit/synod/store"
)

// StateLagMax is how far behind a body the state that it commits to may be.
const StateLagMax = 8

// Digests are the application's state digests up to a height, oldest first.
type Digests struct {
	Height uint64
	List   []chain.Hash
}

// At returns the digest after a height, if it is listed.
func (d Digests) At(height uint64) (chain.Hash, bool) {
	if age := d.Height - height; age < uint64(len(d.List)) {
		return d.List[len(d.List)-1-int(age)], true
	}
	return chain.Hash{}, false
}

// For returns the digest of the height whose state b commits to, if there is one and it is listed.
func (d Digests) For(b *bodies.Body) (chain.Hash, bool) {
	if b.StateLag == 0 {
		return chain.Hash{}, false
	}
	return d.At(b.Height - uint64(b.StateLag))
}

// Lacks reports whether b commits to a state that a correct builder could have had, and whose digest
// is not listed.
func (d Digests) Lacks(b *bodies.Body) bool {
	_, known := d.For(b)
	return !known && b.StateLag != 0 && uint64(b.StateLag) <= min(StateLagMax, b.Height)
}

// Complete reports whether no body can commit to an earlier state.
func (d Digests) Complete() bool { return uint64(len(d.List)) > min(StateLagMax, d.Height) }

// Then returns the digests up to the next tip. It may append to d.List.
func (d Digests) Then(t Tip) Digests {
	return Digests{t.Height, append(d.List[max(0, len(d.List)-StateLagMax):], t.State)}
}

func (d Digests) encode() []byte {
	raw := binary.BigEndian.AppendUint64(make([]byte, 0, 8+len(d.List)*len(chain.Hash{})), d.Height)
	for _, digest := range d.List {
		raw = append(raw, digest[:]...)
	}
	return raw
}

// readDigests returns the stored digests. It returns replayed if there are none, or if the tip has since
// jumped to a peer's snapshot or a checkpoint.
func readDigests(space records.Space, t Tip, replayed Digests) (Digests, error) {
	const size = len(chain.Hash{})
	key, stored := space.Key(records.Digests), Digests{Height: t.Height}
	raw, err := space.Get(key)
	if err != nil && !errors.Is(err, store.ErrNotFound) {
		return stored, fmt.Errorf("reading %s: %w", key, err)
	}
	raw, current := bytes.CutPrefix(raw, stored.encode())
	if !current {
		return replayed, nil
	}
	if len(raw)%size != 0 || !bytes.HasSuffix(raw, t.State[:]) {
		return stored, fmt.Errorf("%s is corrupt: its %d bytes are no list that ends with the tip's digest", key, len(raw))
	}
	for digest := range slices.Chunk(raw, size) {
		stored.List = append(stored.List, chain.Hash(digest))
	}
	return stored, nil
}
