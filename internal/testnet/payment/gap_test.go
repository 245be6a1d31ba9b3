package payment

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/store"
)

// After a restore of the chain, the transaction could run beside the one that has replaced it.
func TestTransactionThatNoPaymentOwnsFillsNoGap(t *testing.T) {
	journal, raw := InStore(store.NewMemory()), []byte("signed")
	behind := &payment{entry: entry{journal: journal, name: "b", record: &record{Nonce: 1}}}
	moved := entry{journal: journal, name: "a"}
	require.NoError(t, moved.claim(t.Context(), record{Batched: true}, chain.HashOf(raw)))
	require.NoError(t, journal.Write(t.Context(), []Change{{behind.batchKey(0), raw}}))
	require.NoError(t, moved.erase(t.Context())) // as a release without batches does
	require.ErrorIs(t, behind.sendEarlier(t.Context(), 0), errNoEarlier)
}
