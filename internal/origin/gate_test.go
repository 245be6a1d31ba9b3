package origin

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/handshake"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

type nobody struct{}

func (nobody) Connected(*stm.Tx) []p2p.PeerID { return nil }

// newGate returns that of a node with the final blocks 20 to 30.
func newGate(log bool) *Gate {
	return &Gate{
		Store: store.NewMemory(), Network: nobody{}, Log: log,
		Final:   func(context.Context) uint64 { return 30 },
		Trusted: func(_ *stm.Tx, peer p2p.PeerID) bool { return peer == "validator" },
		HashAt: func(_ context.Context, height uint64) chain.Hash {
			if height < 20 {
				return chain.Hash{}
			}
			return chain.Hash{byte(height)}
		},
	}
}

func TestWhomARestoredNodeAdmits(t *testing.T) {
	ours := Origin{Era: 2, Height: 10, Hash: chain.Hash{10}}
	lost := chain.Hash{99}
	for name, test := range map[string]struct {
		peer     answer
		bft, log bool
	}{
		"new":                    {answer{}, true, true},
		"at the checkpoint":      {answer{Final: 10, Hash: chain.Hash{10}}, true, true},
		"on our chain":           {answer{Final: 25, Hash: chain.Hash{25}}, true, true},
		"lost blocks":            {answer{Final: 25, Hash: lost}, false, false},
		"at a pruned height":     {answer{Final: 11, Hash: lost}, false, false},
		"ahead of shared blocks": {answer{Final: 40, Hash: lost, Asked: chain.Hash{30}}, false, false},
		"pruned follower":        {answer{Origin: Origin{Era: 2}, Final: 90, Hash: chain.Hash{90}}, true, true},
		"another checkpoint":     {answer{Origin: Origin{Era: 2, Height: 9, Hash: chain.Hash{9}}, Final: 9}, false, true},
		"a fork in our era":      {answer{Origin: ours, Final: 40, Asked: lost}, true, false},
		"later era":              {answer{Origin: Origin{Era: 3}, Final: 40, Asked: chain.Hash{30}}, true, true},
		"later era, and a fork":  {answer{Origin: Origin{Era: 3}, Final: 40, Asked: lost}, false, false},
	} {
		q := question{Origin: ours, Final: 30}
		require.Equal(t, test.bft, newGate(false).admits(t.Context(), q, test.peer), name)
		require.Equal(t, test.log, newGate(true).admits(t.Context(), q, test.peer), "a log: %s", name)
	}
}

func TestFollowerRefusesOnlyAConflict(t *testing.T) {
	admits := func(peer answer) bool {
		return newGate(false).admits(t.Context(), question{Origin: Origin{Era: 2}, Final: 30}, peer)
	}
	require.True(t, admits(answer{Origin: Origin{Era: 2, Height: 10, Hash: chain.Hash{10}}}))
	require.True(t, admits(answer{Final: 11, Hash: chain.Hash{11}}), "at a pruned height")
	require.False(t, admits(answer{Final: 25, Hash: chain.Hash{99}}))
}

func TestOnlyALogAdoptsAnEraAndOnlyFromATrustedPeerThatAdmitsIt(t *testing.T) {
	adopted := func(log bool, peer p2p.PeerID, refused bool) uint64 {
		g := newGate(log)
		_ = g.note(t.Context(), meeting{peer: peer, inbound: true, refused: refused, theirs: Origin{Era: 5}})
		require.NoError(t, g.AdoptEra(t.Context(), peer))
		o, err := Load(g.Store)
		require.NoError(t, err)
		return o.Era
	}
	require.EqualValues(t, 5, adopted(true, "validator", false))
	require.Zero(t, adopted(false, "validator", false))
	require.Zero(t, adopted(true, "stranger", false))
	require.Zero(t, adopted(true, "validator", true))
}

func TestWarningEndsAndStrangersAreForgotten(t *testing.T) {
	ctx, g := t.Context(), newGate(false)
	before := env.ClockOf(ctx).Elapsed()
	for _, peer := range []p2p.PeerID{"a", "validator", "b", "c"} {
		require.ErrorIs(t, g.note(ctx, meeting{peer: peer, refused: true}), handshake.ErrRefused)
	}
	after := env.ClockOf(ctx).Elapsed() + refusalLasts
	causes, err := stm.Query(ctx, func(tx *stm.Tx) []string {
		return []string{g.Condition(tx, before, 30, true).Cause, g.Condition(tx, after, 30, true).Cause}
	})
	require.NoError(t, err)
	require.Contains(t, causes[0], "validator")
	require.Empty(t, causes[1])
	require.Len(t, g.meetings.Load(ctx), 2)
}
