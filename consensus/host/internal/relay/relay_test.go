package relay

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/internal/gate"
	"github.com/synodkit/synod/consensus/internal/feed"
	"github.com/synodkit/synod/stm"
)

func TestRepetitionsDoNotPileUp(t *testing.T) {
	ctx := t.Context()
	members, err := consensus.NewSet(consensus.Member{ID: "a", Weight: 1})
	require.NoError(t, err)
	out := stm.NewVar(feed.Feed[gate.Signed]{})
	r, g := New(ctx, out), gate.New(gate.Config{Members: members, Pools: 1})
	r.BeginEpoch(g)
	sent := func() uint64 {
		require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error { r.Publish(tx); return nil }))
		return out.Load(ctx).End()
	}

	f := &gate.Fact{Kind: &gate.Kind{Step: func(any) string { return "proposal" }}, Signed: gate.Signed{Raw: []byte("fact")}}
	g.Add(f)
	r.Send(f.Signed)
	require.EqualValues(t, 1, sent())

	for n := range uint(1000) {
		r.Repeat(n + 1)
	}
	require.EqualValues(t, 1001, sent())
	unread, _ := out.Load(ctx).Since(0)
	require.Less(t, len(unread), 3*periodMin)
	require.True(t, unread[0].Repeat)

	r = New(ctx, out)
	require.EqualValues(t, 1001, sent(), "cursors outlast a restart")
}
