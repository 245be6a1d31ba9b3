package transport

import (
	"encoding/binary"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRepairOfALongHeightBeginsWhereThePeerIs(t *testing.T) {
	all := make([]Fact, 2*fingerprintsMax)
	for i := range all {
		all[i].Raw = binary.AppendUvarint(nil, uint64(i))
	}
	own := &all[len(all)-1] // the peer's vote in an early round has just arrived
	own.Origin = "late"
	for _, has := range []int{0, 100, fingerprintsMax + 100} {
		var known summary
		for _, f := range append([]Fact{*own}, all[max(has+1-fingerprintsMax, 0):has]...) {
			known.fingerprints = append(known.fingerprints, fingerprint(0, f.Raw))
		}
		slices.Sort(known.fingerprints)
		sent := slices.DeleteFunc(repairRange(all, "late", known), func(f Fact) bool { return known.has(fingerprint(0, f.Raw)) })
		require.Equal(t, all[has], sent[0])
		require.Less(t, len(sent), fingerprintsMax/2)
	}
}
