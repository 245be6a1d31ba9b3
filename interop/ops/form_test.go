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
	p.send("7")
	p.shows("#sent", "succeeded in block")
	p.screenshot("form")

	p.withoutDryRuns()
	p.fill("[data-field=to]", "node1")
	p.send("10000000000000001")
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
		const { describe } = await import("./timeline/steps.js");
		const steps = [{ kind: "rule", name: "data loss: servers with a log" }, { kind: "timeout", name: "Timeout of learners" }];
		return steps.map((step) => describe(step, {})).join();
	}`).Str())

	// The server reads a type's own text form, in which "5" need not be encoded as 5.
	require.Equal(t, "true 1.50", p.MustEval(`async () => {
		const { inputsOf } = await import("./overview/wallet.js");
		const types = { coins: { kind: "uint", bits: 64 }, tip: { kind: "struct", fields: [{ name: "Sum", type: "coins", own_text: true }] } };
		const network = { actions: [{ name: "tip", fields: [{ name: "sum", example: "1.50" }] }] };
		const { flags, inputs } = inputsOf({ network, ledger: { types, actions: [{ name: "tip", type: "tip" }] } }, "tip", []);
		return flags + " " + inputs[0].read();
	}`).Str())

	// It also reads durations, which have units.
	require.Equal(t, "true 30s,true 30s", p.MustEval(`async () => {
		const { inputsOf } = await import("./overview/wallet.js");
		const network = { actions: [{ name: "rent", fields: [{ name: "for", example: "30s" }] }] };
		return ["time.Duration", "*time.Duration"].map((type) => {
			const types = {
				"time.Duration": { kind: "int", bits: 64 }, "*time.Duration": { kind: "optional", elem: "time.Duration" },
				rent: { kind: "struct", fields: [{ name: "For", type }] },
			};
			const { flags, inputs } = inputsOf({ network, ledger: { types, actions: [{ name: "rent", type: "rent" }] } }, "rent", []);
			return flags + " " + inputs[0].read();
		}).join();
	}`).Str())

	// On such a form, a repeat with another fee is the same payment, and an equal order with another ID is not.
	require.Equal(t, "1 2", p.MustEval(`async () => {
		const { send } = await import("./overview/send.js");
		const { accounts: [, , from] } = await (await fetch("api/network")).json();
		const next = async () => (await (await fetch("/account/" + from.address)).json()).next_nonce;
		const pay = (id, fee) => send({ id, flags: true, through: 0, node: "node0", from, action: "send", args: { to: "node1", amount: "3", fee } },
			{ first: false, signal: new AbortController().signal, onStatus() {} });
		await pay("a", "20");
		await pay("a", "40");
		const repeated = await next();
		await pay("b", "40");
		return repeated + " " + await next();
	}`).Str())

	// The vectors have a field of every kind.
	require.Empty(t, p.MustEval(`async (text) => {
		const { schemaInput } = await import("./overview/fields.js");
		const { encodeValue } = await import("./synod.js");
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
