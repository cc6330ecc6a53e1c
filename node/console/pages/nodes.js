// The nodes, by zone.

import {
  canDrain, canRebuild, canRemove, obstacle,
} from "../cluster/actions.js";
import {
  avoidsLeading, isOn, isUp, ledBy, nodeState, sum,
} from "../cluster/model.js";
import { h } from "../dom.js";
import {
  bytes, compact, count, date, duration, named, plural,
} from "../format.js";
import {
  badge, facts, field, inline, muted, prose, shellCommand, spread,
} from "../widgets.js";
import { Choices, commandCard, live, noCommands, operands } from "./parts.js";

/**
 * @typedef {import("../cluster/model.js").Cluster} Cluster
 * @typedef {import("../cluster/model.js").ClusterNode} ClusterNode
 * @typedef {import("../cluster/feed.js").Feed} Feed
 */

/** @param {unknown} value @param {(value: number) => string} format */
const known = (value, format) =>
  value === undefined || value === null ? "–" : format(Number(value));

/** @param {number} ms */
const age = (ms) => duration(Math.ceil(ms / 1000) * 1000);

/** @param {ClusterNode} node */
const figures = (node) => facts({
  "Requests/s": known(node.requests_per_second, compact),
  "p99 latency": known(node.p99_us || null, (us) => duration(us / 1000)),
  Connections: known(node.connections, count),
  CPU: known(node.cpu_percent, (percent) => `${percent.toFixed(1)}%`),
  Memory: known(node.resident_bytes, bytes),
  Uptime: known(node.uptime_ms, age),
  Data: known(node.store_bytes, bytes),
  "Free disk": known(node.disk_free_bytes, bytes),
  Version: node.version,
  "TLS valid until": Number(node.certificate_expires_ms) > 0 &&
    known(node.certificate_expires_ms, date),
});

/** @param {Cluster} cluster @param {ClusterNode} node */
function problems(cluster, node) {
  if (!node.reachable)
    return [node.error?.replace("the endpoint's node", `node ${cluster.self}`),
      node.silent_ms && `Last seen ${known(node.silent_ms, age)} ago`];
  const cut = cluster.nodes.map((other) => other.node)
    .filter((id) => id !== node.node && !node.peers_up?.includes(id));
  const alarms = (node.alarms ?? []).filter((a) => a.name !== "node_down");
  return [cut.length > 0 && `Cannot reach ${named("node", cut)}`, node.unready,
    ...alarms.map((alarm) => alarm.detail), ...(node.notes ?? [])];
}

/** @param {Feed} feed @param {Cluster} cluster @param {ClusterNode} row */
function commands(feed, cluster, row) {
  const { node, membership } = row;
  /** @param {string} purpose @param {string} verb @param {...string} more */
  const command = (purpose, verb, ...more) =>
    shellCommand(purpose, [...feed.cli(node), "node", verb, node, ...more]);
  const removable = feed.isAdmin && canRemove(cluster, node);
  if (obstacle(cluster, true) || membership === "lost") return [];
  if (membership === "leaving")
    return feed.isAdmin && !row.replaced_by
      ? [command("Cancel the removal", "remove", "--cancel")] : [];
  if (!isUp(row))
    return feed.isAdmin && canRebuild(cluster, node)
      ? [command(removable ? "Replace it, if its data is lost"
        : "If its data is lost, start it with an empty directory, then run",
      "replace", "--wait")] : [];
  return [
    membership === "drained" ? command("Let it lead again", "undrain")
      : canDrain(cluster, node) &&
        command("Drain it before a restart", "drain", "--wait"),
    removable && command("Remove it from the cluster", "remove", "--wait"),
  ].filter(Boolean);
}

/** @param {Feed} feed @param {Cluster} cluster @param {ClusterNode} node */
function nodeCard(feed, cluster, node) {
  const id = node.node;
  const name = `Node ${id}`;
  const offered = commands(feed, cluster, node);
  const lines = [...new Set(problems(cluster, node))]
    .flatMap((text) => (text ? [h("p", {}, prose(text))] : []));
  return h("article",
    { class: "card node", "aria-label": name, "data-key": id },
    h("div", {},
      inline(h("h3", {}, name), badge(...nodeState(node))),
      h("p", { class: "mono muted" }, node.address),
      h("a", { href: `#/groups?node=${id}` },
        plural(sum(cluster.groups, (group) => isOn(group, id)), "replica"),
        `, leads ${ledBy(cluster, id).length}`),
      " · ", h("a", { href: `#/overview?node=${id}` }, "Charts"),
      avoidsLeading(node) && h("p", { class: "muted" },
        `Avoids leading: ${avoidsLeading(node)}`)),
    h("div", { class: "stack tight" },
      node.reachable && figures(node),
      lines.length > 0 &&
        h("div", { class: `notice ${node.reachable ? "warn" : "bad"}` }, lines),
      offered.length > 0 && h("details", {}, h("summary", {}, "Commands"),
        h("div", { class: "stack tight" }, offered))));
}

/** @param {Feed} feed @param {Cluster} cluster */
function zones(feed, cluster) {
  const byZone = [...Map.groupBy(cluster.nodes, (node) => node.zone)]
    .sort(([a], [b]) => a.localeCompare(b));
  return byZone.map(([zone, nodes]) =>
    h("section", { class: "stack tight", "data-key": `zone ${zone}` },
      spread(h("h2", {}, zone ? `Zone ${zone}` : "No zone"),
        muted(`${sum(nodes, isUp)} of ${nodes.length} up`)),
      nodes.map((node) => nodeCard(feed, cluster, node))));
}

/** @param {Feed} feed @param {Choices} choices */
function addNode(feed, choices) {
  const [address, zone] = [choices.get("address"), choices.get("zone")];
  return commandCard(
    h("div", { class: "toolbar" },
      field("Address of a new node",
        choices.input("address", { placeholder: "HOST:PORT" })),
      field("Its zone", choices.input("zone", { placeholder: "None" }))),
    shellCommand("Add a node that runs with an empty data directory",
      [...feed.cli(), "node", "add", ...(zone ? ["--zone", zone] : []),
        ...operands(address || "HOST:PORT")]));
}

/**
 * @param {HTMLElement} root
 * @param {import("../cluster/feed.js").Context} context
 */
export function mount(root, context) {
  const { feed, params } = context;
  const choices = new Choices(params, () => render());
  const render = live(root, context, (cluster) => {
    const why = obstacle(cluster, feed.isAdmin);
    return [zones(feed, cluster),
      why ? noCommands(why) : addNode(feed, choices)];
  });
}
