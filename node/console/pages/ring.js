// Draws the slots as a ring, clockwise from the top.

import { svg } from "../dom.js";
import { count, plural } from "../format.js";

/**
 * The slots that share a color. Each range starts with its first and last slot.
 * @typedef {{id: number, name: string, tone: string, slots: number,
 *   ranges: number[][]}} Share
 */

const INNER = 112;
const OUTER = 154;

/** @param {number} turn From 0 to 1. @param {number} radius */
function position(turn, radius) {
  const angle = 2 * Math.PI * turn;
  return [Math.sin(angle), -Math.cos(angle)]
    .map((value) => (value * radius).toFixed(2));
}

/**
 * @param {number[][]} ranges @param {number} total
 * @param {number} inner @param {number} outer
 */
function sectors(ranges, total, inner, outer) {
  return ranges.map(([first, last]) => {
    const gap = Math.min(0.001, (last + 1 - first) / total / 10);
    const [from, to] = [first / total + gap, (last + 1) / total - gap];
    // Two arcs each way: one is imprecise when it is nearly a full circle.
    /** @param {number} r @param {number} sweep @param {number} end */
    const arc = (r, sweep, end) => [(from + to) / 2, end]
      .map((turn) => `A${r},${r} 0 0 ${sweep} ${position(turn, r)}`).join("");
    return `M${position(from, outer)}${arc(outer, 1, to)}` +
      `L${position(to, inner)}${arc(inner, 0, from)}Z`;
  }).join("");
}

/** @param {Share} share @param {number} total @param {boolean} dimmed */
function drawShare({ id, name, tone, slots, ranges }, total, dimmed) {
  const wide = ranges.filter(([first, last]) => last - first > total / 40);
  return svg("g", { class: `${tone} ${dimmed ? "dimmed" : ""}` },
    svg("title", {}, `${name}: ${plural(slots, "slot")}`),
    svg("path", { d: sectors(ranges, total, INNER, OUTER) }),
    id > 0 && wide.map(([first, last]) => {
      const [x, y] = position((first + last) / 2 / total, (INNER + OUTER) / 2);
      return svg("text", { x, y }, id);
    }));
}

/**
 * @param {number} total @param {Share[]} shares @param {number[][]} moving
 * @param {Share | undefined} chosen @param {number | undefined} slot To mark.
 */
export function ring(total, shares, moving, chosen, slot) {
  const label = `${count(total)} slots in ${plural(shares.length, "part")}`;
  const turn = ((slot ?? 0) + 0.5) / total;
  return svg("svg", {
    class: "ring", viewBox: "-175 -175 350 350", role: "img",
    "aria-label": label,
  },
  shares.map((share) => drawShare(share, total, !!chosen && chosen !== share)),
  moving.length > 0 && svg("path",
    { class: "moving", d: sectors(moving, total, OUTER + 6, OUTER + 11) },
    svg("title", {}, "Slots that are moving")),
  slot !== undefined && svg("path", {
    class: "marker",
    d: `M${position(turn, INNER - 12)}L${position(turn, OUTER + 16)}`,
  }),
  svg("text", { class: "total", y: -8 }, count(chosen?.slots ?? total)),
  svg("text", { y: 22 }, chosen ? `slots · ${chosen.name}` : "slots"));
}
