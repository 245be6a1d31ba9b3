package upgrade

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testport"
)

// Each of the two validators is needed for a block, so both programs vote together during the upgrade.
func TestABCINetworkSwitchesToSignedHeaders(t *testing.T) {
	needRelease(t)
	forEach(t, "tendermint jolteon", func(t *testing.T, protocol string) {
		const portsPerNode = 3 // for peers, the RPC and the application
		home, port := t.TempDir(), testport.Reserve(t, 2*portsPerNode)
		run(t, released(abci), "init", "--home", home, "--consensus", protocol, "--validators", "2")
		settingsFile := filepath.Join(home, "node1", "config", "synod.json") // it has the address of node 0
		settings, err := os.ReadFile(settingsFile)
		require.NoError(t, err)
		settings = bytes.ReplaceAll(settings, []byte("/26656/"), fmt.Appendf(nil, "/%d/", port))
		require.NoError(t, os.WriteFile(settingsFile, settings, 0o600))
		var nodes []abciNode
		start := func(i int, binary string, flags ...string) {
			listen := fmt.Sprint("/ip4/127.0.0.1/tcp/", port+i*portsPerNode)
			nodes[i].start(binary, append(flags, "--home", filepath.Join(home, fmt.Sprint("node", i)), "--listen", listen)...)
		}
		for i := range 2 {
			first := port + i*portsPerNode
			nodes = append(nodes, abciNode{newServer(t, fmt.Sprint("node", i), first+1), newServer(t, "kvstore", first+2), home})
			start(i, released(abci))
		}
		restartEach := func(flags ...string) {
			for i, n := range nodes {
				stop(syscall.SIGTERM, n.server)
				stop(syscall.SIGKILL, n.app)
				start(i, current(abci), flags...)
				n.awaitBlocks(3)
			}
		}
		n := nodes[0]
		n.awaitBlocks(2)
		history := answers(n.server, n.commit("name=synod"))
		restartEach()
		refusal, err := n.request("GET", "/commit")
		require.Contains(t, fmt.Sprint(refusal, err), "--rules 2")

		restartEach("--rules", "2")
		await(t, "a header is signed", func() bool {
			answer, _ := n.request("GET", "/commit")
			return strings.Contains(answer, "signed_header")
		})
		restartEach() // the applications replay across the switch
		n.commit("after=switch")
		for _, n := range nodes {
			require.Equal(t, 2, strings.Count(n.get("/commit"), `"block_id_flag":2`))
			for route, before := range history {
				require.Equal(t, stableFields(t, before), stableFields(t, n.get(route)), route)
			}
		}
	})
}

func (n abciNode) awaitBlocks(count int64) {
	type syncInfo struct {
		Height int64 `json:"latest_block_height,string"`
	}
	type status struct {
		Sync syncInfo `json:"sync_info"`
	}
	height := func() int64 { return getJSON[struct{ Result status }](n.server, "/status").Result.Sync.Height }
	goal := height() + count
	await(n.t, "the chain grows", func() bool { return height() >= goal })
}
