package folder

import (
	"fmt"
	"io/fs"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/store/pebble"
)

func TestOnlyALostStoreIsToBePutBack(t *testing.T) {
	advice := func(err error) string {
		return WithWayOut(err, &app.App{Name: "names"}, Place{Home: t.TempDir()}).Error()
	}
	require.Contains(t, advice(recovery.ErrStale), "; put back the db/ that the node last ran with, or run: names store restore")
	require.Contains(t, advice(pebble.ErrCorrupt), "corrupt; run: names store restore")
	require.Contains(t, advice(pebble.ErrCorrupt), " --node <URL of a running member> --replace")
}

func TestDeniedFileNamesTheUser(t *testing.T) {
	if os.Getuid() < 0 {
		t.Skip("users have no numbers here")
	}
	denied := &fs.PathError{Op: "open", Path: home.LeaderFile, Err: fs.ErrPermission}
	for _, err := range []error{fmt.Errorf("--home: %w", denied), home.Node{}.Mistake("leader_key", denied)} {
		require.ErrorIs(t, WithUser(err), err)
		require.ErrorContains(t, WithUser(err), fmt.Sprintf("runs as user %d:", os.Getuid()))
	}
	missing := &fs.PathError{Op: "open", Path: home.LeaderFile, Err: fs.ErrNotExist}
	for _, err := range []error{nil, missing, home.Node{}.Mistake("leader_key", missing), os.NewSyscallError("bind", fs.ErrPermission)} {
		require.Equal(t, err, WithUser(err))
	}
}
