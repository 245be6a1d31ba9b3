//go:build linux

package ops

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/netns"
)

// firstNode is where init puts node0.
const firstNode = "http://127.0.0.1:7700"

// buildProgram builds a command of testdata in the main module, which has its dependencies.
func buildProgram(t *testing.T, name string) string {
	source, err := filepath.Abs(filepath.Join("testdata", name, "main.go"))
	require.NoError(t, err)
	built := filepath.Join(t.TempDir(), name)
	run(t, "go", "-C", "../..", "build", "-o", built, source)
	return built
}

func startNode(t *testing.T, program, home string, flags ...string) server {
	return start(t, program, append([]string{"node", "--home", home}, flags...)...)
}

// awaitFinal returns a node's final height once that is at least the given one.
func awaitFinal(t *testing.T, node string, height int) (final int) {
	eventually(t, func(c *assert.CollectT) {
		final = get[struct{ Final int }](c, "%s/status", node).Final
		require.GreaterOrEqual(c, final, height)
	})
	return final
}

// balancer passes requests to the first node. While that is down it answers as a node without blocks,
// so that the outage's length cannot end an indexer.
func balancer(t *testing.T) string {
	node, err := url.Parse(firstNode)
	require.NoError(t, err)
	proxy := httputil.NewSingleHostReverseProxy(node)
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { fmt.Fprint(w, "{}") }
	server := httptest.NewServer(proxy)
	t.Cleanup(server.Close)
	return server.URL
}

// Indexers in JavaScript and Go follow three validators. One of each runs throughout, and one is down
// during the change. The new chain halts below their last block, so no link between blocks reveals it.
func TestModuleAndGoIndexersNoticeANewChain(t *testing.T) {
	for _, change := range []string{"restore", "relaunch"} {
		t.Run(change, func(t *testing.T) {
			if !netns.Enter(t) {
				return
			}
			synod, dir := program("synod"), installModule(t)
			in := func(name string) string { return filepath.Join(dir, name) }
			homes := func(net string) []string { return []string{in(net + "/node0"), in(net + "/node1"), in(net + "/node2")} }
			launch := []string{"init", "--nodes", "3", "--slot", "200ms"}
			commands := [][]string{{"node", in("hurried.mjs")}, {buildProgram(t, "indexer")}}
			endpoint := balancer(t)
			startIndexer := func(language int, name string) server {
				command := append(commands[language], endpoint, in(fmt.Sprint(name, language)))
				return start(t, command[0], command[1:]...)
			}

			run(t, synod, append(launch, "--out", in("old"))...)
			var nodes []server
			for _, home := range homes("old") {
				nodes = append(nodes, startNode(t, synod, home))
			}
			awaitFinal(t, firstNode, 1)
			run(t, synod, "store", "checkpoint", "--node", firstNode, "--out", in("checkpoint"))
			haltAt := awaitFinal(t, firstNode, 1) + 10 // over a second of slots, since times count in seconds
			var indexers []server
			for language := range commands {
				running, restarted := startIndexer(language, "running"), startIndexer(language, "restarted")
				for _, indexer := range []server{running, restarted} {
					indexer.printed(t, fmt.Sprintf(`(?m)^(%d)$`, haltAt+1))
				}
				restarted.stop(t)
				indexers = append(indexers, running)
			}
			for _, node := range nodes {
				node.stop(t)
			}

			next := homes("old")
			if change == "restore" {
				for _, home := range next {
					run(t, synod, "store", "restore", "--home", home, "--from", in("checkpoint"), "--replace", "--unsafe-allow-old")
				}
			} else {
				run(t, synod, "store", "export", "--home", next[0], "--out", in("exported"))
				run(t, synod, append(launch, "--out", in("new"), "--state", in("exported"), "--keys-from", in("old"))...)
				next = homes("new")
			}
			for _, home := range next {
				startNode(t, synod, home, "--halt-at", strconv.Itoa(haltAt))
			}
			require.Equal(t, haltAt, awaitFinal(t, firstNode, haltAt))
			for language := range commands {
				indexers = append(indexers, startIndexer(language, "restarted"))
			}
			for _, indexer := range indexers {
				indexer.printed(t, `(restored, relaunched or other chain)`)
			}
		})
	}
}
