//go:build unix

package copied

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
)

func TestRollupAnswersUnderFaultsAndFailsWithAPlantedPanic(t *testing.T) {
	long.Slow.SkipUnlessWide(t)
	m := newModule(t)
	dir, bin := m.install("rollup"), t.TempDir()
	runTestnet := func() error {
		m.run("build", "-ldflags=-s", "-tags=", "-o", bin+"/", "./...")
		return outcome(exec.CommandContext(t.Context(), "bash", filepath.Join(dir, "testnet.sh"), bin))
	}
	require.NoError(t, runTestnet())

	const indexed = "at.Tip = block.Header.Tip()\n"
	m.replaceOnce("rollup/internal/explorer/index.go", indexed, indexed+`if at.Tip.BlockNo == 3 { panic("a planted bug") }`+"\n")
	require.ErrorContains(t, runTestnet(), `panic in "index": a planted bug`)
}
