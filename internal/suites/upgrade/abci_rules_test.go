//go:build wide

package upgrade

import (
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/suites/upgrade/recordingtest"
)

const portsPerABCINode = 3 // for peers, the RPC and the application

// abciPair is a network of two validators, each of which is needed for a block.
type abciPair struct {
	site  recordingtest.Site
	nodes []abciNode
}

func startABCIPair(t *testing.T, site recordingtest.Site, binary string) abciPair {
	p := abciPair{site: site}
	for i := range 2 {
		p.nodes = append(p.nodes, newABCINode(t, fmt.Sprint("node", i), site.Dir, site.Port+i*portsPerABCINode+1))
		p.start(i, binary)
	}
	p.nodes[0].awaitBlocks(2)
	return p
}

func (p abciPair) start(i int, binary string) {
	n := p.nodes[i]
	listen := fmt.Sprint("/ip4/127.0.0.1/tcp/", p.site.Port+i*portsPerABCINode)
	n.start(binary, "--home", filepath.Join(n.home, n.name), "--listen", listen)
}

func (p abciPair) restartEach() {
	for i, n := range p.nodes {
		n.stop(syscall.SIGTERM)
		p.start(i, current(abci))
		n.awaitBlocks(3)
	}
}

// storeABCIPair returns the answers that describe a transaction and its block.
func storeABCIPair(t *testing.T, site recordingtest.Site, protocol string) map[string]string {
	run(t, released(abci), "init", "--home", site.Dir, "--consensus", protocol, "--validators", "2")
	settings := filepath.Join(site.Dir, "node1", "config", "synod.json") // it has the address of node 0
	writeFile(t, settings, strings.ReplaceAll(readFile(t, settings), "/26656/", fmt.Sprintf("/%d/", site.Port)))
	nodes := startABCIPair(t, site, released(abci)).nodes
	history := answers(nodes[0].server, nodes[0].commit("name=synod"))
	for _, n := range nodes {
		n.stop(syscall.SIGTERM)
	}
	return history
}

// A live release votes together with today's program during the upgrade. One with version 2 of the
// rules signs headers from the start, and an older one switches by itself.
func TestABCINetworkSwitchesToSignedHeaders(t *testing.T) {
	needRelease(t)
	forEach(t, "tendermint jolteon", func(t *testing.T, protocol string) {
		site, history := recordingtest.Written(t, source, 2*portsPerABCINode, func(site recordingtest.Site) map[string]string {
			return storeABCIPair(t, site, protocol)
		})
		p := startABCIPair(t, site, oldest(abci))
		n := p.nodes[0]
		p.restartEach()
		await(t, "a header is signed", func() bool {
			answer, _ := n.request("GET", "/commit")
			return strings.Contains(answer, "signed_header")
		})
		p.restartEach() // the applications replay across the switch
		n.commit("after=switch")
		for _, n := range p.nodes {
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
