package p2p_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
)

// A program may replace Essential in a Conn that it gets from a node, and know nothing of Light.
func TestEssentialDecidesWhoIsTrustedUnlessThePeerIsLight(t *testing.T) {
	yes := func(context.Context) bool { return true }
	no := func(context.Context) bool { return false }
	ctx := t.Context()
	require.True(t, p2p.Conn{Essential: yes}.IsTrusted(ctx))
	require.True(t, p2p.Conn{Essential: yes, Light: no}.IsTrusted(ctx))
	require.False(t, p2p.Conn{Essential: yes, Light: yes}.IsTrusted(ctx))
	require.False(t, p2p.Conn{Essential: no, Light: no}.IsTrusted(ctx))
	require.False(t, p2p.Conn{Light: no}.IsTrusted(ctx))
}
