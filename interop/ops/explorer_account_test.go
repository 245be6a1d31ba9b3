//go:build linux

package ops

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/netns"
)

func TestBrowserLongAccount(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	url := start(t, program("synod"), "up", "--consensus", "tendermint", "--nodes", "2", "--slot", "500ms").printed(t, dashboardLine)
	alice := get[struct{ Accounts []struct{ Address string } }](t, "%s/api/network", url).Accounts[0].Address
	p := open(t, url)
	p.shows("#arguments small", "address")
	p.MustEval(`async (address) => {
		const { connect, fromHex, toHex } = await import("./synod.js");
		const { post } = await import("./lib/api.js");
		const client = await connect("api/node/0", { poll: 3000 });
		const key = { address, sign: async (message) => fromHex(await post("sign", { from: "alice", message: toHex(message) })) };
		await Promise.all(Array.from({ length: 101 }, (_, i) => client.send(key, "send", { To: address, Amount: i + 1 })));
	}`, alice)
	p.withoutDryRuns()
	p.send("10000000000000001")
	p.shows("#sent", "failed in block")

	p.search(strings.ToUpper(alice))
	p.shows("#page h2", "^Account alice")
	p.shows("#history td[data-label=Result]", `^failed [^|]*insufficient funds[^|]*to bob[^|]*amount 10000000000000001`)
	p.shows("#history ~ *", "The history goes on.*← Older$")
	p.screenshot("long-account")

	t.Log("Back returns to the end of the first page")
	p.click("#history ~ .pager a")
	p.shows("#history ~ .pager", "Newest")
	require.Zero(t, p.MustEval(`() => scrollY`).Int())
	p.MustEval(`() => history.back()`)
	p.shows("#history ~ .pager", "^← Older$")
	p.isInView("#history ~ .pager")

	t.Log("a notice names a peer")
	p.follow("Overview")
	p.press("Kill node1")
	p.shows("#notices", "node1 is down")
	require.Equal(t, "node0: no route (refused): node1; node1 is banned.", p.MustEval(`async () => {
		const { drawNotices } = await import("./notices.js");
		const state = await (await fetch("api/state")).json(), id = state.nodes[1].status.peer_id;
		const cause = 'no route (refused): /ip4/127.0.0.1/tcp/1/p2p/' + id + ': "dial \\"/ip4/127.0.0.1/tcp/1\\""';
		state.nodes[0].conditions = [{ kind: "unreachable", warning: true, cause, remedy: id + " is banned" }];
		drawNotices({ state });
		return document.querySelector("#notices").lastChild.textContent;
	}`).Str())
}
