// The overview's card for the continuous backup.

import { h } from "../dom.js";
import { clock, date, duration } from "../format.js";
import { card, muted } from "../widgets.js";

/** @param {string} label @param {string} value */
const row = (label, value) =>
  h("li", { class: "inline spread" }, muted(label), h("strong", {}, value));

/** @param {import("../cluster/model.js").Archive} archive */
export function archiveCard({ lag_ms, oldest_ms, newest_ms }) {
  /** @param {number} ms */
  const moment = (ms) => `${date(ms)}, ${clock(ms)}`;
  const to = Number(newest_ms);
  // Round up, to a second that can be restored.
  const from = Math.min(Number(oldest_ms) + 999, to);
  if (!lag_ms)
    return card("Archive", muted("Unknown until the meta group has a leader."));
  return card("Archive", h("ul", { class: "rows" },
    row("Lag", duration(Number(lag_ms))),
    newest_ms
      ? [row("Restorable from", moment(from)), row("Restorable to", moment(to))]
      : row("Restorable", "Nothing yet")));
}
