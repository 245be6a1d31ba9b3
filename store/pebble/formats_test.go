package pebble

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// someLog is the number of the logs that these tests put together.
const someLog = 7

// chunkOf returns a valid chunk of someLog with a payload.
func chunkOf(payload []byte) []byte {
	b := append(chunkClaiming(someLog, 0), payload...)
	binary.LittleEndian.PutUint16(b[4:], uint16(len(payload)))
	binary.LittleEndian.PutUint32(b, checksum(b[6:]))
	return b
}

func TestShortestChunkAndLegacyTypes(t *testing.T) {
	b := chunkOf(nil)
	require.True(t, readChunk(b, someLog).valid)
	require.Zero(t, readChunk(b[:len(b)-1], someLog).size)
	for kind, legacy := range []bool{false, true, true, true, true, false} {
		b[6] = byte(kind)
		require.Equal(t, legacy, readChunk(b, someLog).legacy, "type %d", kind)
	}
}

func TestZerosEndABlockOnlyIfNoHeaderFits(t *testing.T) {
	for zeros, want := range map[int][]bool{chunkHeaderBytes - 1: {true}, chunkHeaderBytes: {true, false}} {
		block := append(chunkOf(make([]byte, logBlockBytes-chunkHeaderBytes-zeros)), make([]byte, zeros)...)
		require.Equal(t, want, validChunks(t, block), "%d zeros", zeros)
	}
	require.Equal(t, []bool{true}, validChunks(t, chunkOf(nil)), "the end of the file is no chunk")
}

// validChunks reports for each chunk of a log whether it is valid.
func validChunks(t *testing.T, log []byte) (valid []bool) {
	disk := restored(t, map[string]string{logName(someLog): string(log)})
	require.NoError(t, scanLog(renamedLogs{disk}, home, someLog, func(c chunk) bool {
		valid = append(valid, c.valid)
		return c.valid
	}))
	return valid
}

func TestProofsThatAnInvalidChunkWasSynced(t *testing.T) {
	const garbage, torn = -1, -1
	const fourth = 3 * chunkHeaderBytes
	for name, c := range map[string]struct {
		claims    []int // the synced offset of each chunk
		damagedAt int
	}{
		"synced up to it":             {[]int{0, 0, 10, garbage, fourth}, torn},
		"synced beyond it":            {[]int{0, 0, 10, garbage, fourth + 1}, fourth},
		"one rise":                    {[]int{0, 0, 10, garbage, 10, 11, 11}, torn},
		"two rises":                   {[]int{0, 0, 10, garbage, 10, 11, 12}, fourth},
		"the first invalid one is it": {[]int{garbage, 0, garbage, 1}, 0},
	} {
		var log []byte
		for _, claim := range c.claims {
			if claim == garbage {
				log = append(log, bytes.Repeat([]byte{0xff}, logBlockBytes-len(log)%logBlockBytes)...)
			} else {
				log = append(log, chunkClaiming(someLog, uint64(claim))...)
			}
		}
		_, err := checkNewestLog(renamedLogs{restored(t, map[string]string{logName(someLog): string(log)})}, home, someLog, logEnd{})
		if c.damagedAt == torn {
			require.NoError(t, err, name)
		} else {
			require.ErrorContains(t, err, fmt.Sprintf("damaged at offset %d,", c.damagedAt), name)
		}
	}
}

func TestLogNumberOfAnEdit(t *testing.T) {
	for edit, want := range map[string]uint64{
		"\x02\x09":           9,
		"\x01\x02ab\x02\x09": 9, // after the comparer's name
		"\x03\x09":           0,
		"":                   0,
		"\x01":               0,
		"\x02":               0,
		"\x01\x09ab":         0,
	} {
		n, ok := firstLogOf(slices.Clip([]byte(edit)))
		require.Equal(t, want, n, "%q", edit)
		require.Equal(t, want > 0, ok, "%q", edit)
	}
}

func TestOnlyAFlushedLogMayBeMissing(t *testing.T) {
	disk := restored(t, map[string]string{logListName: encodeLogList([]uint64{someLog})})
	require.NoError(t, checkListedLogs(disk, home, nil, manifest{firstLog: someLog + 1}))
	require.ErrorContains(t, checkListedLogs(disk, home, nil, manifest{firstLog: someLog}), "is missing")

	interruptedOpen := manifest{name: "MANIFEST-000009", firstLog: 8}
	require.NoError(t, checkFirstLog(nil, []uint64{10}, interruptedOpen, false))
	require.ErrorContains(t, checkFirstLog(nil, []uint64{10, 11}, interruptedOpen, false), "is missing")
}

func TestUnreadableMarkerIsCorrupt(t *testing.T) {
	_, err := readMarker(restored(t, map[string]string{markerName: "synod store 1 opem\n"}), home)
	require.ErrorIs(t, err, ErrCorrupt)
}

func TestEarlierSealCoversAnyNumberOfUnrelatedFiles(t *testing.T) {
	content := map[string]string{}
	var names []string
	for i := range 64 {
		names = append(names, fmt.Sprintf("note %02d", i))
		content[names[i]] = "text"
	}
	disk := restored(t, content)
	marker, err := sealed(disk, home, names)
	require.NoError(t, err)
	require.NoError(t, checkSeal(disk, home, marker))
}

func TestPortableListOfLogs(t *testing.T) {
	require.Equal(t, "SYNOD.wal", logListName)
	require.Equal(t, "000002.log\n000005.log\ncrc32 e660711d\n", encodeLogList([]uint64{2, 5}))
}
