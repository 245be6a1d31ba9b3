package upgrade

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/testnet/api"
	"github.com/synodkit/synod/internal/testport"
	"github.com/synodkit/synod/registry/registrytest"
)

var (
	released = flag.String("released", "", "path of the released testnet binary")
	current  = flag.String("current", "", "path of the current testnet binary")
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

const (
	size = 4
	// giveUpAfter ends a wait on a halted network. It is not a bound on speed.
	giveUpAfter = 90 * time.Second
)

func needBinaries(t *testing.T) {
	if *released == "" || *current == "" {
		t.Skip("needs -released and -current: run bash .ci/compat")
	}
}

func forEachProtocol(t *testing.T, test func(t *testing.T, protocol string)) {
	needBinaries(t)
	for _, protocol := range []string{"leaderschedule", "tendermint", "raft"} {
		t.Run(protocol, func(t *testing.T) { test(t, protocol) })
	}
}

// network is a directory written by the released binary, and the processes running on it.
type network struct {
	t        *testing.T
	dir      string
	protocol string
	nodes    []*node
}

type node struct {
	*api.Client
	name, url, log string
	process        *exec.Cmd // nil while the node is stopped
}

func newNetwork(t *testing.T, protocol string) *network {
	tmp, port := t.TempDir(), testport.Reserve(t, 2*size)
	w := &network{t: t, dir: filepath.Join(tmp, "network"), protocol: protocol}
	run(t, *released, "init", "--out", w.dir, "--nodes", strconv.Itoa(size), "--slot", "200ms",
		"--p2p-port", strconv.Itoa(port), "--http-port", strconv.Itoa(port+size))
	for i := range size {
		name, url := fmt.Sprint("node", i), fmt.Sprint("http://127.0.0.1:", port+size+i)
		client, err := api.NewClient(url)
		require.NoError(t, err)
		n := &node{Client: client, name: name, url: url, log: filepath.Join(tmp, name+".log")}
		w.nodes = append(w.nodes, n)
		t.Cleanup(func() {
			if n.process != nil {
				w.stop(syscall.SIGKILL, n)
			}
			if t.Failed() {
				log, _ := os.ReadFile(n.log)
				t.Logf("%s:\n%s", name, log[max(0, len(log)-4096):])
			}
		})
	}
	return w
}

// run returns the output of a command that must succeed.
func run(t *testing.T, binary string, args ...string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), binary, args...).CombinedOutput()
	require.NoError(t, err, "%v: %s", args, out)
	return string(out)
}

// start runs the nodes with the command line of the release, and waits until they answer.
func (w *network) start(binary string, nodes ...*node) {
	w.t.Helper()
	for _, n := range nodes {
		log, err := os.OpenFile(n.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
		require.NoError(w.t, err)
		cmd := exec.Command(binary, "node", "--home", filepath.Join(w.dir, n.name),
			"--consensus", w.protocol, "--log-level", "warn", "--until-stdin-closes")
		cmd.Stdout, cmd.Stderr = log, log
		_, err = cmd.StdinPipe() // ends the node if the test process dies
		require.NoError(w.t, err)
		require.NoError(w.t, cmd.Start())
		n.process = cmd
		require.NoError(w.t, log.Close())
	}
	for _, n := range nodes {
		w.await(n.name+" answers", func() bool {
			_, err := n.Status(w.t.Context())
			return err == nil
		})
	}
}

func (w *network) stop(signal syscall.Signal, nodes ...*node) {
	w.t.Helper()
	for _, n := range nodes {
		n.Close()
		require.NoError(w.t, n.process.Process.Signal(signal))
	}
	for _, n := range nodes {
		err := n.process.Wait()
		n.process = nil
		if signal != syscall.SIGKILL {
			require.NoError(w.t, err, "exit of %s", n.name)
		}
	}
}

func (w *network) await(what string, done func() bool) {
	w.t.Helper()
	ctx, cancel := env.WithTimeout(w.t.Context(), giveUpAfter)
	defer cancel()
	for !done() {
		require.NoError(w.t, env.Sleep(ctx, 50*time.Millisecond), "waiting until %s", what)
	}
}

// status returns a node's status, and fails if the node has blamed a peer.
func (w *network) status(n *node) api.Status {
	w.t.Helper()
	s, err := n.Status(w.t.Context())
	require.NoError(w.t, err)
	require.Zero(w.t, s.Violations, "violations recorded by %s", n.name)
	return s
}

func (w *network) chain(n *node) (blocks []api.Block) {
	w.t.Helper()
	for {
		page, err := n.Chain(w.t.Context(), uint64(len(blocks))+1, api.BlocksMax)
		require.NoError(w.t, err)
		if blocks = append(blocks, page...); len(page) < api.BlocksMax {
			return blocks
		}
	}
}
