// The overview's cards for the continuous backup and for a standby.

import { h } from "../dom.js";
import { clock, date, duration } from "../format.js";
import { card, muted } from "../widgets.js";

/** @param {string} label @param {string} value */
const row = (label, value) =>
  h("li", { class: "inline spread" }, muted(label), h("strong", {}, value));

/** @param {number} ms */
const moment = (ms) => `${date(ms)}, ${clock(ms)}`;

/** @param {import("../cluster/model.js").Cluster} cluster */
export const standbyCard = ({ standby }) =>
  card("Standby", standby
    ? h("ul", { class: "rows" },
      row("Lag", duration(Number(standby.lag_ms))),
      row("Data as of", moment(Number(standby.time_ms))))
    : muted("The lag is unknown while loading, or without a meta leader."));

/** @param {import("../cluster/model.js").Archive} archive */
export function archiveCard({ lag_ms, oldest_ms, newest_ms }) {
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
