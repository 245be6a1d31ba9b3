package home

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/durable"
	"github.com/synodkit/synod/internal/secrets"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func start() time.Time { return time.UnixMilli(1_700_000_000_123) }

func params(nodes int) Params { return Params{Nodes: nodes, Slot: time.Second, Start: start()} }

func seeded(p Params, seed uint64) Params {
	p.Seed = &seed
	return p
}

// contents reads every file below dir: what a refusal must not change.
func contents(t testing.TB, dir string) map[string]string {
	out := map[string]string{}
	require.NoError(t, filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		b, err := os.ReadFile(path)
		out[path] = string(b)
		return err
	}))
	return out
}

// copied is a copy of a directory, with modes: quicker than to create one, which waits for the disk.
func copied(t testing.TB, from string) string {
	to := t.TempDir()
	require.NoError(t, filepath.WalkDir(from, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		place := filepath.Join(to, strings.TrimPrefix(path, from))
		info, err := d.Info()
		if err != nil || d.IsDir() {
			return errors.Join(err, os.MkdirAll(place, 0o700))
		}
		b, err := os.ReadFile(path)
		return errors.Join(err, os.WriteFile(place, b, info.Mode().Perm()))
	}))
	return to
}

// TestCreateOpen: what was written is what is read, and every secret is the owner's alone.
func TestCreateOpen(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new", "net")
	first, err := Create(dir, params(3))
	require.NoError(t, err)
	require.True(t, Exists(dir))
	again, err := Open(dir)
	require.NoError(t, err)
	require.Equal(t, first, again)
	keys := 0
	for path := range contents(t, dir) {
		if !strings.HasSuffix(path, keySuffix) {
			continue
		}
		keys++
		info, err := os.Stat(path)
		require.NoError(t, err)
		require.Equal(t, os.FileMode(0o600), info.Mode().Perm(), path)
	}
	require.Equal(t, 3*2+3+1, keys)

	before := contents(t, dir)
	_, err = Create(dir, params(3))
	require.EqualError(t, err, dir+" holds a network already")
	_, err = Create(dir, params(5))
	require.EqualError(t, err, dir+" holds a network already")
	require.Equal(t, before, contents(t, dir))
}

// TestInterrupted cuts a Create after each file it writes: the next one completes the network, and keeps every file that was there.
func TestInterrupted(t *testing.T) {
	whole := t.TempDir()
	first, err := Create(whole, params(2))
	require.NoError(t, err)
	order := written(first)
	require.Len(t, order, len(contents(t, whole)))
	for n := range len(order) {
		dir := t.TempDir()
		for _, name := range order[:n] {
			b, err := os.ReadFile(filepath.Join(whole, name))
			require.NoError(t, err)
			require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
			require.NoError(t, os.WriteFile(filepath.Join(dir, name), b, 0o600))
		}
		require.NoError(t, os.WriteFile(filepath.Join(dir, durable.TempPrefix+"1"), []byte("half"), 0o600))
		before := contents(t, dir)
		later := params(2)
		later.Start = start().Add(time.Hour)
		_, err := Create(dir, later)
		require.NoError(t, err, order[:n])
		_, err = Open(dir)
		require.NoError(t, err)
		for i := range 2 {
			_, err := LoadNode(filepath.Join(dir, NodeName(i)))
			require.NoError(t, err)
		}
		after := contents(t, dir)
		for path, text := range before {
			require.Equal(t, text, after[path], path)
		}
	}
}

// written lists the files of a network of two nodes in the order in which Create writes them.
func written(h Home) []string {
	out := []string{secrets.IgnoreFile}
	for i := range h.Nodes {
		out = append(out, NodeName(i)+"/"+secrets.IgnoreFile, NodeName(i)+"/"+LeaderFile, NodeName(i)+"/"+HostFile)
	}
	out = append(out, accountsFolder+"/"+secrets.IgnoreFile)
	for _, a := range h.Accounts {
		out = append(out, AccountFile("", a.Name))
	}
	out = append(out, loadFile, GenesisFile)
	for i := range h.Nodes {
		out = append(out, NodeName(i)+"/"+GenerationFile, NodeName(i)+"/"+GenesisFile, NodeName(i)+"/"+ConfigFile)
	}
	return out
}

func writing(name, content string, mode os.FileMode) func(*testing.T, string) {
	return func(t *testing.T, dir string) {
		path := filepath.Join(dir, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
		_ = os.Remove(path)
		require.NoError(t, os.WriteFile(path, []byte(content), mode))
	}
}

func removing(names ...string) func(*testing.T, string) {
	return func(t *testing.T, dir string) {
		for _, name := range names {
			require.NoError(t, os.RemoveAll(filepath.Join(dir, name)))
		}
	}
}

const otherSeed = "0000000000000000000000000000000000000000000000000000000000000000\n"

func TestGitIgnoresANewNetwork(t *testing.T) {
	dir := t.TempDir()
	_, err := Create(dir, params(1))
	require.NoError(t, err)
	require.Contains(t, strings.Split(contents(t, dir)[filepath.Join(dir, ".gitignore")], "\n"), "*")

	dir = t.TempDir()
	own := filepath.Join(dir, ".gitignore")
	require.NoError(t, os.WriteFile(own, []byte("*.key\n"), 0o644))
	_, err = Create(dir, params(1))
	require.NoError(t, err)
	require.Equal(t, "*.key\n", contents(t, dir)[own])
}

// TestOpenRefuses: each conflict is one error that names the file, and nothing on disk changes.
func TestOpenRefuses(t *testing.T) {
	whole := t.TempDir()
	_, err := Create(whole, params(2))
	require.NoError(t, err)
	for _, tc := range []struct {
		name  string
		plant func(t *testing.T, dir string)
		want  string
	}{
		{"corrupt genesis", writing(GenesisFile, "garbage", 0o600), "genesis.cbor is corrupt"},
		{"huge genesis", writing(GenesisFile, strings.Repeat("x", 1<<20+1), 0o600), "genesis.cbor: 1048577 bytes, at most 1048576"},
		{"corrupt key", writing("node1/"+LeaderFile, "secret", 0o600), "leader.key: not a key"},
		{"open key", writing("node1/"+HostFile, "", 0o644), "host.key: others may read it (mode 0644): want 0600"},
		{"another key", writing("node1/"+LeaderFile, otherSeed, 0o600), "but the genesis says"},
		{"no key", removing("node0/" + LeaderFile), "no such file"},
		{"no account", removing("accounts"), "no such file"},
		{"no store", removing("node0/db"), "the record of the slots that its key has signed"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			dir := copied(t, whole)
			tc.plant(t, dir)
			before := contents(t, dir)
			_, err := Open(dir)
			require.ErrorContains(t, err, tc.want)
			require.NotContains(t, err.Error(), "secret")
			require.Equal(t, before, contents(t, dir))
		})
	}
}

// TestCreateRefuses: nothing that is there is overwritten, or made part of a network that it was not made for.
func TestCreateRefuses(t *testing.T) {
	interrupted := removing("node1/"+ConfigFile, "node1/"+GenesisFile)
	whole := t.TempDir()
	_, err := Create(whole, params(2))
	require.NoError(t, err)
	for _, tc := range []struct {
		name  string
		fresh bool
		plant func(t *testing.T, dir string)
		p     Params
		want  string
	}{
		{"foreign directory", true, writing("letter.txt", "dear", 0o600), params(2), "holds letter.txt: not a testnet's directory"},
		{"foreign folder", true, writing("photos/a", "", 0o600), params(2), "holds photos"},
		{"chain without genesis", true, writing("node0/db/x", "", 0o600), params(2), "holds the chain node0/db but no genesis.cbor"},
		{"keys of another seed", true, writing("node0/"+LeaderFile, otherSeed, 0o600), seeded(params(2), 7), "seed 7, but"},
		{"open key", true, writing("node0/"+LeaderFile, otherSeed, 0o604), params(2), "others may read it"},
		{"more nodes", false, interrupted, params(3), "holds a part of a network of 2 nodes, not 3"},
		{"another slot", false, interrupted, Params{Nodes: 2, Slot: time.Minute, Start: start()}, "of a network that was asked for otherwise"},
		{"another seed", false, interrupted, seeded(params(2), 7), "seed 7, but"},
		{"another account", false, interrupted, Params{Nodes: 2, Slot: time.Second, Start: start(), Accounts: []string{"dora"}}, "dora.key"},
		{"another host", false, interrupted, Params{Nodes: 2, Slot: time.Second, Start: start(), Hosts: []string{"a", "b"}},
			"node0/config.json is there already, and says otherwise"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			dir := t.TempDir()
			if !tc.fresh {
				dir = copied(t, whole)
			}
			tc.plant(t, dir)
			before := contents(t, dir)
			_, err := Create(dir, tc.p)
			require.ErrorContains(t, err, tc.want)
			after := contents(t, dir)
			for path, text := range before {
				require.Equal(t, text, after[path], path)
			}
			if !tc.fresh {
				require.Equal(t, before, after)
			}
		})
	}
	file := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(file, nil, 0o600))
	_, err = Create(file, params(2))
	require.ErrorContains(t, err, file)
}

func TestNewAccount(t *testing.T) {
	dir := t.TempDir()
	_, err := NewAccount(dir, "dora")
	require.ErrorContains(t, err, GenesisFile, "not a network's directory")
	_, err = Create(dir, params(1))
	require.NoError(t, err)
	dora, err := NewAccount(dir, "dora")
	require.NoError(t, err)
	all, err := Accounts(dir)
	require.NoError(t, err)
	require.Contains(t, all, dora)
	_, err = NewAccount(dir, "dora")
	require.ErrorIs(t, err, fs.ErrExist)
	_, err = NewAccount(dir, "../dora")
	require.ErrorContains(t, err, "want lower-case")
	again, err := Accounts(dir)
	require.NoError(t, err)
	require.Equal(t, all, again)
}
