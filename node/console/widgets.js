// The components that pages share.

import { ApiError } from "./api.js";
import { h } from "./dom.js";
import { capital, shellJoin } from "./format.js";

/** @typedef {import("./dom.js").Child} Child */

/** @param {string} tone ok, warn, bad, info or plain. @param {Child} text */
export const badge = (tone, text) =>
  h("span", { class: `badge ${tone}` }, text);

/** @param {string} tone */
export const dot = (tone) => h("span", { class: `dot ${tone}` });

/** @param {...Child} text */
export const muted = (...text) => h("span", { class: "muted" }, ...text);

/** @param {...Child} children */
export const inline = (...children) =>
  h("div", { class: "inline" }, ...children);

/** Puts children at both ends of a line. @param {...Child} children */
export const spread = (...children) =>
  h("div", { class: "inline spread" }, ...children);

/** @param {string} title @param {...Child} children */
export const card = (title, ...children) =>
  h("section",
    { class: "card stack tight", "aria-label": title, "data-key": title },
    h("h2", {}, title), ...children);

/** @param {string} label @param {Node} control */
export const field = (label, control) =>
  h("label", { class: "field" }, label, control);

/** @param {string} title @param {Child} [text] */
export const empty = (title, text) =>
  h("div", { class: "empty" }, h("strong", {}, title), text);

export const loading = () =>
  h("div", { class: "empty", role: "status" },
    h("div", { class: "spinner" }), "Loading…");

/** @param {unknown} error */
export function failure(error) {
  const message = error instanceof Error ? error.message : String(error);
  return h("div", { class: "notice bad", role: "alert", "data-key": "failure" },
    h("p", {}, capital(message)),
    error instanceof ApiError && error.maybeExecuted &&
      h("p", {}, "The request may have been executed, or may still be."));
}

/**
 * Renders the `quoted` parts of a message as code.
 * @param {string} text
 */
export const prose = (text) =>
  capital(text).split("`").map((part, i) => i % 2 ? h("code", {}, part) : part);

/** @param {Record<string, Child>} values By label; false is left out. */
export const facts = (values) =>
  h("dl", { class: "facts" },
    Object.entries(values).map(([label, value]) => value !== false &&
      h("div", {}, h("dt", {}, label), h("dd", {}, value))));

/**
 * @template T
 * @param {string} label @param {T[]} rows
 * @param {(row: T) => string | number} keyOf Identifies a row over time.
 * @param {[title: string, cell: (row: T) => Child, style?: string][]} columns
 */
export function table(label, rows, keyOf, columns) {
  const head = columns.map(([title, , style]) =>
    h("th", { scope: "col", class: style }, title));
  const body = rows.map((row) => h("tr", { "data-key": keyOf(row) },
    columns.map(([title, cell, style]) =>
      h("td", { class: style, "data-label": title }, cell(row)))));
  return h("div",
    { class: "scroll", role: "group", "aria-label": label, tabindex: 0 },
    h("table", { class: "records" },
      h("thead", {}, h("tr", {}, head)), h("tbody", {}, body)));
}

/**
 * @param {string} label @param {Record<string, string>} choices By value.
 * @param {string} chosen @param {(value: string) => void} choose
 */
export const segmented = (label, choices, chosen, choose) =>
  h("div", { class: "segmented", role: "group", "aria-label": label },
    Object.entries(choices).map(([value, text]) => h("button", {
      type: "button",
      "aria-pressed": String(value === chosen),
      onclick: () => choose(value),
    }, text)));

/**
 * @param {string} label @param {[value: string, text: string][]} choices
 * @param {string} chosen @param {(value: string) => void} choose
 */
export const select = (label, choices, chosen, choose) =>
  field(label, h("select", { onchange: (event) => choose(event.target.value) },
    choices.map(([value, text]) => h("option",
      { value, selected: value === chosen, "data-key": value }, text))));

/** @param {string} text */
function toast(text) {
  const element = h("div", { class: "toast", role: "alert" }, text);
  document.body.append(element);
  setTimeout(() => element.remove(), 2000);
}

/** @param {HTMLElement} button The button after the text to copy. */
async function copy(button) {
  const code = /** @type {Element} */ (button.previousElementSibling);
  try {
    await navigator.clipboard.writeText(code.textContent ?? "");
    toast("Copied");
  } catch {
    // Browsers offer the clipboard only with TLS or on loopback.
    getSelection()?.selectAllChildren(code);
    toast("The command is selected: copy it with your keyboard");
  }
}

/**
 * Text for the viewer to copy, already quoted.
 * @param {string} purpose @param {string} line @param {string} [key]
 */
export const shellLine = (purpose, line, key = purpose) =>
  h("div", { class: "shell-command", "data-key": key },
    h("p", { class: "muted" }, purpose),
    h("div", {}, h("code", {}, line), h("button", {
      class: "small",
      "aria-label": `Copy: ${purpose}`,
      onclick: (event) => copy(event.currentTarget),
    }, "Copy")));

/**
 * A command for the viewer to copy into a shell.
 * @param {string} purpose @param {(string | number)[]} words
 */
export const shellCommand = (purpose, words) =>
  shellLine(purpose, shellJoin(words));
