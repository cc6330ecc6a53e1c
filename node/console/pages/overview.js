// The overview: health, alarms, load and recent changes.

import { healthOf } from "../cluster/health.js";
import {
  alarmsOf, dataGroups, isUp, ledBy, nodeState, sum,
} from "../cluster/model.js";
import { h, patch } from "../dom.js";
import {
  bytes, capital, clock, compact, count, date, duration, named, plural,
} from "../format.js";
import { badge, card, dot, inline, muted, prose, spread } from "../widgets.js";
import { archiveCard, standbyCard } from "./archive.js";
import { mountCharts } from "./charts.js";
import { banner, live, moveProgress } from "./parts.js";

/** @typedef {import("../cluster/model.js").Cluster} Cluster */

const ROWS_MAX = 6;
const DETAILS_MAX = 3;
const LONG_WAIT_MS = 500; // the threshold of the `overloaded` alarm
const QUEUES = {
  reads: "Reads, for their turn",
  writes: "Writes, for room in the log",
  scripts: "Scripts, queued or running",
};

/** @param {Cluster} cluster */
function figures(cluster) {
  /**
   * @param {string} page @param {string} label @param {string} value
   * @param {string} note
   */
  const figure = (page, label, value, note, tone = "") =>
    h("a", { class: `card figure ${tone}`, href: `#/${page}` },
      muted(label), h("strong", {}, value), h("small", {}, note));
  const { nodes, groups } = cluster;
  const data = dataGroups(cluster);
  const up = sum(nodes, isUp);
  const led = sum(groups, (group) => group.leader > 0);
  const degraded = sum(groups, (group) => !group.healthy);
  const replicas = sum(groups, (group) => group.replicas);
  const running = sum(groups, (group) => group.replicas_up);
  return h("div", { class: "figures" },
    figure("nodes", "Nodes up", `${up} / ${nodes.length}`,
      plural(sum(nodes, (node) => node.connections), "client connection"),
      up < nodes.length ? "bad" : ""),
    figure("groups", "Groups with a leader", `${led} / ${groups.length}`,
      `${count(data.length)} data, 1 meta`, led < groups.length ? "bad" : ""),
    figure("groups", "Replicas up", `${running} / ${replicas}`,
      degraded ? `${plural(degraded, "group")} degraded` : "All in sync",
      running < replicas ? "warn" : ""),
    figure("keys", "Keys, estimated",
      compact(sum(data, (group) => group.keys_estimate)),
      `${bytes(sum(data, (group) => group.bytes))} of data`));
}

/** @param {ReturnType<typeof alarmsOf>[number]} alarm */
function alarmItem({ name, critical, reports }) {
  const details = [...Map.groupBy(reports, (report) => report.detail)];
  return h("li", { "data-key": name },
    inline(critical ? badge("bad", "Critical") : badge("warn", "Warning"),
      h("code", {}, name)),
    h("div", {},
      details.slice(0, DETAILS_MAX).map(([detail, same]) =>
        h("p", {}, h("strong", {}, prose(detail)),
          muted(` · reported by ${named("node", same.map((r) => r.node))}`))),
      details.length > DETAILS_MAX && h("a", { href: "#/nodes" },
        plural(details.length - DETAILS_MAX, "more report")),
      h("p", {}, prose(`${reports[0].advice}.`))));
}

/** @param {Cluster} cluster @param {boolean} stale */
function headline(cluster, stale) {
  const [tone, , sentence] = healthOf(cluster);
  const alarms = alarmsOf(cluster);
  return [
    !stale && banner(tone, sentence,
      cluster.notes.map((note) => h("p", {}, prose(`${note}.`)))),
    figures(cluster),
    alarms.length > 0 &&
      card("Alarms", h("ul", { class: "rows alarms" }, alarms.map(alarmItem))),
  ];
}

/** @param {Cluster} cluster @param {boolean} stale */
function nodeList(cluster, stale) {
  const nodes = cluster.nodes.toSorted((a, b) =>
    Number(nodeState(a)[0] === "ok") - Number(nodeState(b)[0] === "ok"));
  return card("Nodes", h("ul", { class: "rows" },
    nodes.slice(0, ROWS_MAX).map((node) =>
      h("li", { class: "inline spread", "data-key": node.node },
        inline(h("strong", {}, `Node ${node.node}`), node.reachable &&
          muted(`leads ${plural(ledBy(cluster, node.node).length, "group")}`)),
        stale ? badge("plain", "Unknown") : badge(...nodeState(node))))),
  nodes.length > ROWS_MAX &&
    h("a", { href: "#/nodes" }, `All ${nodes.length} nodes`));
}

/** @param {Cluster} cluster */
function waitCard({ nodes }) {
  const silent = nodes.filter((n) => !n.queues).map((n) => n.node);
  const rows = Object.entries(QUEUES).map(([name, label]) => {
    const busy = nodes.flatMap(({ node, queues }) =>
      queues?.[name].waiting ? [{ node, ...queues[name] }] : []);
    const oldest = Math.max(...busy.map((queue) => queue.longest_ms));
    return h("li", {},
      spread(label, badge(oldest >= LONG_WAIT_MS ? "warn" : "plain",
        busy.length ? count(sum(busy, (queue) => queue.waiting)) : "None")),
      busy.length > 0 && muted(`Up to ${duration(oldest)}, on `,
        named("node", busy.map((queue) => queue.node))));
  });
  return card("Waiting requests", h("ul", { class: "rows" }, rows),
    silent.length > 0 && muted(`Not reported by ${named("node", silent)}.`));
}

/** @param {Cluster} cluster */
function planCard({ moves, plan }) {
  const lines = (plan?.lines ?? []).filter((line) => !("move" in line));
  return moves.length + lines.length > 0 && card("Running and planned",
    moves.slice(0, ROWS_MAX).map((move) => moveProgress(move)),
    lines.slice(0, ROWS_MAX).map(({ when, text }) =>
      h("p", {}, badge("plain", capital(when)), " ", prose(text))),
    Math.max(moves.length, lines.length) > ROWS_MAX &&
      muted(prose("See `coatcheck plan` for the rest.")));
}

/** @param {import("../cluster/changes.js").Change[]} changes */
const changeList = (changes) =>
  card("Recent changes", h("ol", { class: "changes", tabindex: 0 },
    changes.toReversed().map(({ time, tone, text }) =>
      h("li", { "data-key": `${time} ${text}` }, dot(tone), h("p", {}, text),
        h("time", {},
          Date.now() - time < 86_400_000 ? clock(time) : date(time))))));

/**
 * @param {HTMLElement} root
 * @param {import("../cluster/feed.js").Context} context
 */
export function mount(root, context) {
  const { feed, signal } = context;
  const top = h("div", { class: "stack" });
  const charts = h("div", { class: "stack tight" });
  const side = h("div", { class: "stack" });
  const body = h("div", { class: "overview" }, charts, side);
  root.append(top, body);
  live(top, context, (cluster) => headline(cluster, Boolean(feed.error)));
  mountCharts(charts, context);
  feed.watch(signal, () => {
    const { cluster, error, changes } = feed;
    body.hidden = !cluster?.cluster;
    if (cluster && !body.hidden)
      patch(side, nodeList(cluster, Boolean(error)),
        !error && waitCard(cluster),
        !error && cluster.role === "standby" && standbyCard(cluster),
        !error && cluster.archive && archiveCard(cluster.archive),
        changeList(changes), planCard(cluster));
  });
}
