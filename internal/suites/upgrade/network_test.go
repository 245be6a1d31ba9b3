//go:build wide

package upgrade

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/suites/upgrade/recordingtest"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testport"
)

const (
	testnet      = "testnet"
	networkPorts = 2 * size
)

// network is a directory written by the released binary, and the processes running on it.
type network struct {
	t        *testing.T
	dir      string
	port     int
	protocol string
	nodes    []*server
	flags    []string // of the next starts, beyond those of the release
}

func newSite(t *testing.T) recordingtest.Site {
	return recordingtest.Site{Dir: t.TempDir(), Port: testport.Reserve(t, networkPorts)}
}

func networkAt(t *testing.T, site recordingtest.Site, protocol string) *network {
	w := &network{t: t, dir: filepath.Join(site.Dir, "network"), port: site.Port, protocol: protocol}
	for i := range size {
		w.nodes = append(w.nodes, newServer(t, fmt.Sprint("node", i), w.port+size+i))
	}
	return w
}

// writtenNetwork returns the stopped network that write has created with the release, and the result of write.
func writtenNetwork[T any](t *testing.T, protocol string, write func(*network) T) (*network, T) {
	site, expected := recordingtest.Written(t, source, networkPorts, func(site recordingtest.Site) T {
		return write(networkAt(t, site, protocol))
	})
	return networkAt(t, site, protocol), expected
}

// newNetwork returns a network with stake that has not started yet.
func newNetwork(t *testing.T, protocol string) *network {
	w := networkAt(t, newSite(t), protocol)
	w.initTestnet(true)
	return w
}

func (w *network) initTestnet(staking bool) {
	flags := []string{"--consensus", w.protocol}
	if staking {
		flags = append(flags, "--epoch-slots", "5")
	}
	w.init(oldest(testnet), flags...)
}

func (w *network) init(binary string, flags ...string) {
	args := []string{"init", "--out", w.dir, "--nodes", strconv.Itoa(len(w.nodes)), "--slot", "200ms",
		"--p2p-port", strconv.Itoa(w.port), "--http-port", strconv.Itoa(w.port + size)}
	run(w.t, binary, append(args, flags...)...)
}

func (w *network) path(names ...string) string { return filepath.Join(w.dir, filepath.Join(names...)) }

// start runs the nodes with the command line of the release, and waits until they answer.
func (w *network) start(binary string, nodes ...*server) {
	w.t.Helper()
	for _, n := range nodes {
		args := []string{"node", "--home", filepath.Join(w.dir, n.name), "--log-level", "warn", "--until-stdin-closes"}
		if w.protocol != "" {
			args = append(args, "--consensus", w.protocol)
		}
		n.start(binary, slices.Concat(args, strings.Fields(releases[*commit].nodeFlags), w.flags)...)
	}
	awaitAnswers(nodes...)
}

func getJSON[T any](s *server, path string) (value T) {
	s.t.Helper()
	require.NoError(s.t, json.Unmarshal([]byte(s.get(path)), &value))
	return value
}

// status returns a node's status, and fails if the node has blamed a peer.
func (w *network) status(n *server) api.Status {
	w.t.Helper()
	s := getJSON[api.Status](n, "/status")
	require.Zero(w.t, s.Violations, "violations recorded by %s", n.name)
	return s
}

func (w *network) chain(n *server) (blocks []api.Block) {
	w.t.Helper()
	for {
		page := getJSON[api.Blocks](n, fmt.Sprintf("/chain?from=%d&limit=%d", len(blocks)+1, api.BlocksMax)).Blocks
		for i := range page {
			page[i].Author = "" // the first two releases lack this key
		}
		blocks = append(blocks, page...)
		if len(page) < api.BlocksMax {
			return blocks
		}
	}
}

// bond raises the stake of node0 from 1000 to 1100, with the oldest wallet.
func (w *network) bond() {
	common := []string{"--home", w.dir, "--node", w.nodes[0].url(), "--wait", "--timeout", giveUpAfter.String()}
	run(w.t, oldest(testnet), append(strings.Fields("tx send --from bob --to node0 --amount 200"), common...)...)
	run(w.t, oldest(testnet), append(strings.Fields("tx bond --from node0 --amount 100"), common...)...)
}

// bonded reports whether the ledger has that stake, and the protocol votes with it if it can.
func (w *network) bonded(n *server) bool {
	fixedWeights := slices.Contains([]string{"leaderschedule", "raft", "zab", "kraft"}, w.protocol)
	return slices.ContainsFunc(getJSON[api.Validators](n, "/validators").Validators, func(v api.Validator) bool {
		return (fixedWeights || v.Weight == 1100) && strings.Contains(getJSON[api.Value](n, "/query/"+v.Address).Value, "1100")
	})
}

// awaitFinality waits until the present chain is final, in a protocol that finalizes blocks after
// selecting them. There a growing chain alone does not show that the votes count.
func (w *network) awaitFinality() {
	w.t.Helper()
	if w.protocol != "gasper" && !strings.HasPrefix(w.protocol, "grandpa") {
		return
	}
	height := w.status(w.nodes[0]).Height
	for _, n := range w.nodes {
		await(w.t, fmt.Sprintf("%s finalizes block %d", n.name, height), func() bool { return w.status(n).Final >= height })
	}
}
