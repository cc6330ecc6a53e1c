// The overview's card for the continuous backup.

import { h } from "../dom.js";
import { clock, date, duration } from "../format.js";
import { card, muted } from "../widgets.js";

/** @param {string} label @param {string} value */
const row = (label, value) =>
  h("li", { class: "inline spread" }, muted(label), h("strong", {}, value));

/** @param {import("../cluster/model.js").Archive} archive */
export function archiveCard({ lag_ms, oldest_ms, newest_ms }) {
  /** @param {string} [ms] */
  const moment = (ms) => `${date(Number(ms))}, ${clock(Number(ms))}`;
  if (!lag_ms)
    return card("Archive", muted("Unknown until the meta group has a leader."));
  return card("Archive", h("ul", { class: "rows" },
    row("Lag", duration(Number(lag_ms))),
    newest_ms
      ? [row("Restorable from", moment(oldest_ms)),
        row("Restorable to", moment(newest_ms))]
      : row("Restorable", "Nothing yet")));
}
