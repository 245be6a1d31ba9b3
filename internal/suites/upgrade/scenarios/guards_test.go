//go:build wide && unix

package scenarios

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Both tests take the upgrade step that keeps what v0.8.0 did by default.

func TestProxyPassesItsOwnHost(t *testing.T) {
	_, url := runNode(t, "--http-host", "proxy.example")
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url+"/peers", nil)
	require.NoError(t, err)
	request.Host = "proxy.example"
	response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(request)
	require.NoError(t, err)
	defer response.Body.Close()
	require.Equal(t, http.StatusOK, response.StatusCode)
}

func TestSignerServesAnOlderCopyOfANetwork(t *testing.T) {
	vault, err := os.MkdirTemp("", "signer") // the path of a socket must be short
	require.NoError(t, err)
	t.Cleanup(func() { os.RemoveAll(vault) })
	home := filepath.Join(vault, "net")
	mustRun(t, "init", "--out", home, "--nodes", "1", "--slot", "20ms", "--consensus", "tendermint")
	require.NoError(t, os.Rename(home+"/node0/leader.key", vault+"/leader.key"))
	require.NoError(t, os.Link(home+"/genesis.cbor", vault+"/genesis.cbor"))
	config, err := os.ReadFile(home + "/node0/config.json")
	require.NoError(t, err)
	edited := strings.Replace(string(config), "{", `{"signer": "../../signer.sock",`, 1)
	require.NoError(t, os.WriteFile(home+"/node0/config.json", []byte(edited), 0o600))
	require.NoError(t, exec.Command("cp", "-Rp", home, home+".copy").Run())

	ended := make(chan error, 1)
	go func() {
		_, err := command(t.Context(), "signer", "--home", vault, "--exclusive=false")
		ended <- err
	}()
	t.Cleanup(func() { require.NoError(t, <-ended) })
	for _, dir := range []string{home, home + ".copy"} {
		t.Run(filepath.Base(dir), func(t *testing.T) {
			awaitBlock(t, runFolder(t, dir+"/node0"), 2)
		})
	}
}
