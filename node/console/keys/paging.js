// Loads a panel's content, and steps through its pages.

import { patch } from "../dom.js";
import { failure, inline, muted } from "../widgets.js";
import { button } from "./forms.js";

/**
 * One load of a panel.
 * @typedef {object} Job
 * @property {(content: import("../dom.js").Child) => void} show
 *   Shows a partial result.
 * @property {() => void} stop
 * @property {() => boolean} stopped Also true once the result is obsolete.
 */

/**
 * Returns a function that fills `element` with the result of `load`, or with
 * its error. The latest call wins.
 * @param {HTMLElement} element
 * @param {(job: Job) => Promise<import("../dom.js").Child>} load
 * @returns {() => Promise<void>}
 */
export function loader(element, load) {
  let calls = 0;
  return async function reload() {
    const call = ++calls;
    element.setAttribute("aria-busy", "true");
    let stopped = false;
    /** @type {Job} */
    const job = {
      show: (partial) => call === calls && patch(element, partial),
      stop: () => (stopped = true),
      stopped: () => stopped || call !== calls || !element.isConnected,
    };
    const content = await load(job).catch((error) =>
      [failure(error.message), inline(button("Try again", reload))]);
    if (call !== calls) return;
    element.removeAttribute("aria-busy");
    patch(element, content);
  };
}

/**
 * @param {string[]} cursors The cursors that led here; empty on the first page.
 * @param {string} next Empty on the last page.
 * @param {(cursors: string[]) => unknown} go
 */
export const pager = (cursors, next, go) =>
  (cursors.length > 0 || next !== "") && inline(
    button("Previous", () => go(cursors.slice(0, -1)),
      { disabled: !cursors.length }),
    muted(`Page ${cursors.length + 1}`),
    button("Next", () => go([...cursors, next]), { disabled: !next }));
