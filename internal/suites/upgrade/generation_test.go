//go:build wide

package upgrade

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/suites/upgrade/recordingtest"
)

func needGuards(t *testing.T) {
	if !needRelease(t).guards {
		t.Skip("this release has no recording of SYNOD.end or of a generation file with an older store")
	}
}

// replaceStore puts a copy of another directory in the place of a store, and leaves the generation file.
func replaceStore(t *testing.T, store, other string) {
	require.NoError(t, os.RemoveAll(store))
	recordingtest.Copy(t, other, store)
}

// The release's file in DIR.generation refuses an emptied and an older store, and accepts its own.
func TestStoredGenerationFileGuards(t *testing.T) {
	needGuards(t)
	forEach(t, "node bftchain service", func(t *testing.T, kind string) {
		start := func(binary, dir string) string {
			return run(t, binary, "-kind", kind, "-dir", filepath.Join(dir, "db"))
		}
		site, _ := recordingtest.Written(t, source, 0, func(site recordingtest.Site) any {
			require.Equal(t, "started\n", start(released("guarded"), site.Dir))
			recordingtest.Copy(t, filepath.Join(site.Dir, "db"), filepath.Join(site.Dir, "older"))
			require.Equal(t, "started\n", start(released("guarded"), site.Dir))
			recordingtest.Copy(t, filepath.Join(site.Dir, "db"), filepath.Join(site.Dir, "newest"))
			require.DirExists(t, filepath.Join(site.Dir, "db.generation"))
			return nil
		})
		startOn := func(other string) string {
			replaceStore(t, filepath.Join(site.Dir, "db"), other)
			return start(current("guarded"), site.Dir)
		}
		older, newest := filepath.Join(site.Dir, "older"), filepath.Join(site.Dir, "newest")
		require.Equal(t, "stale\n", startOn(t.TempDir()), "an emptied store")
		require.Equal(t, "stale\n", startOn(older), "an older store")
		require.Equal(t, "started\n", startOn(newest))
		require.Equal(t, "stale\n", startOn(newest), "the release's store, after today's program has run")
	})
}

// So does the generation file in a node's folder.
func TestSynodGenerationFileGuards(t *testing.T) {
	needGuards(t)
	w, _ := writtenNetwork(t, "tendermint", func(w *network) any {
		w.nodes = w.nodes[:1]
		w.init(released(synod))
		for _, name := range []string{"older", "newest"} {
			w.start(released(synod), w.nodes[0])
			w.awaitHeight(w.status(w.nodes[0]).Height + 1)
			stop(syscall.SIGTERM, w.nodes[0])
			recordingtest.Copy(t, w.path("node0", "db"), w.path(name))
		}
		return nil
	})
	w.nodes = w.nodes[:1]
	n := w.nodes[0]
	replaceStore(t, w.path("node0", "db"), w.path("older"))
	n.start(current(synod), "node", "--home", w.path("node0"), "--until-stdin-closes")
	await(t, "the node refuses an older store", n.ended)
	require.Contains(t, readFile(t, n.log), "is at generation")

	replaceStore(t, w.path("node0", "db"), w.path("newest"))
	w.start(current(synod), n)
	w.awaitHeight(w.status(n).Height + 1)
}
