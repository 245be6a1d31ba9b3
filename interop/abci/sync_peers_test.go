package abci

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/trust"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/sim"
)

func TestSlowPeersCostStateSyncOneTurn(t *testing.T) {
	const slowAnswer = 50 * time.Second
	s := unstarted(t).syncer
	s.trusted = blocks.Validators{{Key: testKey(0).Public(), Power: 1}}
	s.ask = func(ctx context.Context, peer p2p.PeerID, _ syncRequest) ([]byte, error) {
		if peer == "slow" {
			return nil, env.Sleep(ctx, slowAnswer)
		}
		signature := s.rules.Domain("peer").Sign(testKey(0), []byte(peer))
		return blocks.Encode(offers{Key: testKey(0).Public(), Signature: signature, Snapshots: []snapshot{{Chunks: 100}}}), nil
	}
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		began := env.Now(ctx)
		require.Len(t, s.collectOffers(ctx, []p2p.PeerID{"slow", "slow", "quick"}, false), 1)
		require.Equal(t, surveyWait, env.Now(ctx).Sub(began))

		c := &candidate{sources: []source{{peer: "slow"}, {peer: "quick"}}, proven: true}
		for index := range uint32(100) {
			require.NoError(t, errorOf(s.fetchChunk(ctx, c, index)))
		}
		require.Equal(t, surveyWait+slowAnswer, env.Now(ctx).Sub(began))
		return nil
	}).Err)
}

func TestPublicPeersShareOnePlaceAtTheApplication(t *testing.T) {
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		place := newSnapshotPlace()
		load := func(ctx context.Context, _ syncRequest) ([]byte, error) {
			return []byte{1}, env.Sleep(ctx, 2*time.Second)
		}
		ask := func(ctx context.Context, peer p2p.PeerID, q syncRequest) ([]byte, error) {
			return place.answer(ctx, trust.Of(peer == "light", peer == "validator"), q, load)
		}
		answers := askAll(ctx, ask, []p2p.PeerID{"a", "b", "c", "validator", "light"}, syncRequest{Kind: askChunk}, 3*time.Second)
		require.ElementsMatch(t, [][]byte{{1}, nil, nil}, answers[:3])
		require.NotNil(t, answers[3])
		require.NotNil(t, answers[4])
		return nil
	}).Err)
}

func TestLightValidatorsShareTheTurnsOfOneSource(t *testing.T) {
	const chunks, slowAnswer = 100, 50 * time.Second
	s := &syncer{spent: map[p2p.PeerID]time.Duration{}}
	c := new(candidate)
	for i := range 17 {
		s.trusted = append(s.trusted, blocks.Validator{Key: testKey(i).Public(), Power: 1})
		c.sources = append(c.sources, source{p2p.PeerID(fmt.Sprint(i)), testKey(i).Public()})
	}
	s.trusted[16].Power = 1000
	s.ask = func(ctx context.Context, peer p2p.PeerID, _ syncRequest) ([]byte, error) {
		if peer == "16" {
			return nil, env.Sleep(ctx, time.Second)
		}
		return nil, env.Sleep(ctx, slowAnswer)
	}
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		began := env.Now(ctx)
		for range chunks {
			require.NoError(t, errorOf(s.fetch(ctx, c, "chunk", syncRequest{}, func([]byte) error { return nil })))
		}
		require.LessOrEqual(t, env.Now(ctx).Sub(began), 2*chunks*time.Second+slowAnswer)
		return nil
	}).Err)
}
