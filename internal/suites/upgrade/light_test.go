//go:build wide

package upgrade

import (
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/home"
)

// The command keeps the newer of the saved trust and the one that it has just verified. So after it has
// asked a node that lags, the release's file is unchanged only if the command could read it.
func TestSynodLightTrust(t *testing.T) {
	if !needRelease(t).lightTrust {
		t.Skip("this release saves no trust")
	}
	w, _ := writtenNetwork(t, "tendermint", func(w *network) any {
		w.init(released(synod))
		w.start(released(synod), w.nodes...)
		w.awaitHeight(3)
		lagging := w.nodes[size-1]
		stop(syscall.SIGTERM, lagging)
		w.nodes = w.nodes[:size-1]
		w.awaitHeight(w.status(w.nodes[0]).Height + 5)
		w.ask(released(synod), w.nodes[0], "light")
		stop(syscall.SIGTERM, w.nodes...)
		return nil
	})
	config := w.path("node0", home.ConfigFile) // a recording outlives the default period
	writeFile(t, config, strings.Replace(readFile(t, config), "{", `{"trust_period": "876000h",`, 1))
	file, lagging := w.path("light-trust.cbor"), w.nodes[size-1]
	saved := readFile(t, file)
	w.start(current(synod), lagging)
	w.ask(current(synod), lagging, "light")
	require.Equal(t, saved, readFile(t, file))

	require.NoError(t, os.Remove(file))
	w.ask(current(synod), lagging, "light")
	require.NotEqual(t, saved, readFile(t, file), "the node does not lag")
}
