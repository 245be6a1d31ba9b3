package abci

import (
	"context"
	"errors"
	"testing"
	"time"

	pb "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/store"
)

// changingHistory returns epochs of about 50 validators, which join, change their power and leave.
func changingHistory(t *testing.T, count int) (all []epoch) {
	var updates []pb.ValidatorUpdate
	for i := range 50 {
		updates = append(updates, update(i, 3))
	}
	var e epoch
	for i := range count {
		set, err := e.Validators.updated(updates)
		require.NoError(t, err)
		e = epoch{First: e.First + 1, Validators: set, Previous: digest(e)}
		all = append(all, e)
		updates = []pb.ValidatorUpdate{update(i%50, int64(1+i%7)), update(50, int64((i+1)%2))}
	}
	return all
}

func TestValidatorHistoryAsDifferences(t *testing.T) {
	const released = 10 // epochs that an earlier release has stored
	ctx := t.Context()
	history := changingHistory(t, 2*wholeEpochEvery+2)
	n := &Node{blocks: blockStore{store.NewMemory()}}
	w := n.blocks.writer()
	for i, e := range history {
		if i < released {
			w.put(ctx, keyOf(epochKeys, uint64(i)), encode(e))
		} else {
			w.putEpoch(ctx, uint64(i), e, history[i-1].Validators)
		}
	}
	require.Less(t, w.batch.SizeBytes(), 300*len(history))
	require.NoError(t, w.flush(ctx, store.Visible))

	last := history[len(history)-1]
	at := state{Epoch: uint64(len(history) - 1), EpochFirst: last.First, Validators: last.Validators, PreviousEpoch: last.Previous}
	sent := map[p2p.PeerID]int{}
	s := &syncer{Node: n, spent: map[p2p.PeerID]time.Duration{}}
	s.ask = func(ctx context.Context, peer p2p.PeerID, q syncRequest) ([]byte, error) {
		if q.Kind == askEpochChanges && peer == "released" {
			return nil, errors.New("unknown request")
		}
		raw, err := n.answerSync(ctx, q)
		if q.Kind == askEpochChanges && peer == "liar" {
			raw[len(raw)-1]++
		}
		sent[peer] += len(raw)
		return raw, err
	}
	for _, peer := range []p2p.PeerID{"current", "released", "liar"} {
		fetched, err := s.fetchEpochs(ctx, &candidate{snapshot: snapshot{State: at}, sources: []source{{peer: peer}}})
		require.NoError(t, err, peer)
		require.Equal(t, digest(history), digest(fetched), peer)
	}
	require.Less(t, 10*sent["current"], sent["released"])
}
