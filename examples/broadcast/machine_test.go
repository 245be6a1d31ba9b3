package main

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/store"
)

func TestMachineDeliversOnce(t *testing.T) {
	ids := []p2p.PeerID{"a", "b", "c", "d"}
	p, err := restore(store.NewMemory(), ids, 1, "")
	require.NoError(t, err)
	var delivered []string
	p.deliver = func(_ context.Context, value string) { delivered = append(delivered, value) }

	for _, s := range []step{ready, echo} {
		for _, from := range []p2p.PeerID{"a", "c", "d"} {
			require.NoError(t, p.Receive(from, []byte{byte(s), 'v'}))
			out, err := p.Output()
			require.NoError(t, err)
			if out.Then != nil {
				require.NoError(t, out.Then(t.Context()))
			}
		}
	}
	require.Equal(t, []string{"v"}, delivered)
}
