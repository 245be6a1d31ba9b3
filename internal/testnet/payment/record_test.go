package payment

import (
	"bytes"
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
)

func openRecord() *record {
	tx := []byte("a transaction")
	return &record{Digest: chain.Hash{1}, Nonce: 7, Salt: SaltMin, From: 12, IDs: []chain.Hash{chain.HashOf(tx)}, Expires: 1 << 40, Signed: [][]byte{tx}}
}

func TestDamagedRecordIsRefusedOrUnchanged(t *testing.T) {
	want := openRecord()
	whole := want.encode("order")
	check := func(raw []byte) {
		got, err := decodeRecord("order", raw)
		if err == nil {
			require.Equal(t, want, got, "%q", raw)
		} else {
			require.ErrorIs(t, err, errDamaged)
		}
	}
	for i := range whole {
		for bit := range 8 {
			flipped := bytes.Clone(whole)
			flipped[i] ^= 1 << bit
			check(flipped)
		}
		check(whole[:i])
		check(append(bytes.Clone(whole[:i]), make([]byte, len(whole)-i)...))
	}
	check([]byte("null"))

	got, err := decodeRecord("order", whole)
	require.NoError(t, err)
	require.Equal(t, want, got)
	_, err = decodeRecord("another order", whole)
	require.ErrorIs(t, err, errDamaged)
}

func TestRecordWithoutAChecksum(t *testing.T) {
	decode := func(r *record) (*record, error) {
		raw, err := json.Marshal(r)
		require.NoError(t, err)
		return decodeRecord("order", raw)
	}
	r := openRecord()
	got, err := decode(r)
	require.NoError(t, err)
	require.Equal(t, r, got)

	r.IDs[0][0] ^= 1
	_, err = decode(r)
	require.ErrorIs(t, err, errDamaged)
}

// Wallets keep these bytes for ever, and a record whose checksum no longer fits stops its payment.
func TestPortableJournalRecord(t *testing.T) {
	const stored = `{"checksum":"52eccef46da09703350b74a9001f9e41152499d055c186f2d6736a0d8c904860","digest":"0100000000000000000000000000000000000000000000000000000000000000","genesis":"0200000000000000000000000000000000000000000000000000000000000000","nonce":7,"salt":99,"from":12,"ids":["6bc9e91ed170a2e2d97883ebee8849c7a5ab0de48ef6287ce17470205ea2e6ff"],"expires":1099511627776,"signed":["YSB0cmFuc2FjdGlvbg=="]}`
	r, err := decodeRecord("order 17", []byte(stored))
	require.NoError(t, err)
	require.EqualValues(t, 7, r.Nonce)
	require.Equal(t, stored, string(r.encode("order 17")))
}
