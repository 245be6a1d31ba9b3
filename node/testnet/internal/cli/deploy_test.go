package cli

import (
	"encoding/base64"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/home"
)

func TestOptionsCannotChangeTheStructure(t *testing.T) {
	for _, text := range []string{"", "a b", "a\n", "a\nkind: Pod", `a"`, "${HOME}", "-a", strings.Repeat("a", 600)} {
		for flag, o := range map[string]deployOptions{
			"--deploy": {text, deployNameDefault, deployImageDefault}, "--name": {Compose, text, deployImageDefault}, "--image": {Compose, deployNameDefault, text},
		} {
			_, err := o.Hosts(1)
			require.ErrorContains(t, err, flag, "%q", text)
		}
	}
}

func TestEachKeyIsInOneSecretAndEditsAreKept(t *testing.T) {
	o := deployOptions{Kubernetes, deployNameDefault, deployImageDefault}
	hosts, err := o.Hosts(4)
	require.NoError(t, err)
	p := home.Params{Nodes: 3, FullNodes: 1, Slot: time.Second, Start: time.Now(), Hosts: hosts, P2PPort: 7600, HTTPPort: 7700}
	h, err := home.Create(t.TempDir(), p)
	require.NoError(t, err)
	path, err := o.Write(h, p, 2)
	require.NoError(t, err)
	manifests, err := os.ReadFile(path)
	require.NoError(t, err)
	for i := range h.Nodes {
		key, err := os.ReadFile(filepath.Join(h.NodeDir(i), home.LeaderFile))
		require.NoError(t, err)
		require.Equal(t, 1, strings.Count(string(manifests), base64.StdEncoding.EncodeToString(key)))
	}
	require.Equal(t, 1, strings.Count(string(manifests), "component: full-node"))

	require.NoError(t, os.WriteFile(path, []byte("edited"), 0o600))
	_, err = o.Write(h, p, 2)
	require.ErrorIs(t, err, os.ErrExist)
}
