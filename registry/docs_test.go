package registry_test

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Every snippet of the migration guide is a part of the examples, which are compiled and run.
func TestGuideIsCompiled(t *testing.T) {
	guide, err := os.ReadFile("../docs/migrating/from-errgroup.md")
	require.NoError(t, err)
	var code []byte
	for _, name := range []string{"example_errgroup_test.go", "example_resources_test.go", "example_server_test.go"} {
		text, err := os.ReadFile(name)
		require.NoError(t, err)
		code = append(code, text...)
	}
	snippets := strings.Split(string(guide), "```go\n")[1:]
	require.Len(t, snippets, 13)
	for _, s := range snippets {
		s, _, _ = strings.Cut(s, "```")
		require.Contains(t, string(code), s)
	}
}
