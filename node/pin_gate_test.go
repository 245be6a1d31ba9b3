package node

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
)

// The gate opens between the check of a decision against the path and the start of its dispute.
func TestGateThatHasJustOpenedPassesADecision(t *testing.T) {
	var open pinGate
	agrees, err := open.awaitTrustedNode(t.Context(), new(chain.Header), 4)
	require.NoError(t, err)
	require.True(t, agrees, "the engine would wait for a snapshot, for which an open gate never asks")
}

func TestGateStaysClosedDuringADispute(t *testing.T) {
	ctx := t.Context()
	var gate pinGate
	gate.closed.Store(ctx, true)
	gate.disputed.Store(ctx, true)
	require.False(t, gate.openUnlessDisputed(ctx))
	require.True(t, gate.closed.Load(ctx))

	gate.disputed.Store(ctx, false)
	require.True(t, gate.openUnlessDisputed(ctx))
	require.False(t, gate.closed.Load(ctx))
}
