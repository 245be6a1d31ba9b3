//go:build linux

package ops

import (
	"fmt"
	"strings"
	"testing"

	"github.com/go-rod/rod/lib/proto"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/netns"
)

// unusedAddress is valid, but has no checksum and belongs to nobody.
const unusedAddress = "cecc1507dc1ddd7295951c290888f095adb9044d1b73d696e6df065d683bd4fc"

// step is a moment of a payment: one of its requests is under way.
type step struct {
	request   int  // counted from 1
	delivered bool // the server has answered, but the page does not know yet
}

// sendUpTo presses Send, and returns the path of the step's request once the payment waits there. It returns ""
// if the payment is refused before. The request waits for settle, whatever its timeouts say, so load changes nothing.
func (p tab) sendUpTo(s step, amount int) string {
	p.t.Helper()
	p.MustEval(`() => { window.held = {}; }`)
	p.intercept(fmt.Sprintf(`((held, seen) => async (fetch, url, options) => {
		const isOfPayment = /^api\/(node\/|sign|send|find\?kind=tx)/.test(url);
		if (held !== window.held || !isOfPayment || ++seen !== %d) return fetch(url, options);
		const deliver = async () => {
			const response = await fetch(url, { ...options, signal: undefined });
			return new Response(await response.text(), response);
		};
		const early = %t && await deliver();
		return new Promise((resolve, reject) => {
			held.settle = async (lost) => (lost ? reject(new TypeError("Failed to fetch")) : resolve(early || await deliver()));
			held.url = url;
		});
	})(window.held, 0)`, s.request, s.delivered))
	p.send(fmt.Sprint(amount))
	p.MustWait(`(amount) => "url" in window.held || document.querySelector("#sent .payment:has(.bad)")?.textContent.includes("amount " + amount)`, amount)
	return strings.TrimSuffix(p.MustEval(`() => window.held.url ?? ""`).Str(), "?")
}

// settle lets the held request of sendUpTo succeed or fail.
func (p tab) settle(lost bool) { p.MustEval(`(lost) => held.settle(lost)`, lost) }

// renewedBy waits until an action has led to a new page with its form.
func (p tab) renewedBy(action func()) {
	p.t.Helper()
	require.Empty(p.t, p.MustEval(`() => { window.old = true; return problems.join(); }`).Str())
	action()
	eventually(p.t, func(c *assert.CollectT) {
		ready, err := p.Eval(`() => !window.old && document.querySelector("#wallet")?.hidden === false`)
		require.NoError(c, err)
		require.True(c, ready.Value.Bool())
	})
}

func (p tab) reload() {
	p.t.Helper()
	p.renewedBy(func() { require.NoError(p.t, proto.PageReload{}.Call(p)) })
}

// cutNetwork takes the browser offline until the page has noticed. The page then loads itself again.
func (p tab) cutNetwork(meanwhile func()) {
	p.t.Helper()
	require.NoError(p.t, proto.NetworkEnable{}.Call(p))
	offline := func(on bool) {
		require.NoError(p.t, proto.NetworkEmulateNetworkConditions{Offline: on, DownloadThroughput: -1, UploadThroughput: -1}.Call(p))
	}
	offline(true)
	meanwhile()
	p.shows("#verdict", "^No answer since")
	p.renewedBy(func() { offline(false) })
}

// interruption happens while sendUpTo holds a request.
type interruption struct {
	name   string
	happen func(tab)
}

func interruptions(canChangeFee bool) []interruption {
	return []interruption{
		{"reload", tab.reload},
		{"network cut", func(p tab) { p.cutNetwork(func() { p.settle(true) }) }},
		{"lost request", func(p tab) { p.settle(true) }},
		{"edit", func(p tab) {
			if canChangeFee {
				p.fill("[data-field=fee]", "50")
			}
			p.MustElement("#through").MustSelect("node1")
			p.click("#send button")
			p.shows("#sent > :first-child", "Asking node1|goes on through node1|in block|not paid")
			p.settle(false)
			p.MustElement("#through").MustSelect("node0")
			p.fill("[data-field=fee]", " ")
		}},
	}
}

// eachStep calls try with each step of a payment in turn, up to the first look at its outcome. try returns the held path.
func eachStep(try func(step) string) (paths []string) {
	for request := 1; ; request++ {
		path := try(step{request, true})
		if path == "" {
			return paths
		}
		paths = append(paths, path)
		if strings.HasSuffix(path, "/tx") || strings.HasSuffix(path, "/send") { // no other request has an effect
			try(step{request, false})
		}
		if strings.Contains(path, "/tx/") || strings.Contains(path, "kind=tx") {
			return paths
		}
	}
}

// The names are short, since they become part of the path of a Unix socket of Chromium.
func TestBrowserInterrupted(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	for _, way := range []struct {
		name, program string
		hasSchema     bool
		paid, refused string // the requests of a payment and of a mistyped one
	}{
		{"page signs", "synod", true, `ledger .*/account/.*/simulate api/sign .*/tx .*/tx/\w+$`, `/ledger .*/account/.*/validators$`},
		{"server signs", "synod", false, `^api/send api/find`, `^api/send$`},
		{"coin", "testnet", false, `^api/send api/find`, ""}, // its addresses have no other form
	} {
		t.Run(way.name, func(t *testing.T) {
			url := start(t, program(way.program), "up", "--consensus", "tendermint", "--nodes", "2", "--slot", "300ms").printed(t, dashboardLine)
			p := interruptedPayer{tab: open(t, url), url: url, hasSchema: way.hasSchema}
			p.shows("#verdict", "One chain")
			if !way.hasSchema {
				p.MustEvalOnNewDocument(`window.fetch = ((fetch, url, options) => url.includes("kind=ledger")
					? Promise.reject(new TypeError("Failed to fetch")) : fetch(url, options)).bind(null, fetch.bind(window))`)
				p.reload()
			}
			before := balanceOf(t, url, p.bob())
			for _, p.interruption = range interruptions(way.hasSchema) {
				require.Regexp(t, way.paid, strings.Join(eachStep(p.pay), " "))
				if way.refused != "" {
					require.Regexp(t, way.refused, strings.Join(eachStep(p.mistype), " "))
				}
			}
			eventually(t, func(c *assert.CollectT) { require.Equal(c, before+p.paid, balanceOf(c, url, p.bob())) })
		})
	}
}

// interruptedPayer makes payments of different amounts, and checks the outcome of each.
type interruptedPayer struct {
	tab
	url          string
	interruption interruption
	hasSchema    bool

	amount, count, paid int
}

func (p *interruptedPayer) bob() string {
	return get[struct{ Accounts []struct{ Address string } }](p.t, "%s/api/network", p.url).Accounts[1].Address
}

func balanceOf(t require.TestingT, url, address string) int {
	return get[struct{ Balance int }](t, "%s/account/%s", url, address).Balance
}

// begin interrupts a new payment, and returns the path of the request that was held.
func (p *interruptedPayer) begin(s step, to string) (path string) {
	if p.hasSchema {
		p.shows("#arguments small", "address")
	}
	p.amount++
	p.fill("[data-field=to]", to)
	path = p.sendUpTo(s, p.amount)
	p.t.Log(p.interruption.name, s, path)
	if path != "" {
		p.interruption.happen(p.tab)
	}
	return path
}

// pay requires one payment, its receipt, and a question before its repeat.
func (p *interruptedPayer) pay(s step) string {
	path := p.begin(s, p.bob())
	p.count++
	p.paid += p.amount
	p.shows("#sent .payment", fmt.Sprintf(`^[^|]*amount %d(, fee (50|11))?[0-9a-f]{8} (succeeded|included) in block`, p.amount))
	if p.hasSchema {
		p.shows("#arguments small", "address")
	}
	p.fill("[data-field=to]", "bob")
	p.send(fmt.Sprint(p.amount))
	p.shows("#question", "You have sent this already")
	eventually(p.t, func(c *assert.CollectT) { require.Equal(c, p.count, sentByAlice(c, p.url)) })
	return path
}

// mistype requires the refusal, and nothing else.
func (p *interruptedPayer) mistype(s step) string {
	path := p.begin(s, unusedAddress)
	p.shows("#sent > :first-child", fmt.Sprintf(`amount %dnot paid .*may hide a typing mistake`, p.amount))
	require.Equal(p.t, p.count, sentByAlice(p.t, p.url))
	return path
}
