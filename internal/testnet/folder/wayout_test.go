package folder

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/app"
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
