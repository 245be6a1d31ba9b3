package host

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/internal/decisions"
	"github.com/synodkit/synod/consensus/host/internal/records"
	"github.com/synodkit/synod/consensus/internal/snapshot"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simtest"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func memoryKeeper(t *testing.T) *snapshot.Keeper {
	k, err := snapshot.OpenKeeper(store.NewMemory(), "s/", nil)
	require.NoError(t, err)
	return k
}

func requireNoPins(t *testing.T, k *snapshot.Keeper) {
	require.NoError(t, k.Clear(t.Context()))
	require.Empty(t, optional(t.Context(), k.List))
}

// provedSnapshot stores a snapshot of height 1, and returns its name and its decision.
func provedSnapshot(t *testing.T, p *family, source *snapshot.Keeper) (snapshot.Name, wire.Decision) {
	sent := wire.Decision{Height: 1, Facts: []wire.Fact{signedVote(t, 1, true)}, Bodies: [][]byte{p.Format.EncodeBody(wire.Body{Height: 1})}}
	d, err := p.decodeDecision(p.Format.EncodeDecision(sent))
	require.NoError(t, err)
	before := decisions.FirstTip(chain.Hash{}, unevenRotation(t).Set())
	meta, err := encodeSharedMeta(before, d, before.After(d, nil, nil, nil))
	require.NoError(t, err)
	stored, err := source.Copy(t.Context(), 1, meta, SnapshotBytes("state"))
	require.NoError(t, err)
	return snapshot.Name{Index: 1, ID: stored.ID()}, sent
}

// Members vouch for a snapshot, but only its source stands for the decision that comes with it.
func TestFetchedSnapshotComesOnlyWithItsOwnProvedDecision(t *testing.T) {
	fetch := func(spoil func(*snapshotExchange, *wire.Decision)) error {
		ctx, p, source, own := t.Context(), trustingFamily(t), memoryKeeper(t), memoryKeeper(t)
		name, sent := provedSnapshot(t, p, source)
		exchange := &snapshotExchange{family: p, config: &Config{Verify: hashVerify}, gossip: new(newGossipState("test", 1))}
		spoil(exchange, &sent)
		_, err := exchange.fetchFrom(ctx, own, func(ctx context.Context, request []byte) ([]byte, error) {
			if request[0] == askDecision {
				return p.Format.EncodeDecision(sent), nil
			}
			return source.Serve(ctx, request[1:], 0)
		}, name)
		requireNoPins(t, own)
		return err
	}
	require.NoError(t, fetch(func(*snapshotExchange, *wire.Decision) {}))
	for _, c := range []struct {
		want  string
		spoil func(*snapshotExchange, *wire.Decision)
	}{
		{"not that of the snapshot", func(_ *snapshotExchange, d *wire.Decision) { d.Height++ }},
		{"not that of the snapshot", func(_ *snapshotExchange, d *wire.Decision) { d.Epoch++ }},
		{"not that of the snapshot", func(_ *snapshotExchange, d *wire.Decision) { d.Bodies[0] = append(d.Bodies[0], 0) }},
		{"not that of the snapshot", func(x *snapshotExchange, _ *wire.Decision) { x.family.proves = nil }}, // so its facts are padding
		{"has begun era 1", func(x *snapshotExchange, _ *wire.Decision) { x.gossip.progress.Store(t.Context(), Status{Era: 1}) }},
		{"1 bad signatures", func(_ *snapshotExchange, d *wire.Decision) { d.Facts[0].Signature[0]++ }},
	} {
		err := fetch(c.spoil)
		require.ErrorIs(t, err, ErrRefused, c.want)
		require.ErrorContains(t, err, c.want)
	}
}

func TestSnapshotOfAnEarlierRunIsNotHandedOver(t *testing.T) {
	ctx, p, source, own := t.Context(), trustingFamily(t), memoryKeeper(t), memoryKeeper(t)
	name, sent := provedSnapshot(t, p, source)
	members, err := consensus.NewSet(consensus.Member{ID: "a", Weight: 1})
	require.NoError(t, err)
	exchange := newSnapshotExchange(p, signingConfig("b"), new(newGossipState("test", 1)), nil, nil)
	exchange.gossip.members.Store(ctx, members)
	exchange.use(ctx, own)
	later := memoryKeeper(t)
	ask := func(ctx context.Context, from consensus.ID, request []byte) ([]byte, error) {
		switch request[0] {
		case askOffer:
			return signedOffer(t, p, from, "snapshots", []snapshot.Name{name}), nil
		case askDecision:
			exchange.use(ctx, later)
			return p.Format.EncodeDecision(sent), nil
		}
		return source.Serve(ctx, request[1:], 0)
	}
	require.NoError(t, exchange.fetchIfPruned(ctx, own, ask, 0))
	require.Same(t, later, exchange.keeper.Load(ctx))
	require.Empty(t, exchange.waiting.Load(ctx), "the transfer has succeeded")
	require.Nil(t, exchange.fetched.Load(ctx))
}

func TestSnapshotThatTheLogHasReachedIsDropped(t *testing.T) {
	d, _ := servingDriver(t)
	log := decisions.New(decisions.Config{Reader: d.stored}, decisions.Tip{Height: 6})
	d.exchange.fetched.Store(t.Context(), &fetchedSnapshot{at: decisions.Tip{Height: 5, Rotation: unevenRotation(t)}})
	require.NoError(t, d.exchange.install(t.Context(), log))
	require.EqualValues(t, 6, log.Height())
	require.Nil(t, d.exchange.fetched.Load(t.Context()))
}

// Its fetcher waits until the log has reached a snapshot, and would never fetch a lost one again.
func TestSnapshotThatArrivesDuringAnInstallIsKept(t *testing.T) {
	rotation := unevenRotation(t)
	overtaken := &fetchedSnapshot{at: decisions.Tip{Height: 5, Rotation: rotation}}
	next := &fetchedSnapshot{at: decisions.Tip{Height: 9, Rotation: rotation}}
	for _, before := range []*fetchedSnapshot{nil, overtaken} {
		simtest.Check(t, func(ctx context.Context) error {
			stored := decisions.Reader{Space: records.Space{Store: store.NewMemory(), Protocol: "test"}}
			log := decisions.New(decisions.Config{Reader: stored}, decisions.Tip{Height: 6})
			exchange := &snapshotExchange{fetched: stm.NewVar(before)}
			err := registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
				s.Go("fetch", func(ctx context.Context) error { exchange.fetched.Store(ctx, next); return nil })
				s.Go("install", func(ctx context.Context) error { return exchange.install(ctx, log) })
				return nil
			})
			if err == nil && log.Height() != next.at.Height && exchange.fetched.Load(ctx) != next {
				return errors.New("the snapshot is neither installed nor waiting")
			}
			return err
		}, simtest.Runs(50))
	}
}

func TestSnapshotIsOfferedOnlyWhileItsDecisionIsHeld(t *testing.T) {
	d, _ := servingDriver(t)
	for first, offered := range map[uint64]bool{3: false, 4: true, 5: true, 6: false} {
		d.gossip.decided.Store(t.Context(), decisions.Range{First: first, Last: first + 1})
		offer, err := d.ServeSnapshot(t.Context(), "b", numbersRequest(askOffer, 0, 0))
		require.NoError(t, err)
		require.Equal(t, offered, len(offer) > 0, "decisions %d and %d", first, first+1)
	}
}

func TestMalformedSnapshotRequestIsTheSendersFault(t *testing.T) {
	d, _ := servingDriver(t)
	offer := numbersRequest(askOffer, 0, 0)
	for _, request := range [][]byte{nil, numbersRequest(askDecision+1, 0, 0), offer[:len(offer)-1], slices.Concat(offer, []byte{0})} {
		_, err := d.ServeSnapshot(t.Context(), "b", request)
		require.ErrorIs(t, err, ErrMessage, "%x", request)
	}
}
