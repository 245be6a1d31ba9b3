package txindex_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
)

// trusting fails a test if Body gets what node.Ledger rules out: too many bytes, or an invalid line.
type trusting struct {
	notes
	n *network
}

func (l trusting) Body(used string, slot chain.Slot, xs []string) []byte {
	state, size := used, 0
	for _, x := range xs {
		var err error
		state, err = l.Check(state, x)
		require.NoError(l.n, err)
		size += len(x)
	}
	require.LessOrEqual(l.n, size, l.n.cfg.BodyBytesMax)
	return l.notes.Body(used, slot, xs)
}

func TestAuditGivesBodyOnlyWhatABlockCanHold(t *testing.T) {
	simulate(t, "leaderschedule", 1, func(n *network) {
		n.cfg.Ledger = trusting{n: n}
		n.boot(0)
		n.submit("later", 30)
		n.Sleep(30 * n.Genesis.SlotLength)
	})
}
