//go:build linux

package ops

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/netns"
)

func (p tab) send(amount string) {
	p.t.Helper()
	p.fill("[data-field=amount]", amount)
	p.click("#send button")
}

// intercept lets a JavaScript function answer the page's requests until a reload. It gets the real fetch first.
func (p tab) intercept(handler string) {
	p.MustEval(`() => { window.fetch = (` + handler + `).bind(null, window.fetch.bind(window)); }`)
}

// withoutDryRuns lets the form send what will fail.
func (p tab) withoutDryRuns() {
	p.intercept(`(fetch, url, options) => url.endsWith("/simulate") ? Promise.reject(new Error("lost")) : fetch(url, options)`)
}

// sentByAlice counts her transactions, with those that are pending at the first running node.
func sentByAlice(t require.TestingT, url string) int {
	alice := get[struct{ Accounts []struct{ Address string } }](t, "%s/api/network", url).Accounts[0].Address
	return get[struct {
		Next int `json:"next_nonce"`
	}](t, "%s/account/%s", url, alice).Next
}

// The page signs for a kvledger chain, and the server for the coin.
func TestBrowserFormPaysOnce(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	for _, name := range []string{"synod", "testnet"} {
		t.Run(name, func(t *testing.T) {
			url := start(t, program(name), "up", "--consensus", "tendermint", "--nodes", "2", "--slot", "500ms", "--data-dir", "net").printed(t, dashboardLine)
			p := open(t, url)
			p.shows("#verdict", "One chain")
			const done = `(succeeded|included) in block`
			hasSent := func(count int) {
				t.Helper()
				require.Equal(t, count, sentByAlice(t, url))
			}

			t.Log("a block comes between two clicks")
			p.send("7")
			p.shows("#sent .payment", done)
			p.click("#send button")
			p.shows("#question", "You have sent this already")
			hasSent(1)
			p.click("#question button")
			eventually(t, func(c *assert.CollectT) { require.Equal(c, 2, sentByAlice(c, url)) })
			p.shows("#sent .payment", `^([^|]*`+done+`[^|]*\|?){2}$`)

			t.Log("during a stall, a second click and a correction")
			p.press("Pause node1")
			p.shows("#verdict", "Stalled")
			p.send("9000")
			p.shows("#sent .badge", `^pending\|`)
			p.click("#send button")
			p.shows("#question", "You have sent this already")
			p.send("900")
			p.shows("#question", "an earlier transaction of alice was pending")
			hasSent(3)
			p.click("#question button")
			p.shows("#sent .payment", `amount 900[0-9a-f]{8} pending\|.*amount 9000[0-9a-f]{8} pending\|`)
			p.screenshot("pending-" + name)

			t.Log("a reload before the answer to a third payment")
			p.intercept(`async (fetch, url, options) => {
				const response = await fetch(url, options);
				return /\/(tx|send)$/.test(url) ? new Promise(() => { window.posted = true; }) : response;
			}`)
			p.send("8")
			p.click("#question button")
			p.MustWait(`() => window.posted`)
			p.MustReload()
			p.shows("#sent .badge", `^pending\|pending\|pending\|`)
			p.press("Resume node1")
			p.shows("#sent .payment", `^([^|]*`+done+`[^|]*\|?){5}$`)
			hasSent(5)

			t.Log("the receipts and the question outlast a reload and a network cut")
			for _, interrupt := range []func(){p.reload, func() { p.cutNetwork(func() {}) }} {
				interrupt()
				p.shows("#verdict", "One chain")
				p.shows("#sent .payment", `^([^|]*`+done+`[^|]*\|?){5}$`)
				p.send("08")
				p.shows("#question", "You have sent this already")
			}
			hasSent(5)

			t.Log("a fee or a node is chosen while a payment is pending, and Send is pressed after its block")
			for i, edit := range []func(){
				func() { p.fill("[data-field=fee]", "50") },
				func() { p.MustElement("#through").MustSelect("node1") },
			} {
				p.sendUpTo(step{request: 1}, 7000+i)
				edit()
				p.settle(false)
				p.shows("#sent .payment", fmt.Sprintf(`^[^|]*amount %d[^|]*%s`, 7000+i, done))
				p.click("#send button")
				p.shows("#question", "You have sent this already")
				p.reload()
			}
			hasSent(7)
			p.shows("#sent .payment", `^([^|]*`+done+`[^|]*\|?){6}$`) // the oldest has gone

			t.Log("a node is killed")
			p.press("Kill node1")
			p.shows("#notices .notice:first-child", `^node1 is down`)
			p.MustElement("#through").MustSelect("node1")
			p.send("6")
			p.shows("#sent .bad", "^ node1 is down$")
			hasSent(7)

			t.Log("the node of a pending payment is killed")
			p.MustElement("#through").MustSelect("node0")
			p.send("6")
			p.shows("#sent .badge", `^pending\|`)
			p.press("Kill node0")
			p.shows("#sent .payment p", `^node0 is down, and the transaction may still run. Restart node0\.$`)
			p.press("Restart node1")
			p.shows("#sent .payment p", "or send the same values through another node")
			p.screenshot("killed-" + name)
			p.MustElement("#through").MustSelect("node1")
			p.click("#send button")
			p.shows("#sent .change", `^The pending transaction goes on through node1\. It runs only once\.$`)
			p.press("Restart node0")
			p.shows("#sent .payment", `^[^|]*amount 6[^|]*`+done)
			eventually(t, func(c *assert.CollectT) { require.Equal(c, 8, sentByAlice(c, url)) })
		})
	}
}

func TestBrowserFormRefusesWhatWouldFail(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	url := start(t, program("synod"), "up", "--consensus", "tendermint", "--nodes", "1", "--slot", "500ms", "--epoch-slots", "40").printed(t, dashboardLine)
	p := open(t, url)
	p.shows("#arguments small", `^address\|uint64$`)
	for _, wrong := range [][3]string{
		{"dave", "1", `^to: "dave" is no known account; give alice, bob, carol, node0, or an address`},
		{" ", "1", "^to: it is empty; give alice, bob"},
		{"bob", "1,000", "^amount: digits only"},
		{"bob", "10000000000000001", "nothing was sent.*insufficient funds"},
		{"bob", "1.5", "^amount: digits only"},
	} {
		p.fill("[data-field=to]", wrong[0])
		p.send(wrong[1])
		p.shows("#sent .bad", wrong[2])
	}
	p.MustElement("#action").MustSelect("bond")
	p.fill("[data-field=to]", "bob")
	p.click("#send button")
	p.shows("#sent .bad", "nothing was sent.*bob")
	p.screenshot("refused")
	require.Zero(t, sentByAlice(t, url))

	p.fill("[data-field=to]", " node0 ")
	p.fill("[data-field=fee]", " 12 ")
	p.send(" 500000000000 ")
	p.shows("#sent td[data-label=Values]", `^from aliceto feestokens 12\|.*\|validator node0delegator alicetokens [\d,]{15}$`)
	p.screenshot("bonded")

	hash := p.MustEval(`() => document.querySelector("#sent a").hash.match(/[0-9a-f]{64}/)[0]`).Str()
	p.search(hash)
	p.shows("#page h2", "^Transaction")
	p.search(hash[:63] + map[bool]string{true: "1", false: "0"}[hash[63] == '0'])
	p.shows("#page h2", "^Not found$")

	p.follow("Validators")
	p.shows(`#page td[data-label="Bonded tokens"]`, `^1,000,[45]\d\d,[\d,]{11}$`)
	p.shows(`#page td[data-label="Coming weight"]`, `^1,000,[45]\d\d,\d{3} from epoch \d+$`)
	p.screenshot("coming")
}
