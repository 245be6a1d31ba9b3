//go:build linux

package ops

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/netns"
)

func TestBrowserPraosBlocksGoByHash(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	url := up(t, "--consensus", "praos", "--nodes", "4", "--slot", "300ms")
	p := open(t, url)
	p.shows("#verdict", "One chain")
	p.follow("Validators")
	p.shows("#spare", `may still fail: \d of 4`)

	request(t, http.MethodPost, url+"/api/control/partition", `{"groups": [[2, 3]]}`)
	p.shows("#spare", `may still fail: unknown`)
	p.shows("#page td[data-label=State]", `unknown.*unknown`)
	// The node would take longer to miss the other side than a fork may last.
	p.intercept(`async (fetch, url, options) => {
		if (!url.includes("kind=validators")) return fetch(url, options);
		const found = await (await fetch(url, options)).json(), roster = JSON.parse(found.text);
		const near = (name) => (name < "node2") === (found.node < "node2");
		const validators = roster.validators.map((v) => ({ ...v, state: near(v.name) ? "active" : "absent" }));
		return Response.json({ ...found, text: JSON.stringify({ ...roster, validators, spare: 1 }) });
	}`)
	p.shows("#spare, #page td[data-label=State]", `may still fail: unknown.*absent\|absent`)

	// rivals are the blocks of node0 and node3 at the lowest height that they both have, and disagree on.
	type block struct{ Hash string }
	var rivals [2]block
	var height int
	eventually(t, func(c *assert.CollectT) {
		chains := get[struct{ Chains []struct{ Shared *int } }](c, "%s/api/state", url).Chains
		require.Len(c, chains, 2)
		require.NotNil(c, chains[1].Shared)
		height = *chains[1].Shared + 1
		for i, port := range []int{7700, 7703} {
			get[block](c, "http://127.0.0.1:%d/block/%d", port, height+3) // its side no longer changes its mind
			rivals[i] = get[block](c, "http://127.0.0.1:%d/block/%d", port, height)
		}
		require.NotEqual(c, rivals[0], rivals[1])
	})
	p.shows("#verdict.bad", "Forked")

	for i, node := range []string{"node0", "node3"} {
		p.MustEval(`(page) => { location.hash = page; }`, fmt.Sprintf("#/block/%d?node=%s", height, node))
		p.shows("#page .facts", "Hash"+rivals[i].Hash)
		p.shows("#page .mark.fork", "the rival block "+rivals[1-i].Hash[:8])
		p.shows("#page .mark.block", "selected block "+rivals[i].Hash[:8])
		require.Contains(t, p.MustInfo().URL, rivals[i].Hash, "a reload must show the same block")
		p.click(`#page a[href*="steps=node2"]`)
		p.shows("#page h2", "Steps of node2")
		p.shows("#page .facts", "Hash"+rivals[i].Hash)
	}
	p.screenshot("rivals")

	p.click("#heal")
	p.shows("#verdict", "One chain")
	winner, loser := rivals[0], rivals[1]
	if get[block](t, "http://127.0.0.1:7700/block/%d", height) != winner {
		winner, loser = loser, winner
	}
	p.MustEval(`(page) => { location.hash = page; }`, fmt.Sprintf("#/block/%s?height=%d", loser.Hash, height))
	p.shows("#page .facts", "^Statusabandoned.*Hash"+loser.Hash+"In its place"+winner.Hash[:8])
	p.screenshot("abandoned")
}
