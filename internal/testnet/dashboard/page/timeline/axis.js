// A height is mostly waiting, with bursts of a few milliseconds, which a linear axis would draw as
// single spots. This axis keeps the order of events, shortens the longest pauses to a fixed width,
// and gives each other gap the logarithm of its length, plus room for the marks at its ends.

const pauseWidth = 46;

/**
 * @param {{micros: number, radius: number}[]} marks
 * @param {number} left
 * @param {number} right
 */
export function timeAxis(marks, left, right) {
  const radii = new Map(marks.toSorted((a, b) => a.radius - b.radius).map((m) => [m.micros, m.radius]));
  const times = [...radii.keys()].sort((a, b) => a - b), total = times[times.length - 1] - times[0];
  const gaps = times.slice(1).map((time, i) => {
    const micros = time - times[i];
    return { time, micros, weight: Math.log2(1 + micros / 50) + (radii.get(time) ?? 0) + (radii.get(times[i]) ?? 0) };
  });
  const long = gaps.filter((g) => g.micros > Math.max(30_000, total / 10)).sort((a, b) => b.micros - a.micros).slice(0, (right - left) / (2.5 * pauseWidth));
  const weight = gaps.reduce((sum, g) => sum + (long.includes(g) ? 0 : g.weight), 0);
  const scale = (right - left - long.length * pauseWidth) / weight;

  const places = new Map([[times[0], left]]), pauses = [], ticks = times.length > 0 ? [{ x: left, micros: 0 }] : [];
  let x = left;
  for (const g of gaps) {
    if (long.includes(g)) pauses.push({ x, width: pauseWidth, micros: g.micros });
    x += long.includes(g) ? pauseWidth : scale * g.weight;
    places.set(g.time, Math.round(10 * x) / 10);
    if (x - ticks[ticks.length - 1].x > 90) ticks.push({ x, micros: g.time - times[0] });
  }
  return { x: (/** @type {number} */ micros) => places.get(micros) ?? left, pauses, ticks };
}
