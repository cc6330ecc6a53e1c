// The busiest keys, users, keyspaces and groups of all nodes.

import { h } from "../dom.js";
import { bytes, count } from "../format.js";
import { fromField, toEscaped } from "../keys/bytes.js";
import { poll } from "../poll.js";
import {
  card, empty, failure, loading, muted, segmented, table,
} from "../widgets.js";
import { Choices, delayNotices, live } from "./parts.js";

/**
 * @typedef {import("../dom.js").Child} Child
 * @typedef {{key?: string, key_base64?: string, key_size?: number,
 *   hidden?: boolean, keyspace: string, slot: number, group: number,
 *   user: string, requests_per_second: number, bytes_in_per_second: number,
 *   bytes_out_per_second: number}} Row
 * @typedef {{keys: Row[], users: Row[], keyspaces: Row[], groups: Row[],
 *   delayed_users?: import("./parts.js").DelayedUser[],
 *   missing_nodes: {node: number, error: string}[]}} Report
 * @typedef {[string, (row: Row) => Child, string?]} Column
 */

const ROWS_SHOWN = 50;
const TITLES =
  { "": "Keys", user: "Users", keyspace: "Keyspaces", group: "Groups" };

/** @param {Row} row */
function keyCell({ key, key_base64 = "", key_size, hidden, keyspace, slot }) {
  if (hidden) return muted(`Hidden: you may not list it (slot ${slot})`);
  const text = toEscaped(fromField(key ? { key } : { key_base64 }, "key"));
  const name = h("code", {}, text);
  if (key_size) return [name, muted(`… (${count(key_size)} bytes)`)];
  const query = new URLSearchParams({ keyspace, key: text });
  return h("a", { href: `#/keys?${query}` }, name);
}

/** @param {Row} row */
const userCell = (row) => row.user || muted("No login");

/**
 * Returns the rows of one kind, and the columns that name their subjects.
 * @param {Report} report @param {string} kind @returns {[Row[], ...Column[]]}
 */
function subjects(report, kind) {
  if (kind === "user") return [report.users, ["User", userCell]];
  if (kind === "keyspace")
    return [report.keyspaces, ["Keyspace", (r) => r.keyspace]];
  if (kind === "group")
    return [report.groups, ["Group", (r) => `Group ${r.group}`]];
  return [report.keys, ["Key", keyCell, "request"],
    ["Keyspace", (r) => r.keyspace], ["Main user", userCell],
    ["Group", (r) => r.group, "num"]];
}

/** @param {Report} report @param {Choices} choices */
function results(report, choices) {
  const [all, ...columns] = subjects(report, choices.get("by"));
  /** @param {Row} r */
  const load = (r) => choices.get("sort") === "bytes"
    ? r.bytes_in_per_second + r.bytes_out_per_second : r.requests_per_second;
  const rows = [...all].sort((a, b) => load(b) - load(a)).slice(0, ROWS_SHOWN);
  const title = `Busiest ${columns[0][0].toLowerCase()}s`;
  /** @param {number} n */
  const rate = (n) => (n < 10 ? n.toFixed(1) : count(n));
  return [
    ...report.missing_nodes.map(({ node, error }) =>
      h("p", { class: "notice warn" },
        `The clients of node ${node} are not included: ${error}.`)),
    ...delayNotices(report.delayed_users),
    card(title,
      muted("Over the last 5 to 10 seconds. Busy nodes estimate from samples."),
      rows.length ? table(title, rows, (r) => rows.indexOf(r), [
        ...columns,
        ["Requests/s", (r) => rate(r.requests_per_second), "num"],
        ["In/s", (r) => bytes(r.bytes_in_per_second), "num"],
        ["Out/s", (r) => bytes(r.bytes_out_per_second), "num"],
        ["Load", (r) => h("progress", {
          value: load(r), max: load(rows[0]) || 1, "aria-hidden": "true",
        }), "took"],
      ]) : empty("No recent requests")),
  ];
}

/**
 * @param {HTMLElement} root
 * @param {import("../cluster/feed.js").Context} context
 */
export function mount(root, context) {
  const choices = new Choices(context.params, () => render());
  /** @type {import("../poll.js").Polled<Report>} */
  let report = {};
  let paused = false;

  function onclick() {
    paused = !paused;
    render();
  }

  const render = live(root, context, () => [
    h("div", { class: "toolbar" },
      segmented("Show", TITLES, ...choices.bind("by")),
      segmented("Order", { "": "By requests", bytes: "By bytes" },
        ...choices.bind("sort")),
      h("button", { onclick }, paused ? "Resume" : "Pause")),
    report.error && !context.feed.error && failure(report.error),
    report.data ? results(report.data, choices) : !report.error && loading(),
  ]);
  poll(() => "/console/api/top", 1000, context.signal,
    (/** @type {typeof report} */ state) => {
      if (!paused || !report.data) report = state;
      render();
    });
}
