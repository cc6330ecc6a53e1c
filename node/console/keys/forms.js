// Dialogs, and the inputs for bytes and times.

import { h, patch } from "../dom.js";
import { failure, field, segmented, spread } from "../widgets.js";
import {
  fromEscaped, fromHex, fromText, toEscaped, toHex, toText,
} from "./bytes.js";

/** @typedef {import("./bytes.js").Bytes} Bytes */
/** @typedef {import("../dom.js").Child} Child */
/** @typedef {{element: HTMLElement, read: () => Bytes}} Input */

const TYPING_MS = 200;

/** The attributes of an input that the browser must not correct. */
export const VERBATIM = {
  class: "mono",
  autocapitalize: "none",
  autocomplete: "off",
  autocorrect: "off",
  spellcheck: "false",
};

/** @param {string} text @param {() => unknown} action */
export const button = (text, action, attributes = {}) =>
  h("button", {
    type: "button", class: "small", onclick: () => action(), ...attributes,
  }, text);

/**
 * Opens a modal form. If `submit` throws, the form stays open and shows the
 * error. Resolves on closing, to whether `submit` succeeded.
 * @param {string} title @param {Child} content
 * @param {{verb: string, submit?: () => unknown, danger?: boolean}} [action]
 * @returns {Promise<boolean>}
 */
export function dialog(title, content, action) {
  const message = h("div", { class: "optional" });
  const accept = h("button",
    { class: action?.danger ? "danger" : "primary" }, action?.verb);
  const cancel = button(action ? "Cancel" : "Close", () => box.close(),
    { class: null });

  /** @param {Event} event */
  async function onsubmit(event) {
    event.preventDefault();
    accept.disabled = cancel.disabled = true;
    patch(message);
    try {
      await action?.submit?.();
      box.close("done");
    } catch (error) {
      // Omit the script location: the script is ours, not the user's.
      if (error instanceof Error)
        error.message = error.message.replace(/ script: \w+, on @.*/, "");
      patch(message, failure(error));
      accept.disabled = cancel.disabled = false;
      accept.focus();
    }
  }

  const box = h("dialog", {
    "aria-label": title,
    oncancel: (event) => cancel.disabled && event.preventDefault(),
  }, h("form", { class: "stack", onsubmit },
    h("h2", {}, title), content, message,
    h("div", { class: "inline actions" }, cancel, action && accept)));
  // The dialog is a child of the page, so navigating away removes it.
  document.querySelector(".keys")?.append(box);
  box.showModal();
  const first = box.querySelector("input, textarea");
  (first instanceof HTMLElement ? first : cancel).focus();
  return new Promise((resolve) => box.addEventListener("close", () => {
    box.remove();
    resolve(box.returnValue === "done");
  }));
}

/**
 * Creates a single-line input that accepts backslash escapes.
 * @param {string} label @returns {Input}
 */
export function lineInput(label, bytes = "") {
  const input = h("input", { ...VERBATIM, value: toEscaped(bytes) });
  return { element: field(label, input), read: () => fromEscaped(input.value) };
}

/** @type {WeakMap<HTMLInputElement, number>} */
const typingTimers = new WeakMap();

/**
 * Creates an input that reports its text when the viewer pauses typing.
 * @param {import("../dom.js").Attributes} attributes
 * @param {(text: string) => unknown} search
 */
export const searchInput = (attributes, search) => h("input", {
  ...VERBATIM,
  type: "search",
  ...attributes,
  oninput({ target }) {
    clearTimeout(typingTimers.get(target));
    typingTimers.set(target,
      setTimeout(() => target.isConnected && search(target.value), TYPING_MS));
  },
});

/**
 * Returns the bytes as text, or null if a textarea would not preserve them.
 * For example, it turns CR into LF.
 * @param {Bytes} bytes
 */
const toPlain = (bytes) =>
  /[^\t\n -~\x80-\xff]/.test(bytes) ? null : toText(bytes);

/**
 * @type {Record<string, {show: (bytes: Bytes) => string | null,
 *   parse: (text: string) => Bytes}>}
 */
const NOTATIONS = {
  text: { show: toPlain, parse: fromText },
  escaped: { show: toEscaped, parse: fromEscaped },
  hex: { show: toHex, parse: fromHex },
};

/**
 * Creates an editor for a value as text, escaped text or hex.
 * @param {string} label @returns {Input}
 */
export function valueInput(label, bytes = "") {
  const rows = Math.max(bytes.split("\n", 20).length, 8);
  const area = h("textarea", { ...VERBATIM, rows, "aria-label": label });
  const head = h("div");
  let notation = "text";
  const read = () => NOTATIONS[notation].parse(area.value);

  /** @param {string} wanted */
  function choose(wanted, source = read) {
    let problem;
    try {
      const text = NOTATIONS[wanted].show(source());
      if (text === null) throw new Error("These bytes are not plain text.");
      area.value = text;
      notation = wanted;
    } catch (error) {
      problem = failure(error);
    }
    const names = { text: "Text", escaped: "Escaped", hex: "Hex" };
    patch(head, spread(label, segmented("Notation", names, notation, choose)),
      problem);
  }

  const fallback = toText(bytes) === null ? "hex" : "escaped";
  choose(toPlain(bytes) === null ? fallback : "text", () => bytes);
  return { element: h("div", { class: "field" }, head, area), read };
}

/**
 * Creates the right kind of input for the column `label`.
 * @param {string} label
 */
export const inputFor = (label, bytes = "") =>
  (label === "Value" ? valueInput : lineInput)(label, bytes);

/**
 * Creates a TTL input. Its read() returns milliseconds, or 0 if it is empty.
 * @param {string} placeholder @param {number} initialMs Shown if positive.
 */
export function ttlInput(placeholder, initialMs = 0) {
  /** @type {Record<string, number>} */
  const units = { ms: 1, s: 1e3, m: 6e4, min: 6e4, h: 36e5, d: 864e5 };
  const value = initialMs > 0 ? `${Math.ceil(initialMs / 1e3)}s` : "";
  let edited = false;
  const input = h("input",
    { ...VERBATIM, placeholder, value, oninput: () => (edited = true) });

  function read() {
    const text = input.value.trim();
    if (!text) return 0;
    const [, number, unit] = /^([\d.]+) *([a-z]*)$/.exec(text) ?? [];
    const ms = Math.round(Number(number) * units[unit || "s"]);
    if (ms > 0 && Number.isSafeInteger(ms)) return ms;
    throw new Error("Enter a time to live such as 90s, 15m, 12h or 7d.");
  }

  const element = field("Time to live (seconds, or 15m, 12h, 7d)", input);
  return { element, read, edited: () => edited };
}
