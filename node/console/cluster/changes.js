// Derives the list of recent changes from successive responses of
// /console/api/cluster. Pure.

import { capital, named, plural } from "../format.js";
import { alarmsOf, groupName, isUp } from "./model.js";

/**
 * @typedef {import("./model.js").Cluster} Cluster
 * @typedef {import("./model.js").Tone} Tone
 * @typedef {object} Change
 * @property {number} time By the clock of the node that serves the page.
 * @property {Tone} tone
 * @property {string} text
 * @property {boolean} [marked] Whether the charts mark it.
 * @typedef {Generator<[tone: Tone, text: string, marked?: boolean]>} Found
 */

/** @template T @param {T[]} items @param {T[]} others @param {keyof T} id */
function onlyIn(items, others, id) {
  const known = new Set(others.map((item) => item[id]));
  return items.filter((item) => !known.has(item[id]));
}

/** @param {Cluster} before @param {Cluster} now @returns {Found} */
function* roleChanges(before, now) {
  if (before.role !== now.role)
    yield ["info", `The cluster's role is now ${now.role}`, true];
}

/** @param {Cluster} before @param {Cluster} now @returns {Found} */
function* nodeChanges(before, now) {
  for (const node of now.nodes) {
    const old = before.nodes.find((n) => n.node === node.node);
    const name = `Node ${node.node}`;
    if (!old) yield ["info", `${name} joined`, true];
    else if (isUp(old) && !isUp(node))
      yield ["bad", `${name} became unreachable`, true];
    else if (!isUp(old) && isUp(node))
      yield ["ok", `${name} is back`, true];
    else if (isUp(node) && old.boot_count !== node.boot_count)
      yield ["info", `${name} restarted`, true];
    if (old && old.membership !== node.membership)
      yield ["info", `${name} is now ${node.membership}`];
  }
  for (const { node } of onlyIn(before.nodes, now.nodes, "node"))
    yield ["info", `Node ${node} was removed`, true];
}

/** @param {Cluster} before @param {Cluster} now @returns {Found} */
function* groupChanges(before, now) {
  /** @param {import("./model.js").Group[]} groups */
  const names = (groups) => named("group", groups.map(groupName));
  const leaders = new Map(before.groups.map((g) => [g.group, g.leader]));
  const changed = now.groups.filter((g) =>
    leaders.has(g.group) && leaders.get(g.group) !== g.leader);
  for (const [leader, groups] of Map.groupBy(changed, (g) => g.leader))
    yield leader ? ["info", `Node ${leader} took over ${names(groups)}`]
      : ["bad", `No leader for ${names(groups)}`];
  const added = onlyIn(now.groups, before.groups, "group");
  const removed = onlyIn(before.groups, now.groups, "group");
  if (added.length) yield ["info", `${capital(names(added))} added`];
  if (removed.length) yield ["info", `${capital(names(removed))} removed`];
  const [running, ran] = [now, before].map(({ moves }) =>
    moves.filter(({ state }) => ["copying", "finishing"].includes(state)));
  for (const { move, slots, to } of onlyIn(running, ran, "move"))
    yield ["info",
      `Move ${move} started: ${plural(slots, "slot")} to group ${to}`];
  for (const { move } of onlyIn(before.moves, now.moves, "move"))
    yield ["info", `Move ${move} ended`];
}

/** @param {Cluster} before @param {Cluster} now @returns {Found} */
function* alarmChanges(before, now) {
  const [old, active] = [alarmsOf(before), alarmsOf(now)];
  for (const { name, critical } of onlyIn(active, old, "name"))
    yield [critical ? "bad" : "warn", `Alarm ${name} raised`];
  // An alarm counts as cleared only if the nodes that reported it are still up.
  const up = new Set(now.nodes.filter(isUp).map((n) => n.node));
  for (const { name, reports } of onlyIn(old, active, "name"))
    if (reports.every(({ node }) => up.has(node)))
      yield ["ok", `Alarm ${name} cleared`];
}

/**
 * Infers past events from the uptimes and last contacts in one document.
 * @param {Cluster} cluster
 */
function pastChanges(cluster) {
  /** @type {Change[]} */
  const changes = [];
  for (const { node, uptime_ms, silent_ms } of cluster.nodes) {
    const time = Number(cluster.time_ms) - Number(uptime_ms ?? silent_ms);
    if (uptime_ms)
      changes.push({ time, tone: "plain", text: `Node ${node} started` });
    else if (silent_ms)
      changes.push({ time, tone: "bad", text: `Node ${node} was last seen` });
  }
  return changes.sort((a, b) => a.time - b.time);
}

/**
 * @param {Cluster | undefined} before @param {Cluster} now
 * @returns {Change[]} Oldest first.
 */
export function changesBetween(before, now) {
  if (!now.cluster) return [];
  if (before?.cluster !== now.cluster) return pastChanges(now);
  const time = Number(now.time_ms);
  return [roleChanges, nodeChanges, groupChanges, alarmChanges]
    .flatMap((find) => [...find(before, now)])
    .map(([tone, text, marked]) => ({ time, tone, text, marked }));
}
