package coin

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestABatchRemembersExactlyItsValidSignatures(t *testing.T) {
	for forged := range 1 << 6 {
		l, _ := ledgerOf(t, 100)
		var ts []Transfer
		var raws [][]byte
		for i := range 6 {
			x := l.pay(0, 1, 1, uint64(i))
			x.Amount += uint64(forged >> i & 1)
			ts, raws = append(ts, x), append(raws, x.Bytes())
		}
		l.VerifyBatch(raws[1:2]) // a known transfer shifts the others' places in the batch
		l.VerifyBatch(raws)
		for i, x := range ts {
			require.Equal(t, forged>>i&1 == 0, l.known.Has(x.ID()), "transfer %d, forged %06b", i, forged)
		}
	}
}
