// Polls the network's state, and hands it to the header, the overview and the explorer's router.

/** @import { State, World } from "./lib/types.js" */
import { drawControls } from "./controls.js";
import { startRouter } from "./explorer/router.js";
import { drawHeader, drawLost } from "./header.js";
import { find, get, ifAbsent, messageOf, Refusal, sleep } from "./lib/api.js";
import { bestNode, stateAgeMax } from "./lib/state.js";
import { drawNotices } from "./notices.js";
import { drawOverview } from "./overview/overview.js";
import { addSample, interruptSamples } from "./overview/samples.js";
import { drawWallet } from "./overview/wallet.js";

/** @type {World | undefined} */
let world;
let describedAt = 0;
/** By the browser's clock. */
let answeredAt = Date.now();

/** Asks for the ledger's description every few seconds, since an upgrade changes it. @param {World} world @param {AbortSignal} signal */
async function describeLedger(world, signal) {
  if (Math.abs(world.state.millis - describedAt) < 5_000 || bestNode(world.state).silent) return;
  const found = await find("ledger", "", { signal }).catch(ifAbsent);
  world.ledger = found?.value ?? { ...world.ledger, name: world.network.network };
  describedAt = world.state.millis;
}

/** @param {AbortSignal} signal */
async function load(signal) {
  /** @type {State} */
  const state = await get("state", {}, signal);
  const next = world ?? { state, network: await get("network", {}, signal), ledger: { name: "", tables: [], addresses: {} } };
  next.state = state;
  await describeLedger(next, signal).catch(() => {}); // the next poll asks again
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
  drawNotices(loaded);
  drawOverview(loaded);
  drawWallet(loaded); // It keeps a receipt in view, so it comes after the cards above the form.
}

const noAnswer = () => `No answer since ${new Date(answeredAt).toLocaleTimeString()}`;

/** Polls one request at a time, less often for large networks, and not while the tab is hidden. */
async function run() {
  for (let lost = false; ; await sleep(Math.max(400, 20 * (world?.state.nodes.length ?? 0)))) {
    if (document.hidden && world) {
      interruptSamples();
      continue;
    }
    const timeout = AbortSignal.timeout(stateAgeMax);
    const loaded = await load(timeout).catch((error) => {
      lost ||= !(error instanceof Refusal) && !timeout.aborted; // A server that only hangs still holds the port.
      interruptSamples();
      drawLost(error instanceof Refusal ? messageOf(error) : noAnswer());
    });
    if (!loaded) continue;
    if (lost) return location.reload(); // another network may be running here now
    answeredAt = Date.now();
    draw(loaded);
  }
}

document.addEventListener("visibilitychange", () => {
  if (Date.now() - answeredAt > stateAgeMax) drawLost(noAnswer()); // A hidden tab has not asked.
});

run();
