//go:build linux

package ops

import (
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/netns"
)

// hasLostTheDashboard waits until the page says so, and requires that only the search can be used.
func (p tab) hasLostTheDashboard() {
	p.t.Helper()
	p.shows("#verdict.bad", `^No answer since \d`)
	p.shows("button:enabled", "^Find$")
}

// showsGaps waits until each node's line of heights has at least one gap.
func (p tab) showsGaps() {
	p.t.Helper()
	p.MustWait(`() => {
		const lines = [...document.querySelectorAll("#heights .series")];
		return lines.length > 0 && lines.every((line) => /L.*M.*L/.test(line.getAttribute("d")));
	}`)
}

func TestBrowserOutageIsAGap(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	flags := []string{"up", "--consensus", "tendermint", "--nodes", "2", "--slot", "500ms", "--load", "5", "--data-dir", filepath.Join(t.TempDir(), "net")}
	network := start(t, program("synod"), flags...)
	p := open(t, network.printed(t, dashboardLine)+".") // as it is copied from the end of a sentence
	p.shows("#throughput-now", `^[1-9].* transactions/s$`)

	t.Log("up is suspended")
	require.NoError(t, network.Process.Signal(syscall.SIGSTOP))
	resume := func() { _ = network.Process.Signal(syscall.SIGCONT) } // it may have ended
	defer resume()
	p.hasLostTheDashboard()
	p.screenshot("suspended")
	resume()
	p.shows("#verdict", "One chain")
	p.showsGaps()

	t.Log("up is stopped during a partition, which its next run does not have")
	p.click("#partition")
	p.shows("#heights .fault", "partition")
	network.stop(t)
	p.hasLostTheDashboard()
	for _, page := range []string{"#/block/1", "#/account/alice"} {
		p.MustEval(`(page) => { document.querySelector("#page").replaceChildren(); location.hash = page; }`, page)
		p.shows("#page h2", "^No answer yet$")
	}
	p.follow("Overview")
	p.renewedBy(func() { start(t, program("synod"), flags...) })
	p.shows("#verdict", "One chain")
	p.shows("#throughput-now", `^[1-9].* transactions/s$`)
	require.NotContains(t, p.MustElement("#plots").MustText(), "healed")
	require.True(t, p.MustEval(`async () => {
		const { samples } = await import("./overview/samples.js");
		const gap = samples.findLastIndex((s) => s.gap), partition = samples.findIndex((s) => s.faults.some((f) => f.text === "partition"));
		return gap > partition && !Number.isFinite(samples[gap + 1].throughput);
	}`).Bool(), "no line and no average reaches across the restart")
	p.screenshot("gap")
}
