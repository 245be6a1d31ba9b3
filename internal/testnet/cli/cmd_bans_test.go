package cli

import (
	"context"
	"net/netip"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/folder"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/store"
)

func TestBansAreListedAndLifted(t *testing.T) {
	long.SkipUnlessWide(t)
	t.Parallel()
	const prefix = "192.0.2.0/24"
	_, folders := initFolders(t, 2)
	spawn(t, folders[0]).end(t, syscall.SIGTERM)
	peer := loaded(t, folders[1]).Config.PeerID
	require.NoError(t, folder.WithStore(t.Context(), folders[0], func(ctx context.Context, st store.Store) error {
		scores := peers.NewLedger(peers.Config{})
		for range 5 {
			scores.ReportFrom(ctx, &p2p.Violation{Peer: p2p.PeerID(peer)}, netip.MustParsePrefix(prefix).Addr())
		}
		ctx, cancel := context.WithCancel(ctx)
		cancel()
		require.ErrorIs(t, scores.Keep(ctx, st), context.Canceled)
		return nil
	}))
	n := spawn(t, folders[0])
	spawn(t, folders[1])
	require.Regexp(t, "^"+peer+" until .*\n"+prefix+" until ", mustRun(t, "bans", "--node", n.ready.HTTP))
	require.Len(t, decoded[banList](t, mustRun(t, "bans", "--node", n.ready.HTTP, "--lift", prefix, "--json")), 1)
	mustFail(t, "is not banned", "bans", "--node", n.ready.HTTP, "--lift", prefix)
	mustRun(t, "bans", "--node", n.ready.HTTP, "--lift", peer)
	waitFor(t, n.ready.HTTP, func(s api.Status) bool { return s.Peers == 1 })

	require.NoError(t, n.cmd.Process.Signal(syscall.SIGTERM))
	require.NoError(t, n.cmd.Wait())
	require.Equal(t, "no bans\n", mustRun(t, "bans", "--node", spawn(t, folders[0]).ready.HTTP))
}
