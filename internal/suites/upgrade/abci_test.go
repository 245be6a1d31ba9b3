//go:build wide

package upgrade

import (
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/suites/upgrade/recordingtest"
)

const abci = "synod-abci"

func TestABCICommands(t *testing.T) {
	needNewest(t)
	requireCommands(t, abci, "start")
}

// abciNode is a validator beside CometBFT's kvstore. That starts in an empty directory each
// time, so the node replays all blocks from its store.
type abciNode struct {
	*server
	app    *server
	home   string
	states string // of the application
}

// newABCINode takes a port for the RPC, and the next one for the application.
func newABCINode(t *testing.T, name, home string, port int) abciNode {
	states := t.TempDir() // before the servers, so that it is removed after they have ended
	return abciNode{newServer(t, name, port), newServer(t, "kvstore", port+1), home, states}
}

func (n abciNode) stop(signal syscall.Signal) {
	stop(signal, n.server)
	stop(syscall.SIGKILL, n.app)
}

// start runs node 0 on any port for peers, unless the flags say otherwise.
func (n abciNode) start(binary string, flags ...string) {
	socket := "tcp://" + n.app.address
	state, err := os.MkdirTemp(n.states, "kvstore") // one that it chose itself would outlive the test
	require.NoError(n.t, err)
	n.app.start(current("abci-cli"), "kvstore", "--address", socket, "--persist", state)
	await(n.t, "the application listens", func() bool {
		conn, err := net.Dial("tcp", n.app.address)
		return err == nil && conn.Close() == nil
	})
	args := []string{"start", "--home", filepath.Join(n.home, "node0"), "--app", socket, "--rpc", n.address,
		"--listen", "/ip4/127.0.0.1/tcp/0", "--interval", "20ms", "--empty-interval", "100ms"}
	n.server.start(binary, append(args, flags...)...)
	awaitAnswers(n.server)
}

// commit returns the routes that describe a new transaction and its block.
func (n abciNode) commit(tx string) []string {
	r := getJSON[struct{ Result struct{ Hash, Height string } }](n.server, fmt.Sprintf("/broadcast_tx_commit?tx=%q", tx)).Result
	require.NotContains(n.t, []string{"", "0"}, r.Height)
	at := "?height=" + r.Height
	return []string{"/tx?hash=0x" + r.Hash, "/block" + at, "/block_results" + at, "/validators" + at, "/consensus_params" + at}
}

// stableFields decodes an answer without the fields that b2de3a6 lacked or filled with placeholders.
func stableFields(t *testing.T, answer string) (root map[string]any) {
	noParent := `"` + strings.Repeat("0", 64) + `"`
	require.NoError(t, json.Unmarshal([]byte(strings.ReplaceAll(answer, noParent, `""`)), &root))
	for path := range strings.FieldsSeq(`block_id.parts block.header.last_block_id.parts block.header.last_commit_hash
		block.last_commit.block_id block.last_commit.signatures block.evidence consensus_params.abci`) {
		object, keys := root, strings.Split("result."+path, ".")
		for _, key := range keys[:len(keys)-1] {
			object, _ = object[key].(map[string]any)
		}
		delete(object, keys[len(keys)-1])
	}
	return root
}

func TestABCIStore(t *testing.T) {
	needRelease(t)
	forEach(t, "tendermint jolteon", func(t *testing.T, protocol string) {
		forEach(t, "stopped killed", func(t *testing.T, ending string) {
			type answered struct {
				History map[string]string
				Present map[string][]string // only the keys
			}
			site, stored := recordingtest.Written(t, source, 2, func(site recordingtest.Site) answered {
				n := newABCINode(t, "node", site.Dir, site.Port)
				run(t, released(abci), "init", "--home", site.Dir, "--consensus", protocol)
				n.start(released(abci))
				history := answers(n.server, append(n.commit("name=synod"), n.commit("second=block")...))
				present := answers(n.server, strings.Fields(`/health /status /abci_info /abci_query?data="name" /num_unconfirmed_txs /check_tx?tx="a=b"`))
				n.stop(endings[ending])
				return answered{history, keysOf(t, present)}
			})

			n := newABCINode(t, "node", site.Dir, site.Port)
			n.start(current(abci))
			n.commit("after=upgrade")
			for route, before := range stored.History {
				require.Equal(t, stableFields(t, before), stableFields(t, n.get(route)), route)
				require.Empty(t, missing(nameSet(t, jsonKey, before), names(jsonKey, n.get(route))), route)
			}
			require.Contains(t, n.get(`/tx_search?query="app.key='name'"`), `"total_count":"1"`)
			present := keysOf(t, answers(n.server, slices.Collect(maps.Keys(stored.Present))))
			requireKept(t, "synod-abci keys", flatten(stored.Present), flatten(present))
			require.Contains(t, n.get(`/abci_query?data="name"`), `"c3lub2Q="`) // synod
		})
	})
}
