//go:build linux

package ops

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/netns"
)

func TestBrowserFormFromSchema(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	p := open(t, start(t, program("synod"), "up", "--nodes", "3", "--slot", "500ms").printed(t, dashboardLine))
	p.shows("#verdict", "One chain")
	p.shows("#arguments small", `^address\|uint64$`)
	p.fill("[data-field=amount]", "1.5")
	p.click("#send button")
	p.shows("#sent .bad", `Amount: "1.5" is not an exact integer`)

	// While the chain stands still, a second click and a reload repeat one payment.
	p.press("Pause node2")
	p.shows("#verdict", "Stalled")
	for _, reload := range []bool{false, false, true} {
		if reload {
			p.MustReload()
		}
		p.shows("#heights .fault", "node2 paused")
		p.fill("[data-field=amount]", "7")
		p.click("#send button")
		p.shows("#sent .badge", "pending")
	}
	p.press("Resume node2")
	p.shows("#sent", `succeeded in block \d+.*transfer.*7$`)
	p.screenshot("form")

	p.fill("[data-field=to]", "node1")
	p.fill("[data-field=amount]", "10000000000000001")
	p.click("#send button")
	p.shows("#sent", "failed in block")
	p.click("#sent a")
	p.shows("#page", "amount10000000000000001")
	p.shows("#page", `nonce1\D`)
	p.click(`#page a[href^="#/block/"]`)
	p.shows("#page .facts", `Time[\d :-]+ UTCProposernode\dSigners(node\d){3}`)
	p.shows("#steps", "selected block")
	require.NotContains(t, p.MustElement("#page").MustText(), "differ")
	p.screenshot("signers")
	p.follow("Blocks")
	p.shows("#page td[data-label=Proposer]", `node\d`)
	p.shows("#page td[data-label=Time]", "UTC")
	p.screenshot("proposers")

	// Raft and Zab fire these rules on healthy blocks.
	require.NotRegexp(t, "data loss|Timeout", p.MustEval(`async () => {
		const { describe } = await import("/timeline/steps.js");
		const steps = [{ kind: "rule", name: "data loss: servers with a log" }, { kind: "timeout", name: "Timeout of learners" }];
		return steps.map((step) => describe(step, {})).join();
	}`).Str())

	// The server reads a type's own text form, in which "5" need not be encoded as 5.
	require.Equal(t, "sendWithFlags 1.50", p.MustEval(`async () => {
		const { inputsOf } = await import("/overview/wallet.js");
		const types = { coins: { kind: "uint", bits: 64 }, tip: { kind: "struct", fields: [{ name: "Sum", type: "coins", own_text: true }] } };
		const network = { actions: [{ name: "tip", fields: [{ name: "sum", example: "1.50" }] }] };
		const { send, inputs } = inputsOf({ network, ledger: { types, actions: [{ name: "tip", type: "tip" }] } }, "tip", []);
		return send.name + " " + inputs[0].read();
	}`).Str())

	// The first order is repeated with another fee while it is open. The third follows its block.
	require.Equal(t, "true false", p.MustEval(`async () => {
		const { sendWithFlags } = await import("/overview/send.js");
		const { find, sleep } = await import("/lib/api.js");
		const { accounts } = await (await fetch("/api/network")).json();
		const original = window.fetch;
		const ids = [];
		window.fetch = async (url, options) => {
			if (url !== "api/send") return original(url, options);
			ids.push(JSON.parse(options.body).id);
			const response = await original(url, options);
			if (ids.length > 1) return response;
			// The repeat waits for the block. Otherwise either of two transactions could run.
			const { hash } = await response.json();
			while (!(await find("tx", hash, { node: "node0" }).catch(() => undefined))?.value.block) await sleep(100);
			throw new Error("lost");
		};
		for (const fee of ["20", "40", "40"]) {
			await sendWithFlags({ through: 0, node: "node0", from: accounts[2], action: "send", args: { to: "node1", amount: "3", fee } });
		}
		window.fetch = original;
		return (ids[0] === ids[1]) + " " + (ids[1] === ids[2]);
	}`).Str())

	// An order ends with its block, even if the page shows another by then.
	require.True(t, p.MustEval(`async () => {
		const { sendWithFlags } = await import("/overview/send.js");
		const { accounts } = await (await fetch("/api/network")).json();
		const send = (amount) => sendWithFlags({ through: 0, node: "node0", from: accounts[2], action: "send", args: { to: "node1", amount } });
		const next = async () => (await (await fetch("/account/" + accounts[2].address)).json()).next_nonce;
		await Promise.all([send("4"), send("5")]);
		const before = await next();
		await send("4");
		return await next() === before + 1;
	}`).Bool())

	// The vectors have a field of every kind.
	require.Empty(t, p.MustEval(`async (text) => {
		const { schemaInput } = await import("/overview/fields.js");
		const { encodeValue } = await import("/synod.js");
		const { ledger: { types, actions }, valid, address } = JSON.parse(text);
		return valid.filter(({ action, args, args_hex }) => {
			const { type } = actions.find(({ name }) => name === action);
			const typed = types[type].fields.map((field) => {
				const input = schemaInput(types, field, [{ name: "alice", address }]);
				encodeValue(types, field.type, input.read()); // the initial text must be valid
				const value = args[field.name] ?? "";
				input.element.control.value = typeof value === "string" ? value : JSON.stringify(value);
				return [field.name, input.read()];
			});
			return encodeValue(types, type, Object.fromEntries(typed)) !== args_hex;
		}).map(({ action }) => action).join();
	}`, string(read(t, "../../docs/vectors.json"))).Str())
}
