//go:build linux

package ops

import (
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/netns"
)

// The page of a new project follows the claims. One of them is made while the page cannot reach the node.
func TestBrowserFollowsTheHistoryThroughARestart(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	bin, dir := t.TempDir(), filepath.Join(t.TempDir(), "net")
	run(t, "go", "-C", "../..", "build", "-o", bin, "./cmd/synod/starter", "./cmd/synod/starter/web")
	starter, home := filepath.Join(bin, "starter"), filepath.Join(dir, "node0")
	run(t, starter, "init", "--out", dir, "--nodes", "1", "--slot", "100ms", "--history")
	claim := func(node, name string) {
		awaitFinal(t, node, 1)
		run(t, starter, "tx", "claim", "--home", dir, "--node", node, "--from", "alice", "--name", name, "--wait")
	}
	const names, markup = "#claims td:nth-child(2)", "<img src=x onerror=problems.push(1)>\n\ndata: {}"
	quoted := regexp.QuoteMeta(markup)

	node := startNode(t, starter, home)
	claim(firstNode, "listed")
	p := open(t, start(t, filepath.Join(bin, "web")).printed(t, `(http://\S+)\s`))
	p.shows(names, "^listed$")
	p.MustEval(`() => { window.firstRow = document.querySelector("#claims tr"); }`)
	claim(firstNode, markup)
	p.shows(names, "^"+quoted+`\|listed$`)

	node.stop(t)
	node = startNode(t, starter, home, "--http", "127.0.0.1:7750")
	claim("http://127.0.0.1:7750", "missed")
	node.stop(t)
	startNode(t, starter, home)
	claim(firstNode, "live")
	p.shows(names, `^live\|missed\|`+quoted+`\|listed$`)
	require.True(t, p.MustEval(`() => firstRow.isConnected`).Bool(), "the stream has resumed, and the list has not been read again")
	require.False(t, p.MustHas("img"))
	p.screenshot("starter")

	alice := decode[struct{ Address string }](t, run(t, starter, "keys", "show", "alice", "--home", dir, "--json")).Address
	p.MustNavigate(start(t, starter, "dashboard", firstNode).printed(t, dashboardLine) + "#/account/" + alice)
	p.shows("#history td[data-label=Events]", `(?s)claimlive\|.*claimmissed\|.*claim`+quoted+`\|.*claimlisted$`)
	require.False(t, p.MustHas("img"))
	p.screenshot("account")
}
