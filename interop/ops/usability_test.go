//go:build linux

package ops

import (
	"testing"

	"github.com/go-rod/rod/lib/input"
	"github.com/go-rod/rod/lib/proto"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/netns"
)

// secondClick sends an element the second half of a double click.
func (p tab) secondClick(selector string) {
	p.MustElement(selector).MustEval(`() => this.dispatchEvent(new MouseEvent("click", { bubbles: true, detail: 2 }))`)
}

func (p tab) isInView(selector string) {
	p.t.Helper()
	eventually(p.t, func(c *assert.CollectT) {
		inView, err := p.Eval(`(s) => {
			const { top, bottom } = document.querySelector(s).getBoundingClientRect();
			return top >= 0 && bottom <= innerHeight;
		}`, selector)
		require.NoError(c, err)
		require.True(c, inView.Value.Bool(), "%s is out of view", selector)
	})
}

func TestBrowserOnAPhone(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	url := start(t, program("synod"), "up", "--nodes", "1", "--slot", "300ms").printed(t, dashboardLine)
	p := open(t, url)
	p.MustSetViewport(360, 700, 1, false)
	p.shows("#arguments small", "address")
	p.shows("#latest h2", "How block") // the cards above the form have their heights
	sendFromTheEdge := func() {
		p.MustElement("#send button").MustEval(`() => this.scrollIntoView({ block: "end" })`)
		p.MustElement("#send button").MustEval(`() => this.click()`)
	}
	sendFromTheEdge()
	p.shows("#sent", "succeeded in block")
	p.MustEval(`async () => { (await import("./overview/samples.js")).samples.at(-1).throughput = 1; }`) // a late poll may miss it
	p.shows("#plots h2", "Throughput")                                                                   // two more plots come above the form
	p.isInView("#sent .payment")
	sendFromTheEdge()
	p.isInView("#question")
	p.secondClick("#question button")
	require.Len(t, p.MustElements("#sent .payment"), 1)

	t.Log("a double click on a payment that is refused")
	p.fill("[data-field=to]", unusedAddress)
	p.sendUpTo(step{request: 1}, 5)
	p.click("#send button")
	p.settle(false)
	p.shows("#sent > :first-child", "not paid nothing was sent")
	p.isInView("#sent .payment")
	require.False(t, p.MustHas("#question"))
	require.Equal(t, 1, sentByAlice(t, url))
}

func TestBrowserKeyboard(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	p := open(t, up(t, "--nodes", "1", "--consensus", "tendermint", "--slot", "300ms"))
	p.shows("#arguments label", "amount")
	p.Keyboard.MustType(input.Tab, input.Enter)
	p.MustWait(`() => document.activeElement.id === "action"`)

	p.search("alice")
	p.shows("#page h2", "^Account alice")
	p.Keyboard.MustType(input.Slash)
	require.NoError(t, proto.InputInsertText{Text: "bob"}.Call(p))
	p.Keyboard.MustType(input.Enter)
	p.shows("#page h2", "^Account bob")

	p.click("#skip")
	p.MustWait(`() => document.activeElement.id === "action"`)
}

func TestBrowserFaults(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	p := open(t, up(t, "--nodes", "4", "--consensus", "tendermint", "--slot", "300ms"))
	p.shows("#verdict", "One chain")
	p.intercept(`async (fetch, url, options) => {
		if (!url.includes("control/")) return fetch(url, options);
		const response = fetch(url, options);
		(window.commands ??= []).push(response.then(({ status }) => url + " " + status));
		return response;
	}`)
	p.MustElement(`[aria-label="Kill node3"]`).MustEval(`() => { this.click(); this.click(); }`)
	p.secondClick(`[aria-label="Restart node3"]`)
	require.Equal(t, "api/control/kill 200,api/control/kill 200", p.MustEval(`async () => (await Promise.all(commands)).join()`).Str())
	p.press("Restart node3")
	p.shows("#verdict", "One chain")

	p.click("#partition")
	p.shows("#notices .notice", `^node3: [^|]*A partition separates node0, node1, node2 from node3. Press Heal`)
	p.screenshot("isolated")
	p.click("#heal")
	p.shows("#verdict, #notices", `^One chain\|$`)

	// Twelve faults at one moment leave no room for some labels.
	require.Equal(t, "5 labels, 0 overlaps", p.MustEval(`async () => {
		const { samples } = await import("./overview/samples.js");
		const { drawPlots } = await import("./overview/plots.js");
		const state = await (await fetch("api/state")).json();
		for (const sample of samples) sample.faults = [];
		samples.at(-1).faults = Array.from({ length: 12 }, (_, i) => ({ text: "node" + i + " paused", tone: "bad" }));
		drawPlots(state);
		const boxes = [...document.querySelectorAll("#heights .fault text")].map((text) => text.getBBox());
		const meet = (a, b) => a.x < b.x + b.width && b.x < a.x + a.width && a.y < b.y + b.height && b.y < a.y + a.height;
		return boxes.length + " labels, " + boxes.filter((a, i) => boxes.slice(0, i).some((b) => meet(a, b))).length + " overlaps";
	}`).Str())
}

func TestBrowserStakeInTokensAndDates(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	p := open(t, start(t, program("synod"), "up", "--nodes", "2", "--slot", "300ms").printed(t, dashboardLine))
	p.shows("#arguments small", "address")
	p.MustElement("#from").MustSelect("carol")
	p.MustElement("#action").MustSelect("bond")
	p.send("5000000")
	p.shows("#sent .payment", `^bond: from carol, to node0, amount 5000000\w+ succeeded`)
	p.MustElement("#action").MustSelect("unbond")
	p.fill("[data-field=shares]", "2000000")
	p.click("#send button")
	const due = `\d{4}-\d\d-\d\d [\d:]{8} UTC, in 21 days`
	p.shows("#sent .payment", `^unbond: from carol, validator node0, [^|]*due for withdrawal at `+due)
	p.screenshot("unbonded")
	p.MustElement("#action").MustSelect("withdraw")
	p.click("#send button")
	p.shows("#sent .bad", "the tokens are due in 21 days$")

	p.search("staking.delegations")
	p.shows("#page th", `^Delegator\|Validator\|Bonded tokens\|Bonded shares\|Unbonding tokens\|Due$`)
	p.shows("#page td", `carol\|node0\|[\d,]{9}\|[\d,]{9}\|2,000,\d{3}\|`+due)
	p.screenshot("due")
	p.follow("carol")
	p.shows("#page", `Unbonding tokens2,000,\d{3}Due`+due)
	p.search("staking.schedule")
	p.shows("#page td[data-label=Election]", "UTC$")
	p.search("staking.delegations@hex")
	p.shows("#page th", `^Key\|Value$`)

	// A slash or a reward changes what a share is worth.
	require.Equal(t, "15 7", p.MustEval(`async () => {
		const { explained } = await import("./explorer/staking.js");
		const funds = { Bonded: { Tokens: 150, Shares: 100 }, Unbonding: { Tokens: 75, Shares: 100 } };
		const plain = fetch;
		window.fetch = (url, options) => url.includes("validators%2Fab") ? Response.json({ text: JSON.stringify({ value: JSON.stringify(funds) }) }) : plain(url, options);
		const world = { state: { millis: 0 }, ledger: { table_types: [{ name: "t", value: "staking.Delegation" }] } };
		const [{ value }] = await explained("t", [{ key: '{"Validator":"ab"}', value: { Bonded: 10, Unbonding: 10, Due: 1 } }], world);
		return value["Bonded tokens"] + " " + value["Unbonding tokens"];
	}`).Str())
}
