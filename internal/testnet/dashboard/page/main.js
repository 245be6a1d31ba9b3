// Polls the network's state, and hands it to the header, the overview and the explorer's router.

/** @import { State, World } from "./lib/types.js" */
import { drawControls } from "./controls.js";
import { startRouter } from "./explorer/router.js";
import { drawHeader, drawLost } from "./header.js";
import { find, get, ifAbsent, messageOf, Refusal, sleep } from "./lib/api.js";
import { bestNode } from "./lib/state.js";
import { drawNotices } from "./notices.js";
import { drawOverview } from "./overview/overview.js";
import { addSample } from "./overview/samples.js";
import { drawWallet } from "./overview/wallet.js";

/** @type {World | undefined} */
let world;
let describedAt = 0;

/** Asks for the ledger's description every few seconds, since an upgrade changes it. @param {World} world */
async function describeLedger(world) {
  if (Math.abs(world.state.millis - describedAt) < 5_000 || bestNode(world.state).silent) return;
  const found = await find("ledger", "", {}).catch(ifAbsent);
  world.ledger = found?.value ?? { ...world.ledger, name: world.network.network };
  describedAt = world.state.millis;
}

async function load() {
  /** @type {State} */
  const state = await get("state");
  const next = world ?? { state, network: await get("network"), ledger: { name: "", tables: [], addresses: {} } };
  next.state = state;
  await describeLedger(next).catch(() => {}); // the next poll asks again
  return next;
}

/** @param {World} loaded */
function draw(loaded) {
  addSample(loaded.state);
  if (!world) {
    world = loaded;
    startRouter(loaded, () => drawOverview(loaded));
    addEventListener("resize", () => drawOverview(loaded));
  }
  drawHeader(loaded);
  drawControls(loaded);
  drawWallet(loaded);
  drawNotices(loaded);
  drawOverview(loaded);
}

/** Polls one request at a time, less often for large networks, and not while the tab is hidden. */
async function run() {
  for (let lost = false; ; await sleep(Math.max(400, 20 * (world?.state.nodes.length ?? 0)))) {
    if (document.hidden && world) continue;
    const loaded = await load().catch((error) => {
      lost ||= !(error instanceof Refusal);
      drawLost(lost ? "The dashboard has stopped" : messageOf(error));
    });
    if (loaded && lost) return location.reload(); // another network may be running here now
    if (loaded) draw(loaded);
  }
}

run();
