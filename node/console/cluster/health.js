// Sums up the cluster's health in one sentence. Pure.

import { capital, compact, named, plural } from "../format.js";
import { alarmsOf, groupState, hasMajority, isUp, sum } from "./model.js";

/**
 * @typedef {import("./model.js").Cluster} Cluster
 * @typedef {import("./model.js").Group} Group
 * @typedef {[tone: "ok" | "warn" | "bad", label: string, text: string]} Health
 */

/** @param {unknown[]} subjects */
const are = (subjects) => (subjects.length === 1 ? "is" : "are");

/** @param {Cluster} cluster @param {Group[]} failed */
function impact(cluster, failed) {
  const slots = sum(failed, (group) => group.slots);
  const percent = (100 * slots) / sum(cluster.groups, (group) => group.slots);
  const groups = `${plural(failed.length, "group")} ${are(failed)}`;
  const cause = failed.every((group) => hasMajority(group))
    ? `${groups} electing a leader` : `${groups} not serving`;
  // The other nodes may still be serving, with only this node cut off.
  const where = sum(cluster.nodes, (node) => !node.reachable) * 2 >=
    cluster.nodes.length ? ` through node ${cluster.self}` : "";
  if (slots)
    return `${cause}: ${compact(percent)}% of slots are unavailable${where}`;
  return failed.some((group) => !group.group)
    ? `${cause}: the cluster map cannot change` : cause;
}

/** @param {Cluster} cluster @returns {Health} */
export function healthOf(cluster) {
  if (!cluster.cluster)
    return ["warn", "No cluster", "This node is not part of a cluster yet."];
  const { nodes, groups } = cluster;
  const down = nodes.filter((n) => !isUp(n)).map((n) => n.node);
  const subject = nodes.length > 1 ? `All ${nodes.length} nodes` : "The node";
  const start = down.length
    ? `${capital(named("node", down))} ${are(down)} unreachable`
    : `${subject} ${are(nodes)} up`;
  const failed = groups.filter((group) => groupState(group)[0] === "bad");
  if (failed.length) {
    const rest = `${down.length ? "and" : "but"} ${impact(cluster, failed)}`;
    return ["bad", "Disrupted", `${start}, ${rest}.`];
  }
  if (down.length)
    return ["warn", "Degraded", `${start}, but every group has a leader.`];

  /**
   * @param {"warn" | "bad"} tone @param {unknown[]} items @param {string} noun
   * @param {string} state @returns {Health}
   */
  const but = (tone, items, noun, state) => [tone, "Needs attention",
    `${start}, but ${plural(items.length, noun)} ${are(items)} ${state}.`];
  const alarms = alarmsOf(cluster);
  const critical = alarms.filter((alarm) => alarm.critical);
  const behind = groups.filter((group) => !group.healthy);
  if (critical.length) return but("bad", critical, "critical alarm", "active");
  if (behind.length) return but("warn", behind, "group", "not in sync");
  if (alarms.length) return but("warn", alarms, "alarm", "active");
  if (!cluster.healthy)
    return ["warn", "Needs attention", `${start}, but a node is not ready.`];
  return ["ok", "Healthy", `${start}, and every replica is in sync.`];
}
