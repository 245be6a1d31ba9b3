package relay

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/internal/bodies"
	"github.com/synodkit/synod/consensus/host/internal/gate"
	"github.com/synodkit/synod/consensus/internal/feed"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/stm"
)

func TestBodyInsideItsFactIsAwaitedAndSeldomRepeated(t *testing.T) {
	ctx := t.Context()
	members, err := consensus.NewSet(consensus.Member{ID: "a", Weight: 1})
	require.NoError(t, err)
	out := Feeds{stm.NewVar(feed.Feed[gate.Signed]{}), stm.NewVar(feed.Feed[wire.Whole]{}), stm.NewVar(feed.Feed[wire.Whole]{})}
	r, g := New(ctx, out), gate.New(gate.Config{Members: members, Pools: 1})
	var body *bodies.Body
	r.BeginEpoch(g, func(chain.Hash) *bodies.Body { return body }, 1)
	sent := func() [3]uint64 {
		require.NoError(t, r.Check())
		require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error { r.Publish(tx); return nil }))
		return [3]uint64{out.Facts.Load(ctx).End(), out.Own.Load(ctx).End(), out.Relayed.Load(ctx).End()}
	}

	kind := &gate.Kind{Step: func(any) string { return "proposal" }}
	f := &gate.Fact{Kind: kind, Signed: gate.Signed{Raw: []byte("fact"), Bodies: []chain.Hash{{1}}}}
	g.Add(f)
	r.Send(f, f.Signed)
	r.SendCompleted()
	require.Equal(t, [3]uint64{1, 0, 0}, sent())
	body = &bodies.Body{Raw: []byte("+body")}
	r.SendCompleted()
	require.Equal(t, [3]uint64{1, 0, 1}, sent())
	whole, _ := out.Relayed.Load(ctx).Since(0)
	require.Equal(t, "fact+body", string(whole[0].Bytes()))

	for n := range uint(1000) {
		r.Repeat(n + 1)
	}
	require.Equal(t, [3]uint64{1001, 0, 9}, sent(), "the body goes with repetitions 4, 8, ..., 512")
	unread, _ := out.Facts.Load(ctx).Since(0)
	require.Less(t, len(unread), 3*periodMin)
	require.True(t, unread[0].Repeat)

	r = New(ctx, out)
	require.Equal(t, [3]uint64{1001, 0, 9}, sent(), "cursors outlast a restart")
	r.incomplete = []*gate.Fact{{Kind: kind}}
	require.Error(t, r.Check())
	r = New(ctx, Feeds{Facts: out.Facts})
	r.incomplete = []*gate.Fact{f}
	require.Error(t, r.Check(), "in this format bodies travel by themselves")
}
