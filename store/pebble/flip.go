package pebble

import (
	"encoding/binary"
	"hash/crc32"
	"math/bits"
	"slices"
)

// No later chunk proves that the last writes of a log were synced. But a chunk that is one bit away from
// a valid one has been written whole, and was damaged afterwards.
//
// Other chunks with a bad checksum prove nothing, even if they are complete. A partly written sector or a
// block with another file's content looks the same, so one power cut could keep all members from starting.
// Such a block still passes for a flipped bit once in 2^32 for each bit of the chunk, or if all of it happens
// to equal the lost page but for one bit.
const (
	sectorBytes = 512
	pageBytes   = 4096 // the usual block of a file system

	// unwrittenBytesMin zeros at the end of a sector are taken for a write that has stopped.
	unwrittenBytesMin = 16

	// A sector that holds fewer bytes of a chunk can easily differ from its stale content in one bit.
	telltaleBytesMin = 4
)

// hasFlippedBit reports whether changing one bit would make an invalid chunk valid, and no tear explains that.
func hasFlippedBit(c chunk, log uint64) bool {
	var suspects []int
	for bit := range 8 * min(chunkHeaderBytes, len(c.rest)) { // the header decides which bytes are checked, and against what
		suspects = append(suspects, bit)
	}
	if c.size > 0 && c.size <= len(c.rest) {
		if bit, found := locateBit(c.rest[:c.size]); found {
			suspects = append(suspects, bit)
		}
	}
	trial := slices.Clone(c.rest)
	for _, bit := range suspects {
		trial[bit/8] ^= 1 << (bit % 8)
		repaired := readChunk(trial, log)
		trial[bit/8] = c.rest[bit/8]
		if repaired.valid {
			end := repaired.size
			// A valid chunk behind this one proves that the page in which it ends was written.
			staleEnd := inLastPage(c.offset, end, bit/8) && !readChunk(c.rest[end:], log).valid
			return !staleEnd && !mayBeTorn(c.rest[:end], c.offset, bit/8)
		}
	}
	return false
}

// inLastPage reports whether a chunk of a size, at an offset of its log, ends inside a later page than it begins,
// and has the byte at the index suspect there. If that page is stale, it probably comes from an earlier log,
// whose records may differ from this one only in a counter.
func inLastPage(offset int64, size, suspect int) bool {
	pageStart := size - int((offset+int64(size))%pageBytes)
	return 0 < pageStart && pageStart <= suspect
}

// locateBit returns the bit of a chunk's payload that accounts for its bad checksum, if there is one.
// A CRC is linear, so the effect of a bit depends only on its distance from the end.
func locateBit(b []byte) (bit int, found bool) {
	stored := bits.RotateLeft32(binary.LittleEndian.Uint32(b)-checksumMask, 15)
	difference := stored ^ updateChecksum(0, b[6:])
	effect := uint32(1)
	for bit := 8*len(b) - 1; bit >= 8*chunkHeaderBytes; bit-- {
		effect = effect>>1 ^ crc32.Castagnoli*(effect&1)
		if effect == difference {
			return bit, true
		}
	}
	return 0, false
}

// mayBeTorn reports whether a power cut could have left the chunk b, which begins at an offset of its log,
// and whose checksum blames the byte at the index suspect.
func mayBeTorn(b []byte, offset int64, suspect int) bool {
	if b[suspect] == 0 { // the write may have stopped just before it
		return true
	}
	for from := 0; from < len(b); {
		to := min(len(b), from+sectorBytes-int((offset+int64(from))%sectorBytes))
		// Lost bytes can change the checksum just as one bit elsewhere would, by chance or by the choice of a value.
		unwritten := isZero(b[max(from, to-unwrittenBytesMin):to])
		stale := to-from < telltaleBytesMin && from <= suspect && suspect < to
		if unwritten || stale {
			return true
		}
		from = to
	}
	return false
}
