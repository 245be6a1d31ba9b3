package dashboard

import (
	"path"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

// A module in a circle may run before those that it imports, and then finds their constants unset.
func TestNoModulesImportEachOtherInACircle(t *testing.T) {
	imports := regexp.MustCompile(`(?m)^import .* from "(.*)";$`)
	var visit func(name string, importers []string)
	visit = func(name string, importers []string) {
		require.NotContains(t, importers, name)
		if name == "page/synod.js" { // package js serves it
			return
		}
		source, err := page.ReadFile(name)
		require.NoError(t, err)
		for _, match := range imports.FindAllStringSubmatch(string(source), -1) {
			visit(path.Join(path.Dir(name), match[1]), append(importers, name))
		}
	}
	visit("page/main.js", nil)
}
