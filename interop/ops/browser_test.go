//go:build linux

package ops

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/go-rod/rod"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/netns"
)

type tab struct {
	*rod.Page
	t *testing.T
}

// open shows a dashboard in headless Chromium. The test fails on a script error, and on anything
// that the page's content security policy has had to block, such as an outside request.
func open(t *testing.T, url string) tab {
	flags := []string{
		"--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--no-proxy-server", "--disable-background-networking",
		"--disable-component-update", "--disable-sync", "--user-data-dir=profile", "--remote-debugging-port=0",
	}
	if os.Geteuid() == 0 {
		flags = append(flags, "--no-sandbox")
	}
	control := start(t, "chromium", flags...).printed(t, `(ws://\S+)\s`)
	browser := rod.New().ControlURL(control).WithPanic(func(err any) { t.Fatal(err) }).MustConnect()
	page := browser.MustPage().Timeout(2*timeout).MustSetViewport(1280, 860, 1, false)
	page.MustEvalOnNewDocument(`window.problems = [];
		for (const kind of ["error", "unhandledrejection", "securitypolicyviolation"])
			addEventListener(kind, (e) => problems.push(kind + ": " + (e.message ?? e.reason?.stack ?? e.blockedURI)));`)
	t.Cleanup(func() { assert.Empty(t, page.MustEval(`() => problems.join()`).Str()) })
	return tab{page.MustNavigate(url), t}
}

// shows waits until the text of the selected elements matches a pattern.
func (p tab) shows(selector, pattern string) {
	p.t.Helper()
	eventually(p.t, func(c *assert.CollectT) {
		text, err := p.Eval(`(s) => [...document.querySelectorAll(s)].map((e) => e.textContent).join("|")`, selector)
		require.NoError(c, err)
		require.Regexp(c, pattern, text.Value.Str(), selector)
	})
}

// finds repeats a search until its result matches a pattern, since a fork can undo a block for a moment.
func (p tab) finds(pattern string) {
	p.t.Helper()
	p.click("#find button")
	eventually(p.t, func(c *assert.CollectT) {
		text, err := p.Eval(`() => document.querySelector("#found").textContent`)
		require.NoError(c, err)
		if !assert.Regexp(c, pattern, text.Value.Str()) {
			_, err = p.Eval(`() => document.querySelector("#find button").click()`)
			require.NoError(c, err)
		}
	})
}

func (p tab) click(selector string)      { p.MustElement(selector).MustClick() }
func (p tab) press(label string)         { p.click(fmt.Sprintf("[aria-label=%q]", label)) }
func (p tab) fill(selector, text string) { p.MustElement(selector).MustSelectAllText().MustInput(text) }

// screenshot writes a picture to the directory that SYNOD_SCREENSHOTS names, if it is set.
func (p tab) screenshot(name string) {
	if dir := os.Getenv("SYNOD_SCREENSHOTS"); dir != "" {
		p.MustScreenshotFullPage(filepath.Join(dir, name+".png"))
	}
}

func TestPayForkHeal(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	p := open(t, up(t, "--nodes", "5", "--slot", "400ms", "--load", "20"))
	p.shows("#summary", "5 of 5 nodes")

	const markup = `<img src=x onerror=problems.push(1)>`
	p.fill("[data-field=to]", markup)
	p.click("#send button")
	p.shows("#sent", "<img src=x")
	p.fill("#query", markup)
	p.click("#find button")
	p.shows("#found", "no running node has .*<img src=x")
	require.False(t, p.MustHas("img"))

	p.fill("[data-field=to]", "bob")
	p.fill("[data-field=amount]", "1234")
	p.click("#send button")
	p.shows("#sent", "included in block")
	p.finds(`(?s)^tx on node0.*"included"`)
	p.fill("#query", "1")
	p.finds(`(?s)^block on node0.*"height": 1,`)
	p.fill("#query", "bob")
	p.finds(`"balance": \d+1234,`)
	p.shows("#throughput-now, #latency-now", `^[1-9].* transactions/s\|[\d.]+ s$`)

	p.click("#partition")
	p.shows("#verdict", "Forked into 2 chains")
	p.shows("#tree .fork", `(?s)(\|.*){3}`)
	p.screenshot("fork")
	p.click("#heal")
	p.shows("#verdict", "One chain")
	p.shows("#tree .abandoned", `(?s)(\|.*){3}`)
	p.screenshot("healed")
}

func TestVotesAndStall(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	p := open(t, up(t, "--consensus", "tendermint", "--nodes", "4", "--slot", "300ms"))
	p.shows("#tree .final", "Block")
	p.shows("#nodes td:nth-child(7)", `^(node\d\|?){4}$`)
	p.press("Kill node2")
	p.press("Pause node3")
	p.shows("#nodes td:nth-child(2)", `(running, no quorum\|){2}down\|paused`)
	p.shows("#stall", `no quorum at height \d+, round \d+: no votes from node[23], node[23]`)
	p.shows("#nodes td:nth-child(8)", `pre(vote|commit) 2/4`)
	p.screenshot("stall")
	p.press("Restart node2")
	p.press("Resume node3")
	p.shows("#stall", "^$")
	p.shows("#summary", "4 of 4 nodes")
}

func TestFiftyNodes(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	p := open(t, up(t, "--nodes", "50"))
	p.shows("#summary", `50 of 50 nodes · height ([3-9]|\d\d)`)
	p.click("#send button")
	p.shows("#sent", "included in block")
	p.press("Kill node49")
	p.shows("#nodes tr:last-child td:nth-child(2)", "down")
	require.Less(t, p.MustEval(`() => document.querySelectorAll("*").length`).Int(), 30*50, "the page must grow linearly with the nodes")
	p.screenshot("fifty")
}

func TestDAG(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	p := open(t, up(t, "--consensus", "mysticeti", "--nodes", "5", "--slot", "500ms", "--load", "10"))
	p.shows("#dag .final.leader", `Round \d\d+, node\d, leader\nfinal in block \d+`)
	p.shows("#dag .selected", "not ordered")
	p.shows("#summary", `height \d+ · final \d+`)
	p.press("Kill node0")
	p.shows("#dag-node", "at node[1-4]")
	p.shows("#dag .selected", `^(Round \d+, node[1-4][^|]*\|?)+$`)
	p.screenshot("dag")
}
