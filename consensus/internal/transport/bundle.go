package transport

import (
	"bytes"

	"github.com/synodkit/synod/chain/cbor"
)

// bundleBytesMax bounds the records of a bundle. Copying longer ones would cost more than a frame does.
const bundleBytesMax = 4 << 10

// bundle joins neighbouring small records, so that both sides handle one message for them.
func bundle(records [][]byte) (out [][]byte) {
	for len(records) > 0 {
		n, size := 1, len(records[0])
		for ; n < min(len(records), receiveBatch) && size+len(records[n]) <= bundleBytesMax; n++ {
			size += len(records[n])
		}
		joined := records[0]
		if n > 1 {
			joined = cbor.AppendArray(append(make([]byte, 0, size+3*(n+1)), tagBundle), n)
			for _, record := range records[:n] {
				joined = cbor.AppendBytes(joined, record)
			}
		}
		out, records = append(out, joined), records[n:]
	}
	return out
}

// unbundle returns the records of a bundle, or any other record alone. It copies them, because the
// limits on what is kept count only each record's own length.
func unbundle(record []byte) ([][]byte, error) {
	if len(record) == 0 || record[0] != tagBundle {
		return [][]byte{record}, nil
	}
	r := cbor.NewReader("bundle", record[1:])
	records := make([][]byte, r.List(receiveBatch, 1))
	if len(records) < 2 {
		r.Fail(cbor.ErrEncoding, "a bundle of %d records, minimum is 2", len(records))
	}
	for i := range records {
		records[i] = bytes.Clone(r.Bytes(bundleBytesMax))
	}
	return records, r.End()
}
