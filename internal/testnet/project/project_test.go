package project

import (
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func starter() fstest.MapFS {
	return fstest.MapFS{"README.md": {Data: []byte("./starter up")}, "main.go": {Data: []byte("package main")}}
}

func released() Source { return Source{Module: synodModule, Version: "v0.5.0"} }

func read(t *testing.T, path ...string) string {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(path...))
	require.NoError(t, err)
	return string(content)
}

func listing(t *testing.T, dir string) (names []string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	require.NoError(t, err)
	for _, entry := range entries {
		names = append(names, entry.Name())
	}
	return names
}

func TestAnyDirectoryGivesAValidName(t *testing.T) {
	for base, want := range map[string]string{
		"gold": "gold", "My Chain (2)": "my-chain-2", `-a"b'$c`: "a-b-c", "链": fallbackName,
		"v2": fallbackName, "ledger": fallbackName, "AUX": fallbackName, strings.Repeat("a", 33): fallbackName,
	} {
		dir := filepath.Join(t.TempDir(), "new", base)
		name, err := Write(dir, starter(), released())
		require.NoError(t, err)
		require.Equal(t, want, name)
		require.Equal(t, "./"+want+" up", read(t, dir, "README.md"))
		require.Equal(t, "module example.com/"+want+"\n\ngo "+goVersion+"\n\nrequire "+synodModule+" v0.5.0\n", read(t, dir, "go.mod"))
	}
}

func TestCurrentDirectory(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "gold")
	require.NoError(t, os.MkdirAll(filepath.Join(dir, ".git"), 0o700))
	t.Chdir(dir)
	_, err := Write("", starter(), released())
	require.ErrorContains(t, err, "is empty")
	name, err := Write(".", starter(), released())
	require.NoError(t, err)
	require.Equal(t, "gold", name)
	require.Equal(t, []string{".git", "README.md", "go.mod", "main.go"}, listing(t, dir))
}

func TestDirectoriesAreCopied(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "gold")
	files := starter()
	files["ledger/v1/chain.go"] = &fstest.MapFile{Data: []byte("example.com/starter")}
	_, err := Write(dir, files, released())
	require.NoError(t, err)
	require.Equal(t, "example.com/gold", read(t, dir, "ledger", "v1", "chain.go"))
}

func TestNothingIsOverwritten(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "main.go"), []byte("mine"), 0o600))
	_, err := Write(dir, starter(), released())
	require.ErrorContains(t, err, "has main.go already")

	// The same if the file appears after the check.
	require.ErrorIs(t, createAll(dir, map[string][]byte{"go.mod": nil, "ledger/v1/chain.go": nil, "main.go": nil}), os.ErrExist)
	require.Equal(t, []string{"main.go"}, listing(t, dir))
	require.Equal(t, "mine", read(t, dir, "main.go"))
}

func TestOnlyADownloadedVersionIsRequired(t *testing.T) {
	const version = "v0.5.1-0.20270102104500-0903976f0000"
	fork := &debug.Module{Path: "example.com/fork", Version: "v1.0.0", Sum: "h1:x"}
	for _, c := range []struct {
		module debug.Module
		want   string // the end of go.mod, or empty for a clone
	}{
		{debug.Module{Version: version, Sum: "h1:x"}, "require " + synodModule + " " + version + "\n"},
		{debug.Module{Version: version, Replace: fork}, "=> example.com/fork v1.0.0\n"},
		{debug.Module{Version: version}, ""},
		{debug.Module{Version: "(devel)"}, ""},
		{debug.Module{Version: version, Replace: &debug.Module{Path: "../synod"}}, ""},
	} {
		c.module.Path = synodModule
		for _, info := range []*debug.BuildInfo{{Main: c.module}, {Deps: []*debug.Module{fork, &c.module}}} {
			source, ok := downloaded(info)
			require.Equal(t, c.want != "", ok, c.module)
			require.True(t, strings.HasSuffix(source.directives(), c.want), source.directives())
		}
	}
}

func TestCloneIsFound(t *testing.T) {
	parent := filepath.Join(t.TempDir(), "my work")
	clone := filepath.Join(parent, "synod")
	elsewhere := filepath.Join(t.TempDir(), "gold")
	require.NoError(t, os.MkdirAll(clone, 0o700))
	_, err := FindSource(clone, elsewhere)
	require.ErrorIs(t, err, os.ErrNotExist)
	for _, c := range []struct{ module, cause string }{{synodModule + "/bench", "does not declare"}, {synodModule, "is older"}} {
		require.NoError(t, os.WriteFile(filepath.Join(clone, "go.mod"), []byte("module "+c.module+"\r\n"), 0o600))
		_, err = FindSource(clone, elsewhere)
		require.ErrorContains(t, err, c.cause)
	}
	require.NoError(t, os.MkdirAll(filepath.Join(clone, newestFile), 0o700))

	const trimmed = synodModule + "/source.go"
	_, err = nearbyClone(elsewhere, trimmed, "", parent)
	require.ErrorContains(t, err, "--synod DIR")
	for project, path := range map[string]string{elsewhere: filepath.Join(clone, "bin", "synod"), filepath.Join(parent, "gold"): trimmed} {
		source, err := nearbyClone(project, path)
		require.NoError(t, err)
		require.Equal(t, Source{Clone: clone}, source)
		require.Contains(t, source.directives(), `=> "`+filepath.ToSlash(clone)+`"`)
	}
}

func TestGoVersionIsSynods(t *testing.T) {
	source, err := FindSource("", t.TempDir())
	require.NoError(t, err)
	require.Contains(t, read(t, source.Clone, "go.mod"), "\ngo "+goVersion+"\n")
}

func TestOnlyACloneBesideTheProjectIsRelative(t *testing.T) {
	parent := t.TempDir()
	source := Source{Clone: filepath.Join(parent, "synod")}
	require.NoError(t, os.Mkdir(source.Clone, 0o700))
	absolute := filepath.ToSlash(source.Clone)
	paths := map[string]string{filepath.Join(parent, "gold"): "../synod", t.TempDir(): absolute}
	if link := filepath.Join(parent, "link"); os.Symlink(t.TempDir(), link) == nil {
		paths[link] = absolute
		t.Chdir(link)
		if runtime.GOOS != "windows" { // there, ".." does not follow the link
			paths[filepath.Join("..", "silver")] = absolute
		}
	}
	for dir, want := range paths {
		_, err := Write(dir, starter(), source)
		require.NoError(t, err)
		require.Contains(t, read(t, dir, "go.mod"), `=> "`+want+`"`)
	}
}
