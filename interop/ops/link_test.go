//go:build linux

package ops

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/netns"
)

func (p tab) visibleButtons() string {
	return p.MustEval(`() => [...document.querySelectorAll("button")].filter((b) => b.checkVisibility()).map((b) => b.textContent).join()`).Str()
}

func TestBrowserControlsNeedTheLink(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	dir := filepath.Join(t.TempDir(), "net")
	flags := []string{"up", "--nodes", "1", "--slot", "300ms"}
	network := start(t, program("synod"), append(flags, "--data-dir", dir)...)
	link := network.printed(t, dashboardLine)
	bare := link[:strings.LastIndex(link, "/")]
	p := open(t, link)
	p.shows("#arguments small", "address")
	p.send("7")
	p.shows("#sent", "succeeded in block")
	require.Empty(t, p.Browser().MustGetCookies(), "every port of this host would get them")

	isReadOnly := func() {
		t.Helper()
		p.shows("#controls-at", `the link that the up command has printed`)
		p.shows("#verdict", "One chain")
		require.Equal(t, "Find", p.visibleButtons())
	}
	p.MustNavigate(bare)
	isReadOnly()
	p.screenshot("bare")
	p.search("alice")
	p.shows("#page h2", "^Account alice")

	t.Log("an open tab outlasts a restart")
	p.renewedBy(func() { p.MustNavigate(link) })
	network.stop(t)
	p.shows("#verdict", "^No answer since")
	p.renewedBy(func() { network = start(t, program("synod"), append(flags, "--data-dir", dir)...) })
	require.Equal(t, link, network.printed(t, dashboardLine))
	p.shows("#arguments small", "address")
	p.send("8")
	p.shows("#sent .payment", `amount 8\w+ succeeded.*\|.*amount 7\w+ succeeded`)

	t.Log("another network has another link")
	network.stop(t)
	p.shows("#verdict", "^No answer since")
	require.NotEqual(t, link, start(t, program("synod"), flags...).printed(t, dashboardLine))
	isReadOnly()
}
