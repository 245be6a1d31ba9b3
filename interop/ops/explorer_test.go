//go:build linux

package ops

import (
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/netns"
)

func TestBrowserExplorer(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	names := filepath.Join(filepath.Dir(binary()), "names")
	p := open(t, start(t, names, "up", "--consensus", "tendermint", "--nodes", "4", "--slot", "500ms").printed(t, dashboardLine))
	p.shows("#verdict", "One chain")

	const markup = `<img src=x onerror=problems.push(1)>/?#%`
	quoted := regexp.QuoteMeta(markup)
	p.fill("[data-field=name]", markup)
	p.click("#send button")
	p.shows("#sent", "succeeded in block")
	p.shows("#sent td", `^registered\|`+quoted+`$`)
	require.False(t, p.MustHas("img"))
	p.click("#sent a")
	p.shows("#page td", `^registered\|`+quoted+`$`)

	p.follow("Overview")
	p.MustElement("#from").MustSelect("bob")
	p.withoutDryRuns()
	p.click("#send button")
	p.shows("#sent", `failed in block \d+: the name is taken`)
	p.click("#sent a")
	p.shows("#page dd", `^failed on node0\|.*\|the name is taken\|.*register\|bob\|.*`+quoted)
	p.screenshot("receipt")
	p.click(`#page a[href^="#/block/"]`)
	p.shows("#page td[data-label=Result]", "^failed$")
	p.shows("#steps", "selected block")
	p.screenshot("block")
	p.follow("bob")
	p.shows("#page", "^Account bob.*Next nonce1")

	p.follow("Ledger")
	p.follow("names")
	p.shows("#page td", "^"+quoted+`\|alice`)
	p.shows("#page th", `^Key\|Owner`)
	p.screenshot("table")
	p.click("#page td a")
	p.shows("#page", "^names/"+quoted+".*Owneralice")
	p.search(markup)
	p.shows("#page", "no running node has .*"+quoted)
	require.False(t, p.MustHas("img"))

	p.follow("Validators")
	p.shows(`#page td[data-label="Share of weight"]`, `^(25.0%\|?){4}$`)
	p.shows("#page td[data-label=Made]", `^([1-9]\d* of \d+\|?){4}$`)
	p.screenshot("validators")
	p.follow("Blocks")
	p.shows("#page td[data-label=Status]", "final")
	p.screenshot("blocks")

	requireSlowLookUpIsDropped(p)
	const largest = `["18446744073709551615",7,"\"99999999999999999999"]`
	require.Equal(t, largest, p.MustEval(`async (text) => JSON.stringify((await import("./lib/api.js")).parseExact(text))`,
		`[18446744073709551615, 7, "\"99999999999999999999"]`).Str())
}

// Ledgers differ in their types, and in whether they describe them.
func TestBrowserEntriesAsRows(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	p := open(t, attach(t, "7700"))
	rows := func(ledger, entries string) string {
		return p.MustEval(`async (ledger, entries) => {
			const { entryTable } = await import("./explorer/entries.js");
			const table = entryTable("t", JSON.parse(entries), { ledger: JSON.parse(ledger), network: {} });
			return [...table.querySelectorAll("tr")].map((row) => [...row.children].map((cell) => cell.textContent).join("|")).join("\n");
		}`, ledger, entries).Str()
	}
	const typed = `{"table_types": [{"name": "t", "key": "K", "value": "V"}], "types": {
		"n": {"kind": "uint"}, "s": {"kind": "string"}, "m": {"kind": "map", "elem": "n"}, "o": {"kind": "optional", "elem": "K"},
		"K": {"kind": "struct", "fields": [{"name": "ID", "type": "n"}]},
		"V": {"kind": "struct", "fields": [{"name": "ID", "type": "s"}, {"name": "Parent", "type": "o"}, {"name": "Tags", "type": "m"}]}}}`
	require.Equal(t, "ID|ID|Tags|Parent ID\n1|12345|a1|\n2|<b>|{}|18,446,744,073,709,551,615", rows(typed, `[
		{"key": "{\"ID\":1}", "value": {"ID": "12345", "Parent": null, "Tags": {"a": 1}}},
		{"key": "{\"ID\":2}", "value": {"ID": "<b>", "Parent": {"ID": "18446744073709551615"}, "Tags": {}}}]`))
	require.Equal(t, "Key|Value\n0a|0b", rows(typed, `[{"key": "0a", "value": "0b"}]`), "stored bytes")
	require.Equal(t, "Key|Key|__proto__|Value\n\"\"|0|no|\nb|||7", rows(`{}`, `[{"key": "", "value": {"Key": 0, "__proto__": false}}, {"key": "b", "value": 7}]`))
}

// requireSlowLookUpIsDropped holds an answer back, ignoring any abort, until a newer page is shown.
func requireSlowLookUpIsDropped(p tab) {
	p.MustEval(`() => {
		const plain = fetch;
		window.fetch = async (url, options) => {
			if (!url.includes("kind=account")) return plain(url, options);
			const body = await (await plain(url)).json();
			await new Promise((resolve) => window.release = resolve);
			return { ok: true, json: async () => body };
		};
	}`)
	p.search("alice")
	p.MustWait(`() => "release" in window`)
	p.search("1")
	p.shows("#page h2", `^Block 1\|`)
	require.Equal(p.t, "Block 1", p.MustEval(`async () => {
		release();
		await new Promise((resolve) => setTimeout(resolve)); // after all that the answer sets off
		return document.querySelector("#page h2").textContent;
	}`).Str())
}
