package abci

import (
	"context"
	"errors"
	"io"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/interop/abci/internal/provoked"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/stm"
)

func TestRepeatedBadGreetingsEndAPublicPeersService(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	c := newCluster(t, tendermint.Protocol(), 2)
	violations := stm.NewVar(0)
	c.base.Report = func(err error) {
		if e, ok := errors.AsType[*provoked.Error](err); ok && e.Kind == provoked.Violation {
			set(ctx, violations, violations.Load(ctx)+1) // the test causes one at a time
		}
	}
	n := c.start(0, &journal{})
	require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error {
		tx.Check(n.replica.Get(tx) != nil && n.links.router.Essential(tx, "node1"))
		return nil
	}))
	for id, greetings := range map[p2p.PeerID]int{"node1": 10, "twice": 2, "thrice": 3} {
		open := c.visitor(id)
		for range greetings {
			before := violations.Load(ctx)
			_, err := open(host.ProtocolIDs()[0]).Stream.Write([]byte("\xff\xff\xff\xff\xff\xff\xff\xff"))
			require.NoError(t, err)
			require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error {
				tx.Check(violations.Get(tx) > before)
				return nil
			}))
		}
	}
	require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error {
		tx.Check(n.conduct.admits(tx, "node1") && n.conduct.admits(tx, "twice") && !n.conduct.admits(tx, "thrice"))
		tx.Check(slices.Equal(slices.Sorted(slices.Values(n.config.Network.Connected(tx))), []p2p.PeerID{"node1", "twice"}))
		return nil
	}))
}

func TestWhatACorrectNodeMayCauseCostsItNothing(t *testing.T) {
	ctx := t.Context()
	nobody := func(*stm.Tx, p2p.PeerID) bool { return false }
	c := newConduct(&Config{Report: func(error) {}}, nobody, nobody)
	scoreAfter := func(err error) float64 {
		for range 100 {
			c.reportRouted(ctx, "peer", err)
		}
		score, err := stm.Query(ctx, func(tx *stm.Tx) float64 { return c.scores.Score(tx, "peer") })
		require.NoError(t, err)
		return score
	}
	for what, err := range map[string]error{
		"it lacks a protocol":     p2p.ErrProtocol,
		"it greets late":          &p2p.Violation{Peer: "peer", State: greetingState, Kind: p2p.Timeout, Err: io.EOF},
		"its proof fails here":    &p2p.Violation{Peer: "peer", State: "Greeted", Kind: p2p.Invalid, Err: io.EOF},
		"its records are too big": &p2p.Violation{Peer: "peer", State: "Open", Kind: p2p.Invalid, Err: p2p.Unproven(io.EOF)},
	} {
		require.Zero(t, scoreAfter(err), what)
	}
	malformed := scoreAfter(&p2p.Violation{Peer: "peer", State: greetingState, Kind: p2p.Garbage, Err: io.EOF})
	require.Less(t, malformed, float64(peers.RefusedAt))
	require.Greater(t, malformed, float64(peers.BannedAt), "a refusal for minutes, and no long ban")
}
