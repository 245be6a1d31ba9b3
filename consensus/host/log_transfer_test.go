package host

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
)

// downloadSnapshot has a member fetch the snapshot at entry 7, after a change of its position. The source calls
// beforeChunks once it has sent the manifest.
func downloadSnapshot(t *testing.T, change func(*logPosition), beforeChunks func(context.Context, *logDriver) error) error {
	return sim.Run(1, func(ctx context.Context) error {
		l, source := soleMember(t, new(sinkMachine)), memoryKeeper(t)
		id, err := l.store.found(ctx, nil)
		require.NoError(t, err)
		l.membership.identity.Store(ctx, &id)
		at := logPosition{Index: 7, Roster: id.Roster}
		change(&at)
		require.NoError(t, source.Save(ctx, 7, l.store.codec.Append(nil, at), SnapshotBytes("state")))
		requests := 0
		ask := func(ctx context.Context, _ consensus.ID, request []byte) ([]byte, error) {
			if requests++; requests > 1 {
				if err := beforeChunks(ctx, l); err != nil {
					return nil, err
				}
			}
			return source.Serve(ctx, request, 0)
		}
		_, err = l.fetcher.download(ctx, memoryKeeper(t), replog.FetchSnapshot{Index: 7}, ask)
		return err
	}).Err
}

func TestLogDownloadsOnlyASnapshotOfItsClusterAndIndex(t *testing.T) {
	proceed := func(context.Context, *logDriver) error { return nil }
	require.NoError(t, downloadSnapshot(t, func(*logPosition) {}, proceed))
	require.ErrorIs(t, downloadSnapshot(t, func(at *logPosition) { at.Index++ }, proceed), ErrOtherCluster)
	require.ErrorIs(t, downloadSnapshot(t, func(at *logPosition) { at.Roster.Origin++ }, proceed), ErrOtherCluster)
	require.ErrorContains(t, downloadSnapshot(t, func(at *logPosition) { at.Roster.Config.Voters = nil }, proceed), "0 voters")
}

func TestSlowDownloadGivesWayOnlyToANewerSnapshotOrLeader(t *testing.T) {
	download := func(wanted replog.FetchSnapshot) error {
		return downloadSnapshot(t, func(*logPosition) {}, func(ctx context.Context, l *logDriver) error {
			l.core.Fetch.Store(ctx, &wanted)
			return env.Sleep(ctx, 2*time.Second)
		})
	}
	require.NoError(t, download(replog.FetchSnapshot{Index: 7}))
	require.ErrorContains(t, download(replog.FetchSnapshot{Index: 8}), "is needed now")
	require.ErrorContains(t, download(replog.FetchSnapshot{Index: 7, From: 1}), "is needed now")
}
