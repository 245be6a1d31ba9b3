//go:build wide

package upgrade

import (
	"maps"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/api"
)

// keyPaths returns the path of every key in a decoded JSON value, with the value of each "name" and "type".
func keyPaths(prefix string, value any) (paths []string) {
	switch value := value.(type) {
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(value)) {
			paths = append(paths, keyPaths(prefix+" "+key, value[key])...)
		}
	case []any:
		for _, element := range value {
			paths = append(paths, keyPaths(prefix, element)...)
		}
	case string:
		if strings.HasSuffix(prefix, " name") || strings.HasSuffix(prefix, " type") {
			prefix += "=" + value
		}
	}
	return append(paths, prefix)
}

// The OpenAPI description has every route, parameter and key, also those that are usually left out.
func TestSchemasProofsAndCheckpointsRemain(t *testing.T) {
	if !needRelease(t).staking {
		t.Skip("the release has none of these")
	}
	w, stored := writtenNetwork(t, "tendermint", (*network).storeCheckpoint)
	n := w.nodes[0]
	for _, n := range w.nodes {
		run(t, current(testnet), "store", "restore", "--home", w.path(n.name), "--from", w.path("checkpoint"), "--unsafe-allow-old", "--era", "1")
	}
	w.start(current(testnet), w.nodes...)
	l := newLoad(w)
	l.nonces = stored.Nonces
	l.advance(2)
	w.requirePrefix(n, stored.Blocks)
	w.ask(oldest(testnet), n, "light bob --consensus %s", w.protocol)
	requireKept(t, "testnet schema", stored.Schema, schemaOf(n, "/openapi.json"))
}

func schemaOf(n *server, route string) []string { return keyPaths("", getJSON[any](n, route)) }

type storedCheckpoint struct {
	Schema []string
	Blocks []api.Block
	Nonces [size]uint64
}

// storeCheckpoint leaves a checkpoint, and folders without stores.
func (w *network) storeCheckpoint() storedCheckpoint {
	w.initTestnet(true)
	l, n := newLoad(w), w.nodes[0]
	w.start(released(testnet), w.nodes...)
	w.bond()
	await(w.t, "the bond counts", func() bool { return w.bonded(n) })
	l.advance(2)
	l.settle()
	if source.Live() {
		w.ask(current(testnet), n, "light bob --consensus %s", w.protocol)
	}
	schema := schemaOf(n, "/openapi.json")
	require.Contains(w.t, schema, " paths /consensus get")
	blocks := w.chain(n)
	l.advance(2)
	l.settle()
	run(w.t, released(testnet), "store", "checkpoint", "--node", n.url(), "--out", w.path("checkpoint"))
	stop(syscall.SIGTERM, w.nodes...)
	for _, n := range w.nodes {
		require.NoError(w.t, os.RemoveAll(w.path(n.name, "db")))
	}
	return storedCheckpoint{schema, blocks, l.nonces}
}
