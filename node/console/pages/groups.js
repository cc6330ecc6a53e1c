// The groups and their replicas, unhealthy ones first.

import {
  moveTarget, obstacle, primaryObstacle, servingGroups, transferTargets,
} from "../cluster/actions.js";
import { groupName, groupState, isOn, leaderReason } from "../cluster/model.js";
import { h } from "../dom.js";
import { bytes, count } from "../format.js";
import {
  badge, empty, inline, muted, prose, segmented, select, shellCommand, spread,
  table,
} from "../widgets.js";
import { Choices, commandCard, live, nodeOptions } from "./parts.js";

/**
 * @typedef {import("../cluster/model.js").Cluster} Cluster
 * @typedef {import("../cluster/model.js").Group} Group
 * @typedef {import("../cluster/feed.js").Feed} Feed
 */

const IN_SYNC_ENTRIES = 256; // the threshold of the `lagging` alarm

/** @param {Group} group */
const rank = (group) =>
  ["bad", "warn", "info", "ok"].indexOf(groupState(group)[0]);

/** @param {import("../cluster/model.js").Member} member */
function replica({ node, role, state, lag, install_bytes, install_of }) {
  const behind = Number(lag) > IN_SYNC_ENTRIES;
  const text = [
    `Node ${node}`,
    role !== "follower" && role,
    state !== "active" && state,
    install_of && `${count(100 * Number(install_bytes) / Number(install_of))}%`,
    behind && `${count(Number(lag))} behind`,
  ].filter(Boolean).join(" · ");
  if (["unreachable", "lost", "quarantined"].includes(role))
    return badge("bad", text);
  if (role === "leader") return badge("info", text);
  return badge(role === "follower" && !behind ? "plain" : "warn", text);
}

/** @param {Cluster} cluster @param {Group[]} rows */
const groupTable = (cluster, rows) => table("Groups", rows, (g) => g.group, [
  ["Group", (g) => h("strong", {}, groupName(g))],
  ["State", (g) => badge(...groupState(g))],
  ["Replicas", (g) => h("div", { class: "replicas" },
    g.members.toSorted((a, b) => a.node - b.node).map(replica)), "wide"],
  ["Why this leader", (g) => leaderReason(cluster, g), "wide"],
  ["Slots", (g) => (g.group ? count(g.slots) : "–"), "num"],
  ["Keys", (g) => (g.group ? count(Number(g.keys_estimate)) : "–"), "num"],
  ["Size", (g) => bytes(Number(g.bytes)), "num"],
  ["Term", (g) => (g.leader ? g.term : "–"), "num"],
  ["Lag", (g) => (g.leader && g.lag ? count(Number(g.lag)) : "–"), "num"],
]);

/** @param {Feed} feed @param {Cluster} cluster @param {Group} group */
function groupCommands(feed, cluster, group) {
  const id = group.group;
  /** @param {string} purpose @param {...(string | number)} words */
  const command = (purpose, ...words) =>
    shellCommand(purpose, [...feed.cli(), ...words, "--wait"]);
  const from = group.members.findLast((m) => m.role === "follower")?.node;
  const to = feed.isAdmin && moveTarget(cluster, group);
  const resizable = id > 0 && !primaryObstacle(cluster, feed.isAdmin);
  return !obstacle(cluster, true) && [
    ...transferTargets(cluster, group).map(({ node }) =>
      command(`Make node ${node} the leader`, "leader", "transfer", id, node)),
    from && to && command(`Move the replica on node ${from} to node ${to}`,
      "replica", "move", id, from, to),
    resizable && (group.state === "leaving"
      ? command("Cancel the removal", "group", "keep", id)
      : servingGroups(cluster).some((other) => other !== group) &&
        command("Move its slots away and remove it", "group", "remove", id)),
  ];
}

/**
 * Draws one square per group.
 * @param {Group[]} groups @param {Choices} choices
 */
function groupMap(groups, choices) {
  /** @param {KeyboardEvent & {target: HTMLElement}} event */
  function onkeydown({ key, target }) {
    const next = key === "ArrowRight" ? target.nextSibling
      : key === "ArrowLeft" && target.previousSibling;
    if (next instanceof HTMLElement) next.focus();
  }
  const states = Map.groupBy(groups.map(groupState), ([, text]) => text);
  return h("div", { class: "card stack tight" },
    spread(
      inline([...states].map(([text, all]) =>
        badge(all[0][0], `${all.length} ${text.toLowerCase()}`))),
      muted("Select a group to see its commands.")),
    h("div",
      { class: "group-map", role: "toolbar", "aria-label": "Group", onkeydown },
      groups.map((group, i) => {
        const [tone, text] = groupState(group);
        const name = groupName(group);
        const chosen = choices.get("group") === name;
        return h("button", {
          class: tone, tabindex: i ? -1 : 0, "data-key": name, title: text,
          "aria-label": `Group ${name}: ${text}`,
          "aria-pressed": String(chosen),
          onclick: () => choices.set("group", chosen ? "" : name),
        }, name);
      })));
}

/** @param {Feed} feed @param {Cluster} cluster @param {Choices} choices */
function view(feed, cluster, choices) {
  const { groups } = cluster;
  const node = Number(choices.get("node"));
  const chosen = groups.find((g) => groupName(g) === choices.get("group"));
  const shown = chosen ? [chosen] : groups
    .filter((group) => !node || isOn(group, node))
    .filter((group) => !choices.get("show") || !group.healthy)
    .sort((a, b) => rank(a) - rank(b) || a.group - b.group);
  const why = primaryObstacle(cluster, feed.isAdmin);
  return [
    groupMap(groups, choices),
    h("div", { class: "card stack tight" },
      h("div", { class: "toolbar spread" }, chosen
        ? h("a", { href: "#/groups" }, "Show all groups")
        : [
          select("With a replica on",
            [["", "Any node"], ...nodeOptions(cluster)],
            ...choices.bind("node")),
          segmented("Show", { "": "All", unhealthy: "Unhealthy" },
            ...choices.bind("show")),
        ]),
      shown.length ? groupTable(cluster, shown)
        : empty("No group matches the filters"),
      cluster.plan?.leaders && muted(`${cluster.plan.leaders}.`)),
    commandCard(chosen && groupCommands(feed, cluster, chosen),
      why ? muted(prose(why))
        : shellCommand("Add a group",
          [...feed.cli(), "group", "add", "--wait"])),
  ];
}

/**
 * @param {HTMLElement} root
 * @param {import("../cluster/feed.js").Context} context
 */
export function mount(root, context) {
  const choices = new Choices(context.params, () => render());
  const render = live(root, context,
    (cluster) => view(context.feed, cluster, choices));
}
