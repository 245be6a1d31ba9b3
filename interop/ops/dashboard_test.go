//go:build linux

package ops

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/go-rod/rod/lib/input"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/netns"
)

func TestBrowserLongFork(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	url := up(t, "--consensus", "leaderschedule", "--nodes", "5", "--slot", "200ms")
	p := open(t, url)
	p.shows("#verdict", "One chain")
	p.shows("#nodes th", `^Node\|State\|Height\|Tip\|Peers\|Mempool\|Faults$`)
	p.shows("#plots h2", "^Height of each node$")
	p.screenshot("first")
	p.click("#traffic")
	p.shows("#throughput-now, #latency-now", `^[1-9].* transactions/s\|[\d.]+ s$`)
	p.click("#traffic")
	p.shows("#latency-now", "no transactions")

	p.MustElement("#nodes tr:last-child input").MustType(input.Space)
	p.click("#partition")
	p.shows("#heights .fault", "partition")
	eventually(t, func(c *assert.CollectT) { // until the recent blocks of the two sides have no height in common
		nodes := get[struct {
			Nodes []struct{ Status struct{ Height int } }
		}](c, "%s/api/state", url).Nodes
		require.Greater(c, nodes[0].Status.Height, nodes[4].Status.Height+50)
	})
	p.screenshot("fork")

	// A dashboard that never saw the fork begin must find it too.
	for _, url := range []string{attach(t, "7700", "7704"), url} {
		p.MustNavigate(url)
		p.shows("#verdict.bad", "Forked into 2 chains")
		p.shows("#tree .fork.tip", "tip of node4")
		p.shows("#tree .selected.tip", "tip of node0")
	}
	p.click("#heal")
	p.shows("#verdict.good", "One chain")
	p.shows("#heights .fault", "healed")
	require.Equal(t, "a final 0,b selected 0,x abandoned 1", p.MustEval(`async () => (await import("./overview/arrange.js")).arrange({
		nodes: [{ chain: 0, status: { height: 2, final: 1, tip: "b" } }], chains: [{}],
		blocks: [{ height: 1, hash: "a" }, { height: 2, hash: "x", prev: "a" }, { height: 2, hash: "b", prev: "a" }],
	}).map((b) => [b.hash, b.kind, b.lane].join(" ")).join()`).Str(), "abandoned blocks scroll by too fast to be awaited")
	p.follow("Validators")
	p.shows("#page td[data-label=Made]", `^([1-9]\d* of \d+\|){4}`)
}

// Under Algorand several validators propose the same empty block.
func TestBrowserSharesAddUp(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	p := open(t, up(t, "--consensus", "algorand", "--nodes", "4", "--slot", "500ms"))
	p.follow("Validators")
	p.shows("#page td[data-label=Made]", `^(\d+ of \d\d+\|?){4}$`)
	require.InDelta(t, 100, p.MustEval(`() => [...document.querySelectorAll('#page td[data-label="Share of blocks"]')]
		.reduce((sum, cell) => sum + parseFloat(cell.textContent), 0)`).Num(), 0.3)
}

func TestBrowserStall(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	p := open(t, up(t, "--consensus", "tendermint", "--nodes", "5", "--slot", "500ms", "--load", "10"))
	p.shows("#verdict", "One chain")
	p.shows("#latest .mark", `node\d sent proposal`)
	p.shows("#latest .mark", `(?s)fired L49 decide[^|]*✓ 2f\+1 PRECOMMIT`)

	p.click("#partition")
	p.shows("#nodes .badge", `^(ready\|){4}no quorum$`)
	p.shows("#notices", "^node4: .*no votes from node0, node1, node2, node3;")
	p.shows("#verdict", "Partitioned")
	p.screenshot("partition")
	p.click("#heal")
	p.shows("#verdict", "One chain")

	p.press("Kill node3")
	p.shows("#heights .fault", "node3 down")
	p.press("Pause node4")
	p.shows("#nodes .badge", `^(no quorum\|){3}down\|paused$`)
	p.shows("#verdict", "Stalled")
	p.shows("#heights .fault", "node4 paused")
	p.shows("#notices", `no votes from node3, node4;.*waits for the condition 2f\+1 PRE(VOTE|COMMIT)`)
	p.shows("#nodes td[data-label=Votes]", `pre(vote|commit) 3/5`)
	p.screenshot("stall")
	p.follow("See the timeline")
	p.shows("#waits .bad", `^✗ 2f\+1 PRE(VOTE|COMMIT)`)
	p.shows("#steps", "sent prevote")
	p.screenshot("why-not")

	p.follow("Overview")
	p.press("Restart node3")
	p.press("Resume node4")
	p.shows("#verdict, #notices", `^One chain\|$`)
}

func TestBrowserOneNodeShowsAnAbsentValidator(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	p := open(t, up(t, "--consensus", "tendermint", "--nodes", "4", "--slot", "300ms"))
	p.shows("#verdict", "One chain")
	p.press("Kill node3")
	p.shows("#heights .fault", "node3 down")
	p.MustNavigate(attach(t, "7700"))
	p.shows("#verdict.warn", "Validators absent")
	p.shows("#notices .warn", "node3, with weight 1 of 4; the next failure loses the quorum")
	p.follow("Validators")
	p.shows("#page td[data-label=State]", `^(active\|){3}absent$`)
	p.shows("#page p", "may still fail: 0 of 4. The next failure")
	p.screenshot("absent")
}

func TestBrowserRetiredValidatorStaysListed(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	dir := filepath.Join(t.TempDir(), "net")
	network := start(t, program("synod"), "up", "--data-dir", dir, "--nodes", "4", "--slot", "300ms", "--epoch-slots", "25")
	p := open(t, network.printed(t, dashboardLine))
	p.shows("#verdict", "One chain")
	p.follow("Validators")
	p.shows("#page td[data-label=State]", `^(active\|?){4}$`)
	p.shows("#spare", "may still fail: 1 of 4")

	run(t, program("synod"), "tx", "retire", "--home", dir, "--from", "alice", "--validator", "node1", "--wait")
	p.shows("#page td[data-label=State]", `^active\|leaving\|active\|active$`)
	p.screenshot("leaving")
	p.shows("#page td[data-label=State]", `^(active\|){3}jailed$`)
	p.shows("#page td[data-label=Validator]", `\|node1$`)
	p.shows("#spare", "The next failure")
	p.screenshot("jailed")
	require.Len(t, get[struct{ Validators []any }](t, "http://127.0.0.1:7700/validators").Validators, 3, "programs count the seats")
	p.search("node1")
	p.shows("#page", "^Validator node1Statejailed")

	p.follow("Ledger")
	p.follow("staking.validators")
	p.shows("#page th", `^Key\|Owner\|Commission\|Bonded Tokens\|Bonded Shares\|.*\|Jailed\|Punished$`)
	p.shows("#page td[data-label=Jailed]", `^(no\|)*yes(\|no)*$`)
	p.shows("#page td[data-label=Key]", `^(node\d\|?){4}$`)
	p.screenshot("records")
	p.follow("Ledger")
	p.follow("staking.delegations")
	p.shows("#page th", `^Delegator\|Validator\|Bonded tokens\|`)
	p.screenshot("delegations")
}

func TestBrowserAttach(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	dir := filepath.Join(t.TempDir(), "net")
	run(t, binary(), "init", "--out", dir, "--nodes", "3", "--consensus", "raft", "--slot", "500ms")
	p := open(t, attach(t, "7700", "127.0.0.1:7701", "http://127.0.0.1:7702"))
	p.shows("#verdict", "No node answers")
	p.shows("#topology text", `^127\.0\.0\.1:7700\|127\.0\.0\.1:7701\|127\.0\.0\.1:7702$`)
	var last server
	for i := range 3 {
		last = start(t, binary(), "node", "--home", filepath.Join(dir, fmt.Sprint("node", i)), "--cors", "http://127.0.0.1:7701")
	}
	p.shows("#verdict", "One chain")
	p.shows("#nodes td[data-label=Node]", `^node0\|node1\|node2$`)
	p.shows("#latest .mark", "fired §3.6.2 commit")
	require.Equal(t, "Find", p.visibleButtons())
	require.Equal(t, 405, p.MustEval(`async () => (await fetch("api/control/heal", {method: "POST", body: "{}"})).status`).Int())

	require.NoError(t, last.Process.Kill())
	p.shows("#verdict", "1 of 3 not ready")
	p.shows("#tree .tip title", `tip of node2\|`)
	p.screenshot("attached")

	// A page of one origin pays through another, as a wallet does.
	signed := run(t, binary(), "tx", "sign", "--home", dir, "--node", "7700", "--from", "alice", "--to", "bob", "--amount", "5")
	const pay = `(body) => fetch("http://127.0.0.1:7700/tx", {method: "POST", headers: {"Content-Type": "application/json"}, body}).then((r) => r.text(), String)`
	wallet := p.Browser().MustPage()
	require.Contains(t, wallet.MustNavigate("http://localhost:7701/").MustWaitLoad().MustEval(pay, string(signed)).Str(), "Failed to fetch")
	hash := decode[struct{ Hash string }](t, []byte(wallet.MustNavigate("http://127.0.0.1:7701/").MustWaitLoad().MustEval(pay, string(signed)).Str())).Hash
	wallet.MustClose()
	p.search(strings.ToUpper(hash[:8]))
	p.shows("#page", "included.*"+hash+".*amount5")
}

func TestBrowserFiftyNodes(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	p := open(t, up(t, "--consensus", "leaderschedule", "--nodes", "50"))
	p.shows("#summary div", `Nodes 50 of 50\|Height ([3-9]|\d\d)`)
	p.click("#send button")
	p.shows("#sent", "included in block")
	p.press("Kill node49")
	p.shows("#nodes tr:last-child .badge", "down")
	require.Less(t, p.MustEval(`() => document.querySelectorAll("*").length`).Int(), 40*50, "the page must grow linearly with the nodes")
	p.screenshot("fifty")
}

func TestBrowserDAG(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	p := open(t, up(t, "--consensus", "mysticeti", "--nodes", "5", "--slot", "500ms", "--load", "10"))
	p.shows("#dag .final.leader", `Round \d\d+, node\d, leader\nfinal in block \d+`)
	p.shows("#dag .selected", "not ordered")
	p.shows("#summary div", `Height \d+\|Final \d+`)
	p.press("Kill node0")
	p.shows("#dag-node", "at node[1-4]")
	p.shows("#dag .selected", `^(Round \d+, node[1-4][^|]*\|?)+$`)
	p.screenshot("dag")
}
