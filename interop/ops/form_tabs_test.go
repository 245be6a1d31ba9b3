//go:build linux

package ops

import (
	"fmt"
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
	sent := 0
	paysOnce := func(amount int, tabs ...tab) {
		t.Helper()
		for _, each := range tabs {
			each.MustActivate()
			each.shows("#sent .payment", fmt.Sprintf(`^[^|]*amount %d[^|]*succeeded in block`, amount))
		}
		sent++
		require.Equal(t, sent, sentByAlice(t, url))
	}

	t.Log("a tab is duplicated before its payment is signed")
	p.sendUpTo(step{request: 1}, 71)
	second := p.duplicate()
	second.shows("#sent .payment", "amount 71")
	p.settle(false)
	paysOnce(71, second, p)
	second.MustClose()

	t.Log("the tab holds what v0.9.0 has stored: the bare orders of pending payments, and the whole journal")
	p.press("Pause node1")
	p.shows("#verdict", "Stalled")
	p.send("72")
	p.shows("#sent .badge", `^pending\|`)
	p.MustEval(`() => {
		const item = Object.keys(sessionStorage).find((name) => name.startsWith("orders/"));
		const { content, canChangeFee, ...order } = JSON.parse(sessionStorage[item])[0].order;
		const store = Storage.prototype.setItem;
		Storage.prototype.setItem = () => {}; // The running page must not write its own form again.
		store.call(sessionStorage, item, JSON.stringify([{ ...order, hasFee: true }]));
		for (const [name, value] of Object.entries(localStorage)) store.call(sessionStorage, name, value);
		localStorage.clear();
	}`)
	p.reload()
	p.shows("#sent .badge", `^pending$`)
	p.press("Resume node1")
	paysOnce(72, p)
}
