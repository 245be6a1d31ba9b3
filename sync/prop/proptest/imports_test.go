package proptest_test

import (
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestImports shows that what is here could have been written by anybody: of the module it imports the public packages
// below it alone. The exception is the seam, through which functions that start tasks learn of a scope's refusal.
// Package internal/failure gives no such access: it needs only the standard library, and joins errors as a scope does.
// Package internal/loadcache is the body of package cache, and is held to the same rule.
func TestImports(t *testing.T) {
	const module = "github.com/synodkit/synod/"
	public := []string{module + "stm", module + "env", module + "sync/prop", module + "stm/persist", module + "internal/seam", module + "internal/failure"}
	further := map[string][]string{ // these own their tasks
		"sync/pipeline":      {"registry", "sync/queue"},
		"sync/dataflow":      {"registry"},
		"sync/cache":         {"registry", "internal/loadcache"},
		"internal/loadcache": {"registry", "sync/queue"},
	}
	seen := 0
	check := func(path string, d fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") || strings.Contains(path, "proptest") {
			return err
		}
		seen++
		f, err := parser.ParseFile(token.NewFileSet(), "../../../"+path, nil, parser.ImportsOnly)
		if err != nil {
			return err
		}
		for _, i := range f.Imports {
			imported, _ := strconv.Unquote(i.Path.Value)
			if slices.Contains(further[filepath.ToSlash(filepath.Dir(path))], strings.TrimPrefix(imported, module)) {
				continue
			}
			first, _, _ := strings.Cut(imported, "/")
			if strings.Contains(first, ".") && !slices.Contains(public, imported) || imported == "sync" {
				t.Errorf("%s imports %s", path, imported)
			}
		}
		return nil
	}
	require.NoError(t, fs.WalkDir(os.DirFS("../../.."), "sync", check))
	require.NoError(t, fs.WalkDir(os.DirFS("../../.."), "internal/loadcache", check))
	require.Greater(t, seen, 20)
}
