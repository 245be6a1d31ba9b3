//go:build linux

package ops

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/netns"
)

const newestReceipt = "#sent .payment:nth-child(1 of .payment)"

func (p tab) sendWithFee(amount, fee string) {
	p.t.Helper()
	p.fill("[data-field=fee]", fee)
	p.send(amount)
}

// The form shows what the nodes have answered, and not what the user has asked for.
func TestBrowserFormShowsResults(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	url := start(t, program("synod"), "up", "--consensus", "tendermint", "--nodes", "2", "--slot", "500ms").printed(t, dashboardLine)
	p := open(t, url)
	p.shows("#verdict", "One chain")
	p.shows("#arguments small", "address")
	pause := func() {
		p.press("Pause node1")
		p.shows("#verdict", "Stalled")
	}

	t.Log("an amount of 0")
	p.send("0")
	p.shows("#question", "the amount is 0, and the fee is charged")
	require.False(t, p.MustHas("#sent .payment"))

	t.Log("a lower fee is refused, and the earlier transaction runs")
	pause()
	p.sendWithFee("7", "5000")
	p.shows(newestReceipt, `fee 5000\w+ pending$`)
	p.sendWithFee("7", "20")
	p.shows(newestReceipt, `fee 5000\w+ pendingnode0 has refused the change to the fee 20: .* needs a higher fee\. The earlier transaction goes on\.$`)
	p.screenshot("lower-fee")

	t.Log("the receipt stays in view after a second click, and after a reload")
	p.sendWithFee("7", "5000")
	p.shows("#question", "You have sent this already")
	p.isInView("#question")
	p.isInView(newestReceipt)
	p.MustEval(`() => scrollTo(0, 0)`)
	p.reload()
	p.shows("#latest h2", "block")
	p.isInView(newestReceipt)
	p.press("Resume node1")
	p.shows(newestReceipt, `fee 5000\w+ succeeded in block.*to feestokens 5,000`)

	t.Log("a higher fee is chosen in a duplicate of the tab that works on the payment")
	pause()
	p.sendWithFee("8", "30")
	p.shows(newestReceipt, `fee 30\w+ pending$`)
	second := p.duplicate()
	second.shows("#arguments small", "address")
	second.sendWithFee("8", "900")
	for _, each := range []tab{second, p} {
		each.MustActivate()
		each.shows(newestReceipt, `fee 900\w+ pendingThe pending transaction goes on through node0 with the fee 900\.`)
	}
	p.press("Resume node1")
	for _, each := range []tab{second, p} {
		each.MustActivate()
		each.shows(newestReceipt, `fee 900\w+ succeeded in block.*to feestokens 900`)
	}
	second.MustClose()
	require.Equal(t, 2, sentByAlice(t, url))

	t.Log("a change that no node has seen")
	p.sendUpTo(step{request: 1}, 9)
	p.intercept(`(fetch, url, options) => url.startsWith("api/node/1/") ? new Promise(() => {}) : fetch(url, options)`)
	p.MustElement("#through").MustSelect("node1")
	p.click("#send button")
	p.shows(newestReceipt+" .change", `^Asking node1 to take it with the fee 30\. It has not answered yet\.$`)
}
