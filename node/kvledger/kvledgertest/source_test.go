package kvledgertest_test

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/node/kvledger/kvledgertest"
)

func (m module) checkSource(dir string) string {
	m.t.Chdir(filepath.Join(m.dir, "ledger", dir))
	seen := &recorder{TB: m.t}
	kvledgertest.CheckSource(seen)
	return seen.failure
}

// A running chain adds the call, and must be able to pass it without a change to its record.
func TestExcuseLeavesAVersionFrozen(t *testing.T) {
	const source = "package ledger\nimport \"strconv\"\nvar refusal = strconv.Quote(\"é\")"
	t.Setenv("GOWORK", "off")
	m := module{t, t.TempDir()}
	m.write("go.mod", "module example.com/gold\ngo 1.27\n")
	m.write("ledger/v1/chain.go", source+"\n")
	require.Empty(t, m.freeze("v1", firstVersion(0)))
	require.Contains(t, m.checkSource("v1"), "\nchain.go:3: strconv.Quote depends on the Unicode tables")

	m.write("ledger/v1/chain.go", source+" //determinism:ok the network runs this\n")
	require.Empty(t, m.checkSource("v1"))
	require.Empty(t, m.check("v1", firstVersion(0)))

	m.write("ledger/v1/chain.go", source+" +")
	require.Contains(t, m.checkSource("v1"), "reading the source")
}
