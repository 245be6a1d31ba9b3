// Keeps the scroll position of each entry of the tab's history. The browser would restore it before the page has its content.

history.scrollRestoration = "manual";

/** By the number that is an entry's state. @type {Map<number, number>} */
const positions = new Map();
/** @type {number | undefined} */
let shown;

/** Notes the position of the entry that the user has just left, and returns that of the current one. */
export function switchScrollPosition() {
  if (shown !== undefined) positions.set(shown, scrollY);
  if (history.state === null) history.replaceState(Math.random(), ""); // A counter would repeat after a reload.
  shown = Number(history.state);
  return positions.get(shown) ?? 0;
}
