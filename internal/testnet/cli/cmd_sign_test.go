package cli

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/home"
)

func request(t *testing.T, method, url, contentType, body string) (int, string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	require.NoError(t, err)
	r.Header.Set("Content-Type", contentType)
	res, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
	require.NoError(t, err)
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	require.NoError(t, err)
	return res.StatusCode, string(text)
}

func TestCommandsAcceptWhatOthersPrint(t *testing.T) {
	withNodeRunning(t, "100ms", func(dir, url string) {
		require.NoError(t, os.WriteFile(home.AccountFile(dir, "broken"), []byte("0x12"), 0o600))
		alice := strings.Fields(mustRun(t, "keys", "list", "--home", dir))[1]
		signed := func(more ...string) string {
			return mustRun(t, append([]string{"tx", "sign", "--home", filepath.Join(dir, "node0"), "--node", url + "/status",
				"--from", alice, "--to", "bob", "--amount", "5"}, more...)...)
		}
		require.Equal(t, signed(), signed("--nonce", "0", "--node", closedPort(t)))
		for _, contentType := range []string{"application/json", "application/x-www-form-urlencoded"} {
			status, text := request(t, "POST", url+"/tx", contentType, signed())
			require.Equal(t, http.StatusAccepted, status, text)
		}
		status, text := request(t, "POST", url+"/tx", "application/json", `{"to": "bob"}`)
		require.Equal(t, http.StatusBadRequest, status)
		require.Contains(t, text, "as tx sign prints it")
		mustRun(t, "tx", "submit", signed(), "--node", url[strings.LastIndex(url, ":")+1:])
		mustRun(t, "tx", "submit", decoded[api.Signed](t, signed()).Tx, "--node", url)
		got := decoded[sent](t, mustRun(t, "tx", "submit", scenarioFile(t, "\ufeff"+signed()), "--node", url, "--wait", "--json"))

		for _, digits := range []int{8, 9, 41, 64} {
			require.Contains(t, mustRun(t, "tx", "show", got.Hash.String()[:digits], "--node", url), got.Hash.String()+" included, block ")
		}
		require.Regexp(t, `^block [1-9]`, mustRun(t, "block", "latest", "--node", url))
		for _, id := range []string{fmt.Sprint(got.Block.Height), got.Block.Hash.String(), got.Block.Hash.String()[:8]} {
			require.Contains(t, mustRun(t, "block", id, "--node", url), got.Hash.String())
		}
		require.Contains(t, mustRun(t, "keys", "show", alice, "--home", dir, "--node", url), " balance 999970 next nonce 5")
	})
}

func TestSubmitSaysThatATransactionIsQueued(t *testing.T) {
	dir, folders := initFolders(t, 1, "--epoch-slots", "10", "--slot", "1h")
	url := spawn(t, folders[0]).ready.HTTP
	submit := func(nonce string) string {
		signed := mustRun(t, "tx", "sign", "--home", dir, "--from", "alice", "--to", "bob", "--amount", "5", "--nonce", nonce)
		return mustRun(t, "tx", "submit", signed, "--node", url)
	}
	require.Contains(t, submit("2"), " queued: ")
	require.Contains(t, submit("0"), " pending: ")
}

func TestVersion(t *testing.T) {
	require.Contains(t, mustRun(t, "--version"), runtime.Version())
	require.Equal(t, runtime.Version(), decoded[version](t, mustRun(t, "version", "--json")).Go)
}
