// Polls the cluster's state once for the header and all pages.

import { poll } from "../poll.js";
import { changesBetween } from "./changes.js";
import { isUp } from "./model.js";

const CHANGES_MAX = 100;

/**
 * @typedef {import("./model.js").Cluster} Cluster
 * @typedef {import("../api.js").PageContext & {feed: Feed}} Context
 */

export class Feed extends EventTarget {
  /** The last cluster state received. @type {Cluster | undefined} */
  cluster;
  /** Set while requests fail. @type {Error | undefined} */
  error;
  /** Oldest first. @type {import("./changes.js").Change[]} */
  changes = [];

  /** @param {string | null} user The viewer. @param {boolean} isAdmin */
  constructor(user, isAdmin) {
    super();
    this.user = user;
    this.isAdmin = isAdmin;
  }

  /** @param {AbortSignal} signal */
  start(signal) {
    poll(() => "/console/api/cluster", 1000, signal, this.#update.bind(this));
  }

  /** @param {import("../poll.js").Polled<Cluster>} state */
  #update({ data, error }) {
    if (data && !error !== !this.error && this.cluster)
      this.changes.push({
        time: Number(data.time_ms),
        tone: error ? "bad" : "ok",
        text: `${error ? "Lost" : "Regained"} contact with node ${data.self}`,
      });
    if (data) this.changes.push(...changesBetween(this.cluster, data));
    this.changes = this.changes.slice(-CHANGES_MAX);
    this.cluster = data;
    this.error = error;
    this.dispatchEvent(new Event("update"));
  }

  /**
   * Calls `render` now and after each poll.
   * @param {AbortSignal} signal @param {() => void} render
   */
  watch(signal, render) {
    this.addEventListener("update", render, { signal });
    render();
  }

  /**
   * Returns the start of a CLI command that connects to this cluster as the
   * logged-in user.
   * @param {number} [avoid] A node to use only if there is no other.
   */
  cli(avoid) {
    const up = this.cluster?.nodes.filter(isUp) ?? [];
    const endpoint = up.find(({ node }) => node !== avoid) ?? up[0];
    return ["coatcheck", ...(endpoint ? ["-e", endpoint.address] : []),
      ...(this.user ? ["--user", this.user] : [])];
  }
}
