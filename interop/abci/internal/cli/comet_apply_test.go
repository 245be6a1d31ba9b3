package cli

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/algorand"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/interop/abci"
	"github.com/synodkit/synod/registry"
)

func sdkHome(t *testing.T) startOptions {
	o := startOptions{home: t.TempDir()}
	require.NoError(t, createFile(filepath.Join(o.home, genesisFile), []byte(`{"consensus": {}}`)))
	return o
}

func (o startOptions) createStore(t *testing.T) {
	o.config.Key = sign.KeyFromSeed([32]byte{1})
	require.NoError(t, registry.Run(t.Context(), func(_ context.Context, s *registry.Scope) error {
		_, err := o.openStore(s)
		return err
	}))
}

// with returns the options after reading a config.toml, and the log.
func (o startOptions) with(t *testing.T, config string, flags ...string) (startOptions, string) {
	var log bytes.Buffer
	o.log = slog.New(slog.NewTextHandler(&log, nil))
	require.NoError(t, os.WriteFile(filepath.Join(o.home, cometFile), []byte(config), 0o600))
	require.NoError(t, o.loadComet(func(flag string) bool { return slices.Contains(flags, flag) }))
	o.log = nil
	return o, log.String()
}

func TestEveryKeyAppliesOrWarns(t *testing.T) {
	home := sdkHome(t)
	plain, _ := home.with(t, "")
	for name, key := range cometKeys() {
		if key.treatment == "basic" || key.treatment == "holds" || key.treatment == "refused" {
			continue
		}
		_, log := home.with(t, fmt.Sprintf("%s = %q", name, key.defaultValue))
		require.Empty(t, log, name)

		other := "7"
		if key.defaultValue == "true" || key.defaultValue == "false" {
			other = fmt.Sprint(key.defaultValue == "false")
		} else if strings.Contains(name, "timeout") || strings.Contains(name, "period") {
			other = "7s"
		}
		o, log := home.with(t, fmt.Sprintf("%s = %q", name, other))
		if key.treatment == "applies" && !strings.Contains(name, "tls") { // TLS needs two keys
			require.Empty(t, log, name)
			require.False(t, reflect.DeepEqual(plain, o), name)
		} else {
			require.Contains(t, log, `WARN msg="ignoring `+name)
			require.Equal(t, key.protects, slices.Contains(o.unprotected, name), name)
		}
	}
}

func TestUnusableSettingsWarn(t *testing.T) {
	home := sdkHome(t)
	for _, line := range []string{
		`consensus.timeout_comit = ""`, `consensus.timeout_commit = "soon"`, `mempool.size = 0`,
		`mempool.max_tx_bytes = 2000000`, `rpc.laddr = ""`, `proxy_app = "kvstore"`, `tx_index.psql-conn = "password"`,
	} {
		_, log := home.with(t, line)
		require.Contains(t, log, "ignoring "+strings.Fields(line)[0])
		require.NotContains(t, log, "password")
	}
	require.NoError(t, os.WriteFile(filepath.Join(home.home, genesisFile), []byte(`{}`), 0o600))
	o, _ := home.with(t, "mempool.size = 7\npriv_validator_key_file = 'other'")
	require.Equal(t, []string{"priv_validator_key_file"}, o.unprotected)
	require.Equal(t, 7, o.config.Mempool.TxsMax)
}

func TestEveryHomeTakesThePace(t *testing.T) {
	const config = "[consensus]\ntimeout_commit = '5s'"
	home := sdkHome(t)
	expect := func(pace time.Duration, flags ...string) {
		t.Helper()
		o, log := home.with(t, config, flags...)
		require.Equal(t, pace, o.config.Interval)
		require.Equal(t, pace, o.config.EmptyInterval)
		require.NotContains(t, log, "WARN")
	}
	expect(5 * time.Second)
	expect(0, "interval")

	home.createStore(t) // with the marker that v0.3.0 wrote too
	expect(5 * time.Second)
	require.NoError(t, os.WriteFile(filepath.Join(home.home, genesisFile), []byte(`{}`), 0o600))
	expect(5 * time.Second)
}

func TestDefaultTimeoutCoversTheCommitWait(t *testing.T) {
	const s, skip = time.Second, "consensus.timeout_commit = '5s'\nconsensus.skip_timeout_commit = true"
	for name, test := range map[string]struct {
		flags  abci.Config
		config string
		want   time.Duration
	}{
		"skip_timeout_commit":  {abci.Config{Protocol: tendermint.Protocol()}, skip, 10 * s},
		"--commit-wait":        {abci.Config{Protocol: tendermint.Protocol(), CommitWait: 2 * s}, "", 4 * s},
		"a lottery":            {abci.Config{Protocol: algorand.Protocol()}, "", 4 * s},
		"a lottery that skips": {abci.Config{Protocol: algorand.Protocol()}, skip, 20 * s},
		"--timeout-max":        {abci.Config{Protocol: tendermint.Protocol(), TimeoutMax: 7 * s}, skip, 7 * s},
		"timeout_propose":      {abci.Config{Protocol: tendermint.Protocol()}, skip + "\nconsensus.timeout_propose = '2s'", 2 * s},
	} {
		home := sdkHome(t)
		home.config = test.flags
		o, _ := home.with(t, test.config)
		require.Equal(t, test.want, o.config.Timeout, name)
	}
}

func TestDefaultTimesAreCometBFTs(t *testing.T) {
	home := sdkHome(t)
	o, _ := home.with(t, "consensus.timeout_propose = '3s'")
	require.Equal(t, time.Second, o.config.Interval)
	require.Equal(t, 3*time.Second, o.config.Timeout)
	require.True(t, o.config.EnforceInterval)

	o, _ = home.with(t, "consensus.timeout_commit = '5s'")
	require.Equal(t, 10*time.Second, o.config.Timeout, "a proposer must be able to wait out the pause")

	o, _ = home.with(t, "consensus.timeout_propose = '2s'")
	require.Equal(t, 2*time.Second, o.config.Timeout)

	o, _ = home.with(t, "consensus.timeout_propose = '3s'", "interval")
	require.Zero(t, o.config.Timeout)
	require.False(t, o.config.EnforceInterval)
}

func TestRPCOverTLS(t *testing.T) {
	issuer := httptest.NewTLSServer(nil)
	defer issuer.Close()
	key, err := x509.MarshalPKCS8PrivateKey(issuer.TLS.Certificates[0].PrivateKey)
	require.NoError(t, err)
	o, _ := sdkHome(t).with(t, "rpc.tls_cert_file = 'cert'\nrpc.tls_key_file = 'key'")
	o.RPC = "127.0.0.1:0"
	for name, block := range map[string]*pem.Block{"cert": {Type: "CERTIFICATE", Bytes: issuer.Certificate().Raw}, "key": {Type: "PRIVATE KEY", Bytes: key}} {
		require.NoError(t, createFile(filepath.Join(o.home, "config", name), pem.EncodeToMemory(block)))
	}
	require.ErrorIs(t, registry.Run(t.Context(), func(_ context.Context, s *registry.Scope) error {
		url, err := o.serveRPC(s, http.NotFoundHandler())
		require.NoError(t, err)
		response, err := issuer.Client().Get(url)
		require.NoError(t, err)
		require.NotNil(t, response.TLS)
		require.Equal(t, http.StatusNotFound, response.StatusCode)
		require.NoError(t, response.Body.Close())
		return http.ErrServerClosed // ends the scope
	}), http.ErrServerClosed)
}

func TestKeysOfCometBFT040(t *testing.T) {
	home := sdkHome(t)
	const defaults = `mempool.max_tx_bytes = 4194304
		mempool.reap_interval = "500ms"
		p2p.flush_throttle_timeout = "10ms"
		p2p.libp2p.enabled = false
		p2p.libp2p.scaler.overrides = [{reactor = "MEMPOOL"}]`
	_, log := home.with(t, "version = '0.39.0'\n"+defaults) // 0.40 states that version too
	require.Empty(t, log)

	o, _ := home.with(t, "version = '0.38.23'\n"+defaults)
	require.Equal(t, []string{"mempool.max_tx_bytes"}, o.unprotected)

	o, _ = home.with(t, "version = '0.39.0'\nmempool.max_tx_bytes = 7\nmempool.type = 'app'\np2p.libp2p.enabled = true")
	require.Equal(t, 7, o.config.Mempool.TxBytesMax)
	require.Equal(t, []string{"mempool.type", "p2p.libp2p.enabled"}, o.unprotected)
}
