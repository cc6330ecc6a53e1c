// The merged slow logs of all nodes.

import { h } from "../dom.js";
import { clock, date, duration, named, plural } from "../format.js";
import { fromText, toEscaped } from "../keys/bytes.js";
import { poll } from "../poll.js";
import {
  badge, empty, failure, field, inline, loading, muted, prose, segmented,
  select, spread, table,
} from "../widgets.js";
import { Choices, delayNotices, live, nodeOptions } from "./parts.js";

/**
 * @typedef {{node: number, id: string, ended_ms: string, duration_us: number,
 *   sync_us: number, protocol: string, command?: string, arguments?: string[],
 *   arguments_base64?: string[], keyspace?: string, user?: string,
 *   client?: string, error?: string, retried?: string}} SlowRequest
 * @typedef {{requests: SlowRequest[], missing_nodes: {node: number}[],
 *   delayed_users?: import("./parts.js").DelayedUser[]}} SlowLog
 */

/** @param {SlowRequest} request */
function requestText(request) {
  const words = request.arguments_base64?.map(atob) ??
    request.arguments?.map(fromText);
  return words?.map((word) => toEscaped(word)).join(" ") ?? request.command;
}

/** @param {SlowRequest[]} requests @param {Choices} choices */
function matching(requests, choices) {
  const text = choices.get("search").toLowerCase();
  const node = Number(choices.get("node"));
  const found = requests.filter((r) => (!node || r.node === node) &&
    r.duration_us >= 1000 * Number(choices.get("ms")) &&
    (!choices.get("result") || r.error) &&
    [requestText(r), r.keyspace, r.user, r.client, r.protocol, r.error]
      .some((value) => value?.toLowerCase().includes(text)));
  return found.sort((a, b) => choices.get("order")
    ? b.duration_us - a.duration_us : Number(b.ended_ms) - Number(a.ended_ms));
}

/** @param {SlowRequest[]} rows */
function requestTable(rows) {
  const max = Math.max(1, ...rows.map((r) => r.duration_us));
  /** @param {number} ms */
  const when = (ms) =>
    date(ms) === date(Date.now()) ? clock(ms) : `${date(ms)} ${clock(ms)}`;
  return table("Slow requests", rows, (r) => `${r.node} ${r.id}`, [
    ["Duration", (r) => [h("strong", {}, duration(r.duration_us / 1000)),
      h("progress", { value: r.duration_us, max, "aria-hidden": "true" })],
    "took"],
    ["Request", (r) => h("code", {}, requestText(r)), "request"],
    ["Result", (r) => inline(badge(r.error ? "bad" : "plain", r.error ?? "OK"),
      r.retried && badge("warn", `Retried: ${r.retried}`))],
    ["Ended", (r) => when(Number(r.ended_ms)), "num"],
    ["Log sync", (r) => (r.sync_us ? duration(r.sync_us / 1000) : "–"), "num"],
    ["Node", (r) => r.node, "num"],
    ["Keyspace", (r) => r.keyspace ?? "–"],
    ["User", (r) => r.user ?? "–"],
    ["Client", (r) => [r.client, " ", muted(r.protocol)], "nowrap"],
  ]);
}

/** @param {SlowLog} log @param {Choices} choices */
function results({ requests, missing_nodes, delayed_users }, choices) {
  const rows = matching(requests, choices);
  const missing = missing_nodes.map(({ node }) => node);
  return [
    missing.length > 0 && h("p", { class: "notice warn" },
      `The requests of ${named("node", missing)} could not be read.`),
    ...delayNotices(delayed_users),
    h("section", { class: "card stack tight" }, requests.length ? [
      spread(muted(`${rows.length} of the latest `,
        plural(requests.length, "slow request")),
      segmented("Order", { "": "Newest", slowest: "Slowest" },
        ...choices.bind("order"))),
      rows.length ? requestTable(rows)
        : empty("No request matches the filters"),
    ] : empty("No slow requests", prose(
      "A request appears here if it takes at least its node's `slow-ms`."))),
  ];
}

/**
 * @param {HTMLElement} root
 * @param {import("../cluster/feed.js").Context} context
 */
export function mount(root, context) {
  const choices = new Choices(context.params, () => render());
  /** @type {import("../poll.js").Polled<SlowLog>} */
  let log = {};
  let paused = false;

  function onclick() {
    paused = !paused;
    render();
  }

  const render = live(root, context, (cluster) => [
    h("div", { class: "toolbar" },
      field("Search",
        choices.input("search", { placeholder: "Command, user, client" })),
      select("Node", [["", "All nodes"], ...nodeOptions(cluster)],
        ...choices.bind("node")),
      field("At least (ms)", choices.input("ms",
        { type: "number", min: 0, placeholder: 0, class: "short" })),
      select("Result", [["", "Any"], ["failed", "Failed"]],
        ...choices.bind("result")),
      h("button", { onclick }, paused ? "Resume" : "Pause")),
    log.error && !context.feed.error && failure(log.error),
    log.data ? results(log.data, choices) : !log.error && loading(),
  ]);
  poll(() => "/console/api/slow", 2000, context.signal,
    (/** @type {typeof log} */ state) => {
      if (!paused || !log.data) log = state;
      render();
    });
}
