package table_test

import (
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p/table"
)

// A size that turned negative would pass every limit.
func TestPortableFrameSize(t *testing.T) {
	for _, size := range []uint32{1<<31 - 1, 1 << 31, 1<<32 - 1} {
		head, err := table.Frames{}.Scan(binary.BigEndian.AppendUint32(nil, size))
		require.NoError(t, err)
		require.Greater(t, head.Size, 1<<30)
		require.Greater(t, head.End, head.Size)
	}
}
