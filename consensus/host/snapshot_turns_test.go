package host

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/internal/vouch"
	"github.com/synodkit/synod/consensus/internal/snapshot"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func TestSourcesOfASnapshotTakeTurns(t *testing.T) {
	const size = 4 << 20
	const slowly = 10 * time.Minute // for all of it
	for second, within := range map[consensus.ID]time.Duration{"quick": 2 * snapshotTurn, "slow": slowly + time.Second, "down": slowly + time.Second} {
		require.NoError(t, sim.Run(1, func(ctx context.Context) error {
			source, err1 := snapshot.OpenKeeper(store.NewMemory(), "s/", nil)
			own, err2 := snapshot.OpenKeeper(store.NewMemory(), "s/", nil)
			require.NoError(t, errors.Join(err1, err2))
			stored, err := source.Write(ctx, 7, nil, func(w io.Writer) error { _, err := w.Write(make([]byte, size)); return err })
			require.NoError(t, err)
			began := env.Now(ctx)
			var took time.Duration
			ask := func(ctx context.Context, from consensus.ID, request []byte) ([]byte, error) {
				if request[0] == askDecision { // all chunks have come
					took = env.Since(ctx, began)
				}
				if request[0] == askDecision || from == "down" {
					return nil, io.EOF
				}
				answer, err := source.Serve(ctx, request[1:], 0)
				if from == "slow" && err == nil {
					err = env.Sleep(ctx, slowly/size*time.Duration(len(answer)))
				}
				return answer, err
			}
			offered := vouch.Entry{Name: snapshot.Name{Index: 7, ID: stored.ID()}, Sources: []consensus.ID{"slow", second}}
			exchange := new(snapshotExchange)
			for attempts := 0; took == 0 && attempts < 10; attempts++ {
				_, err = exchange.fetchFromAny(ctx, own, ask, offered)
			}
			require.ErrorIs(t, err, io.EOF)
			require.Positive(t, took)
			require.Less(t, took, within, second)
			return nil
		}).Err)
	}
}

func TestSlowSourceCannotHoldASnapshotThatOthersHaveReplaced(t *testing.T) {
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		source, err1 := snapshot.OpenKeeper(store.NewMemory(), "s/", nil)
		own, err2 := snapshot.OpenKeeper(store.NewMemory(), "s/", nil)
		members, err3 := consensus.NewSet(consensus.Member{ID: "slow", Weight: 1}, consensus.Member{ID: "correct", Weight: 3})
		require.NoError(t, errors.Join(err1, err2, err3))
		stored, err := source.Write(ctx, 7, nil, func(w io.Writer) error { _, err := w.Write(make([]byte, 4<<20)); return err })
		require.NoError(t, err)
		offers := map[consensus.ID]snapshot.Name{"slow": {Index: 7, ID: stored.ID()}, "correct": {Index: 9}}
		ask := func(ctx context.Context, from consensus.ID, request []byte) ([]byte, error) {
			if request[0] == askOffer {
				return unsignedOffers(from).Sign(ctx, []snapshot.Name{offers[from]})
			}
			if from == "correct" {
				return nil, nil
			}
			answer, err := source.Serve(ctx, request[1:], 0)
			return answer, errors.Join(err, env.Sleep(ctx, time.Duration(len(answer))*100*time.Microsecond))
		}
		exchange := &snapshotExchange{
			family: new(family), offers: unsignedOffers("self"), waiting: stm.NewVar(""),
			config: &Config{SnapshotTrust: func(*stm.Tx) *consensus.Set { return members }},
		}
		exchange.family.traits.Witness = func(consensus.Weight) consensus.Weight { return 2 }
		began := env.Now(ctx)
		_, err = exchange.fetchFromAny(ctx, own, ask, vouch.Entry{Name: offers["slow"], Sources: []consensus.ID{"slow", "correct"}})
		require.Error(t, err)
		require.Less(t, env.Since(ctx, began), snapshotTurn+snapshotTimeout)
		next, _ := exchange.survey(ctx, own, ask, 0)
		require.Equal(t, offers["correct"], next.Name)

		delete(offers, "correct")
		require.NoError(t, env.Sleep(ctx, snapshotSearch))
		next, _ = exchange.survey(ctx, own, ask, 0)
		require.Equal(t, offers["slow"], next.Name, "without another snapshot, the transfer goes on")
		return nil
	}).Err)
}

func TestLightMembersAreAskedForASnapshotOnlyIfTheirWeightIsNeeded(t *testing.T) {
	all := []consensus.Member{{ID: "heavy", Weight: 100}}
	for i := range 16 {
		all = append(all, consensus.Member{ID: consensus.ID(fmt.Sprint("light", i)), Weight: 1})
	}
	members, err1 := consensus.NewSet(all...)
	own, err2 := snapshot.OpenKeeper(store.NewMemory(), "s/", nil)
	require.NoError(t, errors.Join(err1, err2))
	for _, c := range []struct{ witness, asked, sources int }{{100, 1, 1}, {105, 6, 2}} {
		asked := 0
		ask := func(ctx context.Context, from consensus.ID, _ []byte) ([]byte, error) {
			asked++
			return unsignedOffers(from).Sign(ctx, []snapshot.Name{{Index: 7}})
		}
		exchange := &snapshotExchange{
			family: new(family), offers: unsignedOffers("self"), waiting: stm.NewVar(""),
			config: &Config{SnapshotTrust: func(*stm.Tx) *consensus.Set { return members }},
		}
		exchange.family.traits = Traits{Byzantine: true, Witness: func(consensus.Weight) consensus.Weight { return consensus.Weight(c.witness) }}
		found, ok := exchange.survey(t.Context(), own, ask, 0)
		require.True(t, ok)
		require.Equal(t, c.asked, asked)
		require.Len(t, found.Sources, c.sources)
		require.EqualValues(t, "heavy", found.Sources[0])
	}
}

// This member and two light ones are a majority.
func TestLightMembersOfferASnapshotUnderCrashFaults(t *testing.T) {
	members, err1 := consensus.NewSet(
		consensus.Member{ID: "self", Weight: 4}, consensus.Member{ID: "down", Weight: 4},
		consensus.Member{ID: "a", Weight: 1}, consensus.Member{ID: "b", Weight: 1}, consensus.Member{ID: "c", Weight: 1})
	own, err2 := snapshot.OpenKeeper(store.NewMemory(), "s/", nil)
	require.NoError(t, errors.Join(err1, err2))
	ask := func(ctx context.Context, from consensus.ID, _ []byte) ([]byte, error) {
		if from == "down" {
			return nil, io.EOF
		}
		return unsignedOffers(from).Sign(ctx, []snapshot.Name{{Index: 7}})
	}
	exchange := &snapshotExchange{
		family: &family{traits: Traits{}.withDefaults()}, offers: unsignedOffers("self"), waiting: stm.NewVar(""),
		config: &Config{Self: "self", SnapshotTrust: func(*stm.Tx) *consensus.Set { return members }},
	}
	found := false
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		for surveys := 0; surveys < 20 && !found; surveys++ {
			_, found = exchange.survey(ctx, own, ask, 0)
		}
		return nil
	}).Err)
	require.True(t, found)
}

// surveyingExchange trusts the members "a", "b" and "c", and believes any two of them.
func surveyingExchange(t *testing.T) *snapshotExchange {
	members, err := consensus.NewSet(consensus.Member{ID: "a", Weight: 1}, consensus.Member{ID: "b", Weight: 1}, consensus.Member{ID: "c", Weight: 1})
	require.NoError(t, err)
	return &snapshotExchange{
		family: &family{traits: Traits{Witness: func(consensus.Weight) consensus.Weight { return 2 }}},
		config: &Config{SnapshotTrust: func(*stm.Tx) *consensus.Set { return members }},
		offers: unsignedOffers("self"), waiting: stm.NewVar(""),
	}
}

func TestSurveyEndsIfTheFirstMemberOffersNothing(t *testing.T) {
	asked := 0
	ask := func(context.Context, consensus.ID, []byte) ([]byte, error) {
		asked++
		return nil, nil
	}
	_, found := surveyingExchange(t).survey(t.Context(), memoryKeeper(t), ask, 0)
	require.False(t, found)
	require.Equal(t, 1, asked)
}

func TestSurveyFindsOnlySnapshotsAboveTheHeight(t *testing.T) {
	ask := func(ctx context.Context, from consensus.ID, _ []byte) ([]byte, error) {
		return unsignedOffers(from).Sign(ctx, []snapshot.Name{{Index: 7}})
	}
	for height, want := range map[uint64]bool{6: true, 7: false} {
		_, found := surveyingExchange(t).survey(t.Context(), memoryKeeper(t), ask, height)
		require.Equal(t, want, found, "at height %d", height)
	}
}

func TestSurveyPrefersABegunTransferOnlyWhileItAdvances(t *testing.T) {
	ctx, exchange, source, own := t.Context(), surveyingExchange(t), memoryKeeper(t), memoryKeeper(t)
	stored, err := source.Copy(ctx, 7, nil, make(SnapshotBytes, 1<<20))
	require.NoError(t, err)
	begun, newer := snapshot.Name{Index: 7, ID: stored.ID()}, snapshot.Name{Index: 9}
	offers := map[consensus.ID]snapshot.Name{"a": begun, "b": newer, "c": newer}
	answersLeft := 2 // the manifest and the first chunk
	ask := func(ctx context.Context, from consensus.ID, request []byte) ([]byte, error) {
		if request[0] == askOffer {
			return unsignedOffers(from).Sign(ctx, []snapshot.Name{offers[from]})
		}
		if answersLeft == 0 {
			return nil, io.EOF
		}
		answersLeft--
		return source.Serve(ctx, request[1:], 0)
	}
	for _, want := range []snapshot.Name{begun, newer} {
		_, err := exchange.fetchFromAny(ctx, own, ask, vouch.Entry{Name: begun, Sources: []consensus.ID{"a"}})
		require.ErrorIs(t, err, io.EOF)
		next, _ := exchange.survey(ctx, own, ask, 0)
		require.Equal(t, want, next.Name)
	}
}

func unsignedOffers(self consensus.ID) *vouch.Topic {
	return vouch.NewTopic(vouch.Config{
		NamesMax: 1, Self: self,
		Sign:   func(context.Context, []byte) ([]byte, error) { return nil, nil },
		Verify: func([]consensus.Claim) []int { return nil },
	})
}
