// Lists the newest claims, and adds each further claim when its block is final.

import { connect, toChecksumAddress } from "./client/synod.js";

const kind = "claim"; // the event that names.go emits
const rowsMax = 100;
const claims = document.getElementById("claims");
const status = document.getElementById("status");

function show(item) {
  const [name] = item.receipt.events.find((event) => event.kind === kind).values;
  const row = claims.insertRow(0);
  for (const text of [item.height, name, toChecksumAddress(item.from)]) {
    row.insertCell().textContent = text; // never innerHTML, since a stranger has chosen the name
  }
  claims.rows[rowsMax]?.remove();
}

async function listAndFollow() {
  const client = await connect(new URL("node", location.href));
  const page = await client.history({ kind });
  claims.replaceChildren();
  page.items.toReversed().forEach(show);
  status.textContent = "New claims appear by themselves.";
  for await (const item of client.follow({ kind, after: page.latest })) show(item);
}

// The client reconnects by itself. It gives up after a long outage or a restore, and the list then begins anew.
for (;;) {
  await listAndFollow().catch((error) => { status.textContent = `Trying again: ${error.message}`; });
  await new Promise((resolve) => setTimeout(resolve, 2000));
}
