//go:build wide

package upgrade

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/suites/upgrade/recordingtest"
)

const documents = "documents" // the program in testdata

// A killed store has a state whose pages mix values of 64 kB and small ones, and its checkpoint has a long key.
// The program checks each version's values, proofs and export. A copy that has lost the end of its log is refused,
// which only SYNOD.end makes possible.
func TestStoredLargeValuesAndLogEnd(t *testing.T) {
	needGuards(t)
	site, roots := recordingtest.Written(t, source, 0, func(site recordingtest.Site) string {
		return run(t, released(documents), "-dir", site.Dir, "-write")
	})
	damaged := t.TempDir()
	recordingtest.Copy(t, site.Dir, damaged)
	require.Equal(t, 3, strings.Count(roots, "\n"))
	require.Equal(t, roots, run(t, current(documents), "-dir", site.Dir))

	logs, err := filepath.Glob(filepath.Join(damaged, "db", "[0-9]*.wal"))
	require.NoError(t, err)
	require.NotEmpty(t, logs)
	last := logs[len(logs)-1]
	written := strings.TrimRight(readFile(t, last), "\x00")
	writeFile(t, last, written[:len(written)-100])
	out, err := command(t, current(documents), "-dir", damaged).CombinedOutput()
	require.Error(t, err)
	require.Contains(t, string(out), "corrupt")
}
