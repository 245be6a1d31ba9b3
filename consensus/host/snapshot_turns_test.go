package host

import (
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/internal/vouch"
	"github.com/synodkit/synod/consensus/internal/snapshot"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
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
					took = env.Now(ctx).Sub(began)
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
			_, err = new(snapshotExchange).fetchFromAny(ctx, own, ask, offered)
			require.ErrorIs(t, err, io.EOF)
			require.Positive(t, took)
			require.Less(t, took, within, second)
			return nil
		}).Err)
	}
}
