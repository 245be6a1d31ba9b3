//go:build linux

package ops

import (
	"testing"

	"github.com/go-rod/rod"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/netns"
)

// duplicate opens a tab with a copy of this tab's storage, as the browser's command does.
func (p tab) duplicate() tab {
	p.t.Helper()
	opened := p.MustWaitOpen()
	_, err := p.Evaluate(rod.Eval(`() => { window.open(location.href); }`).ByUser())
	require.NoError(p.t, err)
	return tab{opened(), p.t, p.watchdog}
}

func TestBrowserTabsPayOnce(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	url := start(t, program("synod"), "up", "--consensus", "tendermint", "--nodes", "2", "--slot", "300ms").printed(t, dashboardLine)
	p := open(t, url)
	p.shows("#verdict", "One chain")
	p.shows("#arguments small", "address")

	t.Log("a tab is duplicated before its payment is signed")
	p.sendUpTo(step{request: 1}, 71)
	second := p.duplicate()
	second.shows("#sent .payment", "amount 71")
	p.settle(false)
	for _, each := range []tab{second, p} {
		each.MustActivate()
		each.shows("#sent .payment", `^[^|]*amount 71[^|]*succeeded in block`)
	}
	require.Equal(t, 1, sentByAlice(t, url))
	second.MustClose()
}
