// The document of /console/api/cluster, and the states that follow from it.
// See node/front/http/console/README.md. Pure.

import { capital } from "../format.js";

/**
 * @typedef {"ok" | "warn" | "bad" | "info" | "plain"} Tone
 * @typedef {[tone: Tone, text: string]} State
 * @typedef {{name: string, severity: string, detail: string,
 *   advice: string}} Alarm
 * @typedef {{waiting: number, longest_ms: number}} Queue
 * @typedef {{node: number, address: string, zone: string, reachable: boolean,
 *   membership: string, error?: string, silent_ms?: string, state?: string,
 *   version?: string, uptime_ms?: string, boot_count?: string,
 *   ready?: boolean | null, unready?: string, resident_bytes?: string,
 *   not_leading?: string, not_leading_detail?: string, replaced_by?: string,
 *   queues?: Record<string, Queue>,
 *   store_bytes?: string, peers_up?: number[], notes?: string[],
 *   alarms?: Alarm[] | null, connections?: number, disk_free_bytes?: string,
 *   certificate_expires_ms?: string, cpu_percent?: number,
 *   requests_per_second?: number, p99_us?: number}} ClusterNode
 * @typedef {{node: number, role: string, state: string, lag?: string,
 *   install_bytes?: string, install_of?: string}} Member
 * @typedef {{group: number, slots: number, leader: number, replicas: number,
 *   replicas_up: number, term: string, lag: string | null, bytes: string,
 *   keys_estimate: string, healthy: boolean, state: string,
 *   wanted: number, preferred: number, preferred_for?: string,
 *   members: Member[]}} Group
 * @typedef {{move: number, from: number, to: number, slots: number,
 *   state: string, bytes_estimate: string, pass?: number,
 *   bytes_copied?: string}} Move
 * @typedef {{interval_ms: string, lag_ms?: string, oldest_ms?: string,
 *   newest_ms?: string}} Archive
 * @typedef {{cluster: string | null, epoch: string, healthy: boolean,
 *   notes: string[], self: number, time_ms: string, nodes: ClusterNode[],
 *   groups: Group[], moves: Move[],
 *   archive: Archive | null, role?: string, restoring?: true,
 *   standby: {lag_ms: string, time_ms: string} | null,
 *   plan: {lines: {when: string, text: string}[],
 *     leaders?: string} | null}} Cluster
 */

/** @template T @param {T[]} items @param {(item: T) => unknown} valueOf */
export const sum = (items, valueOf) =>
  items.reduce((total, item) => total + Number(valueOf(item) ?? 0), 0);

/**
 * Returns true if the node itself responds. "foreign" means that a different
 * node responds at its address.
 * @param {ClusterNode} node
 */
export const isUp = (node) => node.reachable && node.membership !== "foreign";

/** @param {Group} group */
export const groupName = ({ group }) => (group ? String(group) : "meta");

/** @param {Cluster} cluster */
export const dataGroups = (cluster) => cluster.groups.filter((g) => g.group);

/** @param {Cluster} cluster @param {number} node */
export const ledBy = (cluster, node) =>
  cluster.groups.filter((group) => group.leader === node);

/** @param {Group} group @param {number} node */
export const isOn = (group, node) => group.members.some((m) => m.node === node);

/** @param {Group} group @param {number} [without] A node to disregard. */
export function hasMajority(group, without) {
  const voters = group.members.filter((m) => m.state !== "creating");
  const up = voters.filter((m) => m.node !== without &&
    ["leader", "follower", "candidate"].includes(m.role));
  return up.length * 2 > voters.length;
}

/** @param {Group} group @returns {State} */
export function groupState(group) {
  if (group.state === "new" && !group.slots) return ["info", "Starting"];
  if (!group.leader)
    return ["bad", hasMajority(group) ? "Electing" : "No majority"];
  // Count the unreachable voters too: a leader takes a while to notice that it
  // has lost its majority.
  const silent = sum(group.members,
    (m) => m.state === "active" && m.role === "unreachable");
  if (silent * 2 >= group.members.length) return ["bad", "No majority"];
  if (group.replicas_up < group.replicas) return ["warn", "Degraded"];
  if (!group.healthy) return ["warn", "Catching up"];
  return group.state === "leaving" ? ["info", "Leaving"] : ["ok", "Healthy"];
}

/**
 * Returns why a node is unfit to lead. One that no group prefers is still fit.
 * @param {ClusterNode} node
 */
export const avoidsLeading = ({ not_leading, not_leading_detail }) =>
  not_leading === "not_preferred" ? undefined : not_leading_detail;

/** Says why a leader is on its node. @param {Cluster} c @param {Group} group */
export function leaderReason(c, { leader, preferred, preferred_for, members }) {
  const node = c.nodes.find((n) => n.node === preferred);
  if (!leader || !node) return "–";
  if (members.length === 1) return "Only replica";
  if (leader === preferred)
    return preferred_for === "clients" ? "Follows its clients"
      : `Preferred${preferred_for ? ", to spread the load" : ""}`;
  const why = isUp(node) ? avoidsLeading(node) : "it is unreachable";
  return why ? `Stands in for node ${preferred}: ${why}`
    : `Stands in until node ${preferred} can take over`;
}

/** @param {ClusterNode} node @returns {State} */
export function nodeState({ reachable, state, membership, ready, alarms }) {
  if (["lost", "foreign"].includes(membership))
    return ["bad", capital(membership)];
  if (!reachable) return ["bad", "Unreachable"];
  if (state && state !== "serving") return ["warn", capital(state)];
  if (membership !== "serving") return ["info", capital(membership)];
  if (alarms?.some((a) => a.severity === "critical")) return ["warn", "Alarm"];
  return ready === false ? ["warn", "Not ready"] : ["ok", "Up"];
}

/**
 * Returns one entry per kind of alarm. `node_down` is first because it causes
 * other alarms, and the critical alarms follow.
 * @param {Cluster} c
 */
export function alarmsOf(c) {
  const all = c.nodes.flatMap(({ node, alarms }) =>
    (alarms ?? []).map((alarm) => ({ ...alarm, node })));
  return [...Map.groupBy(all, (alarm) => alarm.name)]
    .map(([name, reports]) => ({
      name,
      reports,
      critical: reports.some((alarm) => alarm.severity === "critical"),
    }))
    .sort((a, b) =>
      Number(b.name === "node_down") - Number(a.name === "node_down") ||
      Number(b.critical) - Number(a.critical) || a.name.localeCompare(b.name));
}
