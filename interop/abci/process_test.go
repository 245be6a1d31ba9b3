package abci_test

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/cometbft/cometbft/abci/example/kvstore"
	"github.com/cometbft/cometbft/abci/server"
	rpcclient "github.com/cometbft/cometbft/rpc/client/http"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/interop/abci"
	"github.com/synodkit/synod/interop/abci/internal/cli"
)

const roleVariable = "SYNOD_ABCI_TEST_ROLE"

// TestMain also stands in for synod-abci and for "abci-cli kvstore", which saves linking them.
func TestMain(m *testing.M) {
	switch os.Getenv(roleVariable) {
	case "synod-abci":
		go cli.Main(builtin.Catalog())
	case "kvstore":
		if err := server.NewSocketServer(os.Args[1], kvstore.NewPersistentApplication(os.Args[2])).Start(); err != nil {
			log.Fatal(err)
		}
		fmt.Println("listening")
	default:
		os.Exit(m.Run())
	}
	_, _ = io.Copy(io.Discard, os.Stdin) // a child ends with its parent
}

type process struct {
	*exec.Cmd
	t       *testing.T
	logFile string
}

func spawn(t *testing.T, role string, args ...string) process {
	out, err := os.Create(filepath.Join(t.TempDir(), "log"))
	require.NoError(t, err)
	defer out.Close()
	p := process{exec.Command(os.Args[0], args...), t, out.Name()}
	p.Env, p.Stdout, p.Stderr = append(os.Environ(), roleVariable+"="+role), out, out
	_, err = p.StdinPipe()
	require.NoError(t, err)
	require.NoError(t, p.Start())
	t.Cleanup(p.kill)
	return p
}

func (p process) kill() { _, _ = p.Process.Kill(), p.Wait() }

// expect waits for a pattern in the output, and returns its groups.
func (p process) expect(pattern string) (groups []string) {
	p.t.Helper()
	require.EventuallyWithT(p.t, func(t *assert.CollectT) {
		out, _ := os.ReadFile(p.logFile)
		groups = regexp.MustCompile(pattern).FindStringSubmatch(string(out))
		assert.NotNil(t, groups, "no %q in:\n%s", pattern, out)
	}, time.Minute, 10*time.Millisecond)
	return groups[1:]
}

// machine is a node and its kvstore.
type machine struct {
	t                *testing.T
	home, socket     string
	node, app        process
	url, peerAddress string
}

func (m *machine) startApp() {
	m.socket = "unix://" + abci.SocketPath(m.t)
	m.app = spawn(m.t, "kvstore", m.socket, filepath.Join(m.home, "kvstore"))
	m.app.expect("listening")
}

func (m *machine) spawnNode(peers ...string) process {
	return spawn(m.t, "synod-abci", "start", "--home", m.home, "--app", m.socket, "--peers", strings.Join(peers, ","),
		"--listen", "/ip4/127.0.0.1/tcp/0", "--rpc", "127.0.0.1:0", "--timeout", "300ms", "--interval", "20ms", "--empty-interval", "50ms")
}

func (m *machine) start(peers ...string) {
	m.startApp()
	m.node = m.spawnNode(peers...)
	listening := m.node.expect(`rpc=(\S+) p2p=(\S+)\n`)
	m.url, m.peerAddress = listening[0], listening[1]
}

func (m *machine) commit(tx string) int64 {
	m.node.expect("committed")
	client, err := rpcclient.New(m.url, "/websocket")
	require.NoError(m.t, err)
	r, err := client.BroadcastTxCommit(m.t.Context(), []byte(tx))
	require.NoError(m.t, err)
	require.Positive(m.t, r.Height)
	return r.Height
}

func (m *machine) value(key string) string {
	r, err := http.Get(fmt.Sprintf("%s/abci_query?data=%q", m.url, key))
	require.NoError(m.t, err)
	defer r.Body.Close()
	var answer struct {
		Result struct{ Response struct{ Value []byte } }
	}
	require.NoError(m.t, json.NewDecoder(r.Body).Decode(&answer))
	return string(answer.Result.Response.Value)
}

func TestKVStoreInSeparateProcesses(t *testing.T) {
	for _, protocol := range []string{"tendermint", "jolteon"} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			home := t.TempDir()
			require.NoError(t, spawn(t, "synod-abci", "init", "--home", home, "--validators", "1", "--full-nodes", "1", "--consensus", protocol).Wait())
			spawn(t, "synod-abci", "init", "--home", home).expect("want a new or empty directory")
			first, second := &machine{t: t, home: filepath.Join(home, "node0")}, &machine{t: t, home: filepath.Join(home, "node1")}
			keyOf := func(m *machine) string {
				return spawn(t, "synod-abci", "id", "--home", m.home).expect(`key (\S+)\n`)[0]
			}
			first.start()
			second.start(first.peerAddress)
			second.commit("name=synod")
			second.node.expect(fmt.Sprintf("height=%d ", first.commit("val=ed25519!"+keyOf(second)+"!10")+3))

			second.node.kill()
			second.app.kill()
			second.start(first.peerAddress)
			second.node.expect(fmt.Sprintf("height=%d ", second.commit("val=ed25519!"+keyOf(first)+"!0")+2))
			require.NoError(t, first.node.Process.Signal(os.Interrupt))
			require.NoError(t, first.node.Wait())

			second.app.kill()
			second.node.expect("synod-abci: .*application failure")
			require.Error(t, second.node.Wait())
			require.NoError(t, os.RemoveAll(filepath.Join(second.home, "kvstore")))
			second.start()
			second.commit("alone=yes")
			require.Equal(t, []string{"synod", "yes"}, []string{second.value("name"), second.value("alone")})

			require.NoError(t, os.RemoveAll(filepath.Join(first.home, "data")))
			first.spawnNode().expect("the validator has lost data")
			generations, err := filepath.Glob(filepath.Join(first.home, "config", "synod.generation-*"))
			require.NoError(t, err)
			require.Len(t, generations, 1)
			require.NoError(t, os.Remove(filepath.Join(first.home, "config", "synod.started")))
			first.app.kill()
			require.NoError(t, os.RemoveAll(filepath.Join(first.home, "kvstore")))
			first.start()
			first.commit("reset=yes")
		})
	}
}

func TestAValidatorsHomeRunsWithAnotherKey(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	require.NoError(t, spawn(t, "synod-abci", "init", "--home", home, "--validators", "1", "--full-nodes", "1").Wait())
	m := &machine{t: t, home: filepath.Join(home, "node0")}
	m.start()
	m.commit("name=synod")
	m.node.kill()
	m.app.kill()

	const keyFile = "config/priv_validator_key.json"
	require.NoError(t, os.Rename(filepath.Join(home, "node1", keyFile), filepath.Join(m.home, keyFile)))
	m.start()
	require.Equal(t, []string{"no block after"}, m.node.expect(`(no block after|synod-abci: .*)`))
	require.Equal(t, "synod", m.value("name"))
}
