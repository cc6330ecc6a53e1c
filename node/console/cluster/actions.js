// Decides which changes the cluster would accept, so that the pages offer no
// command that must fail. The rules are those of node/core/control/admit.c and
// the CLI, except for free space. Pure.

import { avoidsLeading, dataGroups, hasMajority, isOn, isUp } from "./model.js";

/** @typedef {import("./model.js").Cluster} Cluster */
/** @typedef {import("./model.js").Group} Group */

/** @param {import("./model.js").ClusterNode} node */
const serves = (node) => isUp(node) && node.membership === "serving";

/** @param {Cluster} cluster @param {Group} group */
const successors = (cluster, group) => cluster.nodes.filter((n) => serves(n) &&
  group.members.some((m) => m.node === n.node && m.state === "active" &&
    ["leader", "follower"].includes(m.role)));

/**
 * Returns why the viewer cannot change the cluster at all, or "".
 * @param {Cluster} cluster @param {boolean} hasRight
 */
export function obstacle({ groups }, hasRight) {
  if (!hasRight) return "Further changes need an administrator.";
  return groups.some((g) => !g.group && hasMajority(g)) ? ""
    : "Nothing can change until the meta group has a majority.";
}

/**
 * Likewise for users, groups and slots, which a standby cannot change.
 * @param {Cluster} cluster @param {boolean} hasRight
 */
export function primaryObstacle(cluster, hasRight) {
  if (cluster.role !== "primary")
    return "Only a primary can change its groups, slots and users.";
  return cluster.restoring ? "The cluster is waiting for `coatcheck restore`."
    : obstacle(cluster, hasRight);
}

/** @param {Cluster} cluster @param {number} node */
export const canDrain = (cluster, node) =>
  cluster.groups.filter((group) => isOn(group, node)).every((group) =>
    successors(cluster, group).some((other) => other.node !== node) &&
    (hasMajority(group, node) || group.replicas_up === group.replicas));

/**
 * Returns true if the node's replicas can be created again elsewhere.
 * @param {Cluster} cluster @param {number} node
 */
export const canRebuild = (cluster, node) => cluster.groups.every((group) =>
  !isOn(group, node) || (hasMajority(group) && group.wanted > 1));

/** @param {Cluster} cluster @param {number} node */
export function canRemove(cluster, node) {
  const others = cluster.nodes.filter((other) => other.node !== node &&
    isUp(other) && ["serving", "drained"].includes(other.membership)).length;
  // The meta group shrinks with the cluster.
  return others >= 2 && canRebuild(cluster, node) && dataGroups(cluster).every(
    (g) => !isOn(g, node) || others >= Math.min(g.wanted, g.replicas));
}

/** @param {Cluster} cluster @param {Group} group */
export const transferTargets = (cluster, group) =>
  successors(cluster, group).filter((node) => group.leader &&
    hasMajority(group) && node.node !== group.leader && !avoidsLeading(node));

/**
 * Returns a node to which one of the group's replicas could move.
 * @param {Cluster} cluster @param {Group} group
 */
export const moveTarget = (cluster, group) =>
  hasMajority(group) && group.members.every((m) => m.state === "active")
    ? cluster.nodes.find((node) => serves(node) && !isOn(group, node.node) &&
      !["disk_hung", "disk_low"].includes(node.not_leading ?? ""))?.node
    : undefined;

/** The groups that can receive slots. @param {Cluster} cluster */
export const servingGroups = (cluster) =>
  dataGroups(cluster).filter((group) => group.state === "serving");
