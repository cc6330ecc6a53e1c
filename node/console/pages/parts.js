// Components that several cluster pages share.

import { setParams } from "../api.js";
import { h, patch } from "../dom.js";
import { bytes, capital, duration, plural } from "../format.js";
import { icon } from "../icons.js";
import {
  badge, card, empty, loading, muted, prose, shellCommand, spread,
} from "../widgets.js";

/**
 * @typedef {import("../cluster/model.js").Cluster} Cluster
 * @typedef {import("../dom.js").Child} Child
 */

/**
 * Keeps `root` equal to `view(cluster)`. Returns a function that redraws it.
 * @param {HTMLElement} root
 * @param {import("../cluster/feed.js").Context} context
 * @param {(cluster: Cluster) => Child} view
 */
export function live(root, { feed, signal }, view) {
  function render() {
    const { cluster, error } = feed;
    if (!cluster) patch(root, !error && loading());
    else if (cluster.cluster) patch(root, view(cluster));
    else patch(root, card("This node is not part of a cluster yet",
      cluster.nodes.flatMap((node) => [
        ...(node.notes ?? []),
        ...(node.alarms ?? []).map((a) => `${a.detail}: ${a.advice}`),
      ]).map((text) => h("p", {}, prose(text))),
      shellCommand("To form a new cluster, list all of its nodes after -e",
        [...feed.cli(), "cluster", "init"])));
  }
  feed.addEventListener("update", render, { signal });
  queueMicrotask(render); // deferred, as `view` may use our return value
  return render;
}

/** A page's filters and selections, which are stored in the URL. */
export class Choices {
  /** @param {URLSearchParams} params @param {() => void} changed */
  constructor(params, changed) {
    this.params = params;
    this.changed = changed;
  }

  /** @param {string} name */
  get(name) {
    // Values from the URL end up in shell commands that the user copies, so
    // control characters are removed.
    return (this.params.get(name) ?? "").replace(/\p{Cc}/gu, "");
  }

  /** @param {string} name @param {string} value */
  set(name, value) {
    this.params.set(name, value);
    setParams(Object.fromEntries(this.params));
    this.changed();
  }

  /**
   * Returns the current value of `name` and its setter, as select() and
   * segmented() take them.
   * @param {string} name @returns {[string, (value: string) => void]}
   */
  bind(name) {
    return [this.get(name), (value) => this.set(name, value)];
  }

  /** @param {string} name @param {import("../dom.js").Attributes} more */
  input(name, more) {
    return h("input", {
      type: "search", spellcheck: "false", autocapitalize: "none", ...more,
      value: this.get(name),
      oninput: (event) => this.set(name, event.target.value),
    });
  }
}

/** @param {Cluster} cluster @returns {[string, string][]} */
export const nodeOptions = (cluster) =>
  cluster.nodes.map(({ node }) => [String(node), `Node ${node}`]);

/**
 * @param {"ok" | "warn" | "bad"} tone @param {string} sentence
 * @param {...Child} details
 */
export const banner = (tone, sentence, ...details) =>
  h("div", { class: `notice banner ${tone}`, "data-key": "banner" }, icon(tone),
    h("div", {}, h("p", { role: "status" }, sentence), ...details));

/** @param {...Child} commands */
export const commandCard = (...commands) =>
  card("Commands", h("div", { class: "columns" }, ...commands),
    location.protocol === "https:" && muted(prose(
      "Set `COATCHECK_CA` to the file of the cluster's authority first.")));

/** Replaces a card of commands. @param {string} reason */
export const noCommands = (reason) => card("Commands", muted(prose(reason)));

/**
 * Prepends "--" if a name could be mistaken for an option.
 * @param {...string} names
 */
export const operands = (...names) =>
  names.some((name) => name.startsWith("-")) ? ["--", ...names] : names;

/** @param {import("../api.js").Session} session @param {string} page */
export function noAccess({ user }, page) {
  const [rights, ...roles] = page === "users"
    ? ["`operate` and the right to read all keys", "operator", "reader"]
    : ["the right `operate`", "operator"];
  return h("div", { class: "card" },
    empty("You have no access to this page", prose(`It needs ${rights}.`)),
    user && shellCommand("An administrator can grant access",
      ["coatcheck", "user", "grant", ...operands(user, ...roles)]));
}

/** @param {import("../cluster/model.js").Move} move @param {Child} [more] */
export function moveProgress(move, more) {
  const copied = Number(move.bytes_copied ?? 0);
  const total = Number(move.bytes_estimate);
  // The estimate assumes slots of equal size. Once it is exceeded, the progress
  // bar becomes indeterminate.
  const within = copied < total;
  const value = move.state === "finishing" ? 1 : within && copied / total;
  const waiting = move.state === "waiting";
  return h("div", { class: "stack tight", "data-key": move.move },
    spread(
      h("strong", {}, `${plural(move.slots, "slot")} from group ${move.from} `,
        `to group ${move.to}`),
      badge(move.state === "cancelled" ? "warn" : "info", capital(move.state))),
    waiting
      ? muted(`Move ${move.move} starts after an earlier move of these groups`)
      : h("progress", { value, "aria-label": `Move ${move.move}` }),
    !waiting && muted(`Move ${move.move}: ${bytes(copied)}`,
      within && ` of about ${bytes(total)}`, " copied",
      move.pass ? `, pass ${move.pass}` : null),
    more);
}

/**
 * @typedef {{user: string, delayed_per_second: number, mean_delay_us: number}}
 *   DelayedUser
 */

/** @param {DelayedUser[]} users */
export const delayNotices = (users = []) => users.map((row) =>
  h("p", { class: "notice warn" }, `User ${row.user} is at its limit: ` +
    `${row.delayed_per_second.toFixed(1)} requests/s wait ` +
    `${duration(row.mean_delay_us / 1000)} on average.`));
