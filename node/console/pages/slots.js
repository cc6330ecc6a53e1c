// The ring of slots, running moves, and the slot of a key.

import { getJson } from "../api.js";
import {
  obstacle, primaryObstacle, servingGroups,
} from "../cluster/actions.js";
import { dataGroups, sum } from "../cluster/model.js";
import { h } from "../dom.js";
import { count, plural } from "../format.js";
import { fromEscaped, percentEncode } from "../keys/bytes.js";
import {
  card, dot, empty, facts, failure, field, loading, muted, segmented, select,
  shellCommand, spread,
} from "../widgets.js";
import {
  Choices, commandCard, live, moveProgress, noCommands, operands,
} from "./parts.js";
import { ring } from "./ring.js";

/**
 * @typedef {import("../cluster/model.js").Cluster} Cluster
 * @typedef {import("../cluster/feed.js").Feed} Feed
 * @typedef {{ranges: number[][], planned: {slots: number}[]}} Slots
 */

const PATH = "/console/api/slots";

/** @param {Cluster} cluster @param {boolean} byLeader */
function sharesOf(cluster, byLeader) {
  const byOwner = Map.groupBy(dataGroups(cluster),
    ({ group, leader }) => (byLeader ? leader : group));
  return [...byOwner].sort(([a], [b]) => a - b).map(([id, groups]) => ({
    id,
    groups: groups.map(({ group }) => group),
    name: id ? `${byLeader ? "Node" : "Group"} ${id}` : "No leader",
    tone: id ? `c${(id - 1) % 8}` : "bad",
    slots: sum(groups, (group) => group.slots),
  }));
}

/** @param {Cluster} cluster @param {Choices} choices @param {number} [group] */
function ringCard(cluster, choices, group) {
  const shares = sharesOf(cluster, choices.get("by") === "leader");
  const chosen = shares.find(({ name }) => name === choices.get("only"));
  return h("section", { class: "card stack tight" },
    spread(h("h2", {}, "Distribution"), segmented("Owner",
      { "": "By group", leader: "By leader" }, ...choices.bind("by"))),
    ring(shares, cluster.moves.filter(({ state }) => state !== "waiting"),
      chosen, group),
    h("div", { class: "shares" }, shares.map((share) => h("button", {
      "data-key": share.name,
      "aria-pressed": String(share === chosen),
      onclick: () => choices.set("only", share === chosen ? "" : share.name),
    }, dot(share.tone), share.name, muted(count(share.slots))))));
}

/** @param {Feed} feed @param {Cluster} cluster @param {Slots} slots */
function movesCard(feed, cluster, slots) {
  const { moves } = cluster;
  const planned = sum(slots.planned, (step) => step.slots);
  return card("Moves",
    moves.length ? muted("Each running move is an arrow in the ring.")
      : empty("No slots are moving",
        "Slots move when you add, remove or rebalance groups."),
    moves.map((move) => moveProgress(move,
      ["copying", "waiting"].includes(move.state) &&
      !obstacle(cluster, feed.isAdmin) &&
      shellCommand(`Cancel move ${move.move}`,
        [...feed.cli(), "move", "cancel", move.move]))),
    planned > 0 && muted(`Still to move: ${plural(planned, "slot")}.`));
}

/** @param {Cluster} cluster @param {number} slot @param {number} [owner] */
function placement(cluster, slot, owner) {
  const group = cluster.groups.find((g) => g.group === owner);
  return group && facts({
    Slot: slot,
    Group: h("a", { href: `#/groups?group=${group.group}` }, group.group),
    Leader: group.leader ? `Node ${group.leader}` : "None",
    "On nodes": group.members.map((member) => member.node).join(", "),
  });
}

/** @param {Feed} feed @param {Cluster} cluster @param {Choices} choices */
function commands(feed, cluster, choices) {
  const ids = servingGroups(cluster).map(({ group }) => String(group));
  const why = primaryObstacle(cluster, feed.isAdmin);
  if (why || ids.length < 2)
    return noCommands(why || "Slots can move once there is another group.");
  const to = ids.find((id) => id === choices.get("to")) ?? ids[ids.length - 1];
  return commandCard(
    h("div", { class: "toolbar" },
      field("Slots to move", choices.input("move", { placeholder: "0-99" })),
      select("Target", ids.map((id) => [id, `Group ${id}`]), to,
        (id) => choices.set("to", id))),
    shellCommand("Move slots", [...feed.cli(), "move", "slots", "--to", to,
      ...operands(choices.get("move") || "0-99")]),
    shellCommand("Give each group its share", [...feed.cli(), "rebalance"]));
}

/**
 * Holds the result of the latest request; earlier ones are aborted.
 * @template T
 */
class Latest {
  /** @type {T | undefined} */
  data;
  /** @type {unknown} */
  error;
  #request = new AbortController();

  /** @param {() => string} path @param {() => void} done */
  async load(path, done) {
    this.#request.abort();
    this.#request = new AbortController();
    const { signal } = this.#request;
    try {
      this.data = await getJson(path(), signal);
      this.error = undefined;
    } catch (error) {
      if (!signal.aborted) this.error = error;
    }
    done();
  }
}

/** @param {(path: () => string) => void} find */
function lookupForm(find) {
  /** @param {Event & {target: HTMLFormElement}} event */
  function onsubmit(event) {
    event.preventDefault();
    const { key, keyspace } = event.target;
    find(() => `${PATH}?key=${percentEncode(fromEscaped(key.value))}` +
      `&keyspace=${encodeURIComponent(keyspace.value)}`);
  }
  const text = { required: true, spellcheck: "false", autocapitalize: "none" };
  return h("form", { class: "lookup", onsubmit },
    field("Key", h("input", { name: "key", placeholder: "user:42", ...text })),
    field("Keyspace",
      h("input", { name: "keyspace", value: "default", ...text })),
    h("button", { class: "primary" }, "Find"));
}

/**
 * @param {HTMLElement} root
 * @param {import("../cluster/feed.js").Context} context
 */
export function mount(root, context) {
  const { feed, params, signal } = context;
  const choices = new Choices(params, () => render());
  /** @type {Latest<Slots>} */
  const map = new Latest();
  /** @type {Latest<{slot: number}>} */
  const found = new Latest();
  let epoch = "";

  const render = live(root, context, (cluster) => {
    const slots = map.data;
    const problem = map.error && !feed.error ? failure(map.error) : null;
    if (!slots) return problem ?? loading();
    const slot = found.data && !found.error ? found.data.slot : -1;
    const owner = slots.ranges.find(([a, b]) => a <= slot && slot <= b)?.[2];
    return [problem, h("div", { class: "columns" },
      ringCard(cluster, choices, owner),
      h("div", { class: "stack" },
        card("Find a key's slot",
          lookupForm((path) => found.load(path, render)),
          h("div", { role: "status" }, found.error ? failure(found.error)
            : placement(cluster, slot, owner))),
        movesCard(feed, cluster, slots), commands(feed, cluster, choices)))];
  });
  feed.watch(signal, () => {
    const { cluster } = feed;
    if (!cluster?.cluster || (cluster.epoch === epoch && !map.error)) return;
    epoch = cluster.epoch;
    map.load(() => PATH, render);
  });
}
