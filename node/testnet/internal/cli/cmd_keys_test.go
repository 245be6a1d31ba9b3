package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/home"
)

func TestKeys(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "net")
	status, _, stderr := command(t.Context(), "init", "--nodes", "1", "--out", dir, "--seed", "7")
	require.Equal(t, 0, status, stderr)
	status, listed, stderr := command(t.Context(), "keys", "list", "--home", dir)
	require.Equal(t, 0, status, stderr)
	require.Regexp(t, `^alice coin1[a-z2-7]{40}\nbob coin1[a-z2-7]{40}\ncarol coin1[a-z2-7]{40}\n$`, listed)

	status, drawn, stderr := command(t.Context(), "keys", "new", "dora", "--home", dir)
	require.Equal(t, 0, status, stderr)
	require.True(t, strings.HasPrefix(drawn, "dora coin1"))
	status, shown, stderr := command(t.Context(), "keys", "show", "dora", "--home", dir)
	require.Equal(t, 0, status, stderr)
	require.Equal(t, drawn, shown)
	status, asJSON, stderr := command(t.Context(), "keys", "list", "--home", dir, "--json")
	require.Equal(t, 0, status, stderr)
	var all []map[string]string
	require.NoError(t, json.Unmarshal([]byte(asJSON), &all))
	require.Equal(t, "dora "+all[3]["address"]+"\n", drawn)

	secret, err := os.ReadFile(filepath.Join(dir, "accounts", "dora.key"))
	require.NoError(t, err)
	for _, text := range []string{listed, drawn, shown, asJSON} {
		require.NotContains(t, text, strings.TrimSpace(string(secret)))
	}
	for want, args := range map[string][]string{
		"dora.key: file already exists":                                        {"new", "dora"},
		`"../x": want lower-case`:                                              {"new", "../x"},
		`has no key "nobody" (there are: alice, bob`:                           {"show", "nobody"},
		"takes one name, but was given 0":                                      {"show"},
		"takes one name, but was given 2":                                      {"new", "a", "b"},
		`unknown command "lsit" for testnet keys (there are: list, new, show)`: {"lsit"},
		"testnet keys wants one of: list, new, show":                           {},
		"connection refused":                                                   {"show", "bob", "--node", closedPort(t)},
		`--node: api: "http://" is not the URL`:                                {"show", "bob", "--node", "http://"},
	} {
		status, stdout, stderr := command(t.Context(), append(append([]string{"keys"}, args...), "--home", dir)...)
		require.Equal(t, 1, status, want)
		require.Empty(t, stdout)
		require.Contains(t, stderr, want)
	}
	status, _, stderr = command(t.Context(), "keys", "list", "--home", t.TempDir())
	require.Equal(t, 1, status)
	require.Contains(t, stderr, "no such file")
}

func TestAnAccountCannotShadowANode(t *testing.T) {
	dir, _ := initFolders(t, 1)
	for _, name := range []string{"node0", "node1"} {
		mustFail(t, "is reserved", "keys", "new", name, "--home", dir)
		mustFail(t, "is reserved", "init", "--accounts", name, "--out", t.TempDir())
	}
	mustRun(t, "keys", "new", "node-fan", "--home", dir)

	addresses := []string{strings.Fields(mustRun(t, "keys", "show", "node0", "--home", dir))[1], strings.Fields(mustRun(t, "keys", "list", "--home", dir))[1]}
	require.NoError(t, os.Rename(home.AccountFile(dir, "alice"), home.AccountFile(dir, "node0"))) // earlier releases allowed these names
	require.NoError(t, os.Rename(home.AccountFile(dir, "carol"), home.AccountFile(dir, "node1")))
	sign := func(from, to string) []string {
		return []string{"tx", "sign", "--home", dir, "--amount", "1", "--nonce", "0", "--from", from, "--to", to}
	}
	mustFail(t, `"node0" is ambiguous`, sign("node0", "bob")...)
	mustFail(t, `"node0" is ambiguous`, sign("bob", "node0")...)
	for _, address := range addresses {
		mustRun(t, sign(address, "node1")...)
	}
	_, _, stderr := command(t.Context(), "keys", "list", "--home", dir)
	require.Contains(t, stderr, `"node0" is ambiguous`)
	mustFail(t, "rename "+home.AccountFile(dir, "node1"), "add-node", "--home", dir)
}
