package snapshot

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
)

// Errors of this package.
var (
	ErrDamaged     = errors.New("snapshot: damaged")
	ErrUnavailable = errors.New("snapshot: not available")
	ErrMalformed   = errors.New("snapshot: malformed message")
)

const (
	// MetaBytesMax bounds Manifest.Meta.
	MetaBytesMax = 1 << 20

	chunkBytes   = 64 << 10 // of every chunk but the last
	crcBytes     = 4
	manifestHead = 8 + 8 + sha256.Size
	sizeMax      = 1 << 50
)

// Digest identifies a snapshot's data.
type Digest = [sha256.Size]byte

// Manifest describes a snapshot.
type Manifest struct {
	Index  uint64 // the log index or height
	Size   uint64 // of the data, in bytes
	Digest Digest
	Meta   []byte // the host's: members, proofs
}

func (m Manifest) chunks() uint64 { return (m.Size + chunkBytes - 1) / chunkBytes }

// sealedBytes returns the length of chunk n with its CRC.
func (m Manifest) sealedBytes(n uint64) int {
	return int(min(chunkBytes, m.Size-n*chunkBytes)) + crcBytes
}

// ID returns a hash of the whole manifest.
func (m Manifest) ID() Digest { return sha256.Sum256(m.encode()) }

func (m Manifest) encode() []byte {
	b := binary.BigEndian.AppendUint64(nil, m.Index)
	b = binary.BigEndian.AppendUint64(b, m.Size)
	return seal(append(append(b, m.Digest[:]...), m.Meta...), 0)
}

// decodeManifest returns a manifest that shares memory with sealed.
func decodeManifest(sealed []byte) (Manifest, error) {
	b, ok := unseal(sealed, 0)
	if !ok || len(b) < manifestHead || len(b) > manifestHead+MetaBytesMax {
		return Manifest{}, fmt.Errorf("%w: a manifest of %d bytes has a wrong checksum or length", ErrDamaged, len(sealed))
	}
	m := Manifest{binary.BigEndian.Uint64(b), binary.BigEndian.Uint64(b[8:]), Digest(b[16:manifestHead]), b[manifestHead:]}
	if m.Size > sizeMax {
		return Manifest{}, fmt.Errorf("%w: its size is %d bytes, limit is %d", ErrDamaged, m.Size, uint64(sizeMax))
	}
	return m, nil
}

// seal appends a CRC that also depends on the position n, so that misplaced chunks are noticed.
func seal(b []byte, n uint64) []byte {
	return binary.BigEndian.AppendUint32(b, crc32.Update(uint32(n), crc32.IEEETable, b))
}

func unseal(sealed []byte, n uint64) ([]byte, bool) {
	end := len(sealed) - crcBytes
	if end < 0 {
		return nil, false
	}
	return sealed[:end], binary.BigEndian.Uint32(sealed[end:]) == crc32.Update(uint32(n), crc32.IEEETable, sealed[:end])
}

// checkChunk returns an ErrDamaged unless sealed can be chunk n.
func (m Manifest) checkChunk(n uint64, sealed []byte) error {
	if _, ok := unseal(sealed, n); !ok || len(sealed) != m.sealedBytes(n) {
		return fmt.Errorf("%w: the snapshot at %d fails its checksum at byte %d of %d", ErrDamaged, m.Index, n*chunkBytes, m.Size)
	}
	return nil
}

// extend adds a chunk to a hash chain. Unlike a hash's inner state, the chain is easy to resume.
func extend(chain Digest, sealed []byte) Digest {
	h := sha256.New()
	h.Write(chain[:])
	h.Write(sealed)
	return Digest(h.Sum(nil))
}

func checkMeta(meta []byte) error {
	if len(meta) > MetaBytesMax {
		return fmt.Errorf("snapshot: metadata is %d bytes, limit is %d", len(meta), MetaBytesMax)
	}
	return nil
}
