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

	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testport"
)

const testnet = "testnet"

// network is a directory written by the released binary, and the processes running on it.
type network struct {
	t        *testing.T
	dir      string
	protocol string
	nodes    []*server
	flags    []string // of the next starts, beyond those of the release
}

func newNetwork(t *testing.T, protocol string, staking bool) *network {
	if staking {
		return initNetwork(t, released(testnet), protocol, "--epoch-slots", "5")
	}
	return initNetwork(t, released(testnet), protocol)
}

func initNetwork(t *testing.T, binary, protocol string, flags ...string) *network {
	port := testport.Reserve(t, 2*size)
	w := &network{t: t, dir: filepath.Join(t.TempDir(), "network"), protocol: protocol}
	args := []string{"init", "--out", w.dir, "--nodes", strconv.Itoa(size), "--slot", "200ms",
		"--p2p-port", strconv.Itoa(port), "--http-port", strconv.Itoa(port + size)}
	run(t, binary, append(args, flags...)...)
	for i := range size {
		w.nodes = append(w.nodes, newServer(t, fmt.Sprint("node", i), port+size+i))
	}
	return w
}

// start runs the nodes with the command line of the release, and waits until they answer.
func (w *network) start(binary string, nodes ...*server) {
	w.t.Helper()
	for _, n := range nodes {
		args := []string{"node", "--home", filepath.Join(w.dir, n.name), "--consensus", w.protocol, "--log-level", "warn", "--until-stdin-closes"}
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
		if blocks = append(blocks, page...); len(page) < api.BlocksMax {
			return blocks
		}
	}
}

// bond raises the stake of node0 from 1000 to 1100, with the release's wallet.
func (w *network) bond() {
	common := []string{"--home", w.dir, "--node", w.nodes[0].url(), "--wait", "--timeout", giveUpAfter.String()}
	run(w.t, released(testnet), append(strings.Fields("tx send --from bob --to node0 --amount 200"), common...)...)
	run(w.t, released(testnet), append(strings.Fields("tx bond --from node0 --amount 100"), common...)...)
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
