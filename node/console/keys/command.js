// The command box: runs one Redis command at a time.

import { ApiError } from "../api.js";
import { h } from "../dom.js";
import { card, muted } from "../widgets.js";
import { splitCommand, toEscaped } from "./bytes.js";
import { VERBATIM, button, dialog } from "./forms.js";

const HISTORY_MAX = 50;
const LINES_MAX = 1000;
const OUTPUT_MAX = 64 << 10;

/** The commands that need a confirmation, and what they do. */
const DESTRUCTIVE = new Map([
  ["FLUSHALL", "deletes every key in every database"],
  ["FLUSHDB", "deletes every key in this keyspace"],
  ["SCRIPT FLUSH", "deletes all loaded scripts"],
  ["FUNCTION FLUSH", "deletes all function libraries"],
  ["FUNCTION DELETE", "deletes a function library"],
  ["FUNCTION RESTORE", "can replace function libraries"],
  ["ACL DELUSER", "deletes users"],
  ["ACL SETUSER", "changes a user's rights or passwords"],
  ["CLIENT KILL", "disconnects clients"],
  ["CONFIG SET", "changes the configuration"],
]);

/** The commands whose reply is a text of many lines. */
const PROSE = ["INFO", "CLIENT LIST", "CLUSTER INFO", "CLUSTER NODES"];

/**
 * Returns the command's name, both without and with a possible subcommand.
 * @param {string[]} args
 */
const namesOf = (args) =>
  [1, 2].map((n) => args.slice(0, n).join(" ").toUpperCase());

/** Formats like redis-cli. @param {any} reply @returns {Generator<string>} */
function* linesOf(reply) {
  if (reply === null) yield "(nil)";
  else if (reply === "OK") yield reply;
  else if (typeof reply === "string")
    yield `"${toEscaped(reply, OUTPUT_MAX).replaceAll('"', '\\"')}"`;
  else if (typeof reply !== "object") yield `(integer) ${reply}`;
  else if (!Array.isArray(reply)) yield `(error) ${reply.error}`;
  else if (!reply.length) yield "(empty array)";
  else for (const [i, item] of reply.entries()) {
    let label = `${i + 1}) `.padStart(String(reply.length).length + 2);
    for (const line of linesOf(item)) {
      yield label + line;
      label = " ".repeat(label.length);
    }
  }
}

/** @param {string[]} args @param {unknown} reply */
function formatReply(args, reply) {
  const prose = namesOf(args).some((name) => PROSE.includes(name));
  const lines = prose && typeof reply === "string"
    ? reply.split(/\r?\n/).map((line) => toEscaped(line)) : linesOf(reply);
  let text = "";
  let count = 0;
  for (const line of lines) {
    if (++count > LINES_MAX || text.length > OUTPUT_MAX)
      return `${text}(the rest is not shown)`;
    text += `${line}\n`;
  }
  return text.trimEnd();
}

/** @param {any} error */
function formatError(error) {
  const unknown = "The command may have been executed, or may still be.";
  if (error.name === "AbortError") return `Stopped waiting. ${unknown}`;
  const maybe = error instanceof ApiError && error.maybeExecuted;
  return `(error) ${error.message}${maybe ? ` ${unknown}` : ""}`;
}

/** @param {string[]} args @param {string} keyspace */
async function confirmed(args, keyspace) {
  const name = namesOf(args).find((name) => DESTRUCTIVE.has(name));
  return !name || dialog(`Run ${name}?`, [
    h("p", {}, `This command ${DESTRUCTIVE.get(name)}.`),
    name === "FLUSHDB" && h("p", {}, muted("Keyspace "), keyspace),
  ], { verb: `Run ${name}`, danger: true });
}

/**
 * Adds arrow-key history to `input`, and returns a function that records a
 * line. Lines may contain secrets, so they are kept only in memory.
 * @param {HTMLInputElement} input
 */
function attachHistory(input) {
  /** The line being typed, followed by the history, newest first. */
  let lines = [""];
  let at = 0;
  input.addEventListener("keydown", (event) => {
    const step = { ArrowUp: 1, ArrowDown: -1 }[event.key];
    if (!step || event.isComposing) return;
    event.preventDefault();
    if (at === 0) lines[0] = input.value;
    if (at + step in lines) input.value = lines[at += step];
  });
  return (/** @type {string} */ line) => {
    lines = ["", ...new Set([line, ...lines.slice(1, HISTORY_MAX)])];
    at = 0;
  };
}

/**
 * @param {() => import("./keyspace.js").Keyspace} current
 * @param {() => unknown} changed
 */
export function commandBox(current, changed) {
  const log = h("div", { class: "optional", role: "log", tabindex: 0 });
  const input = h("input", {
    ...VERBATIM,
    "aria-label": "Redis command",
    placeholder: 'SET greeting "hello world"',
    onpaste,
  });
  const remember = attachHistory(input);
  let waiting = new AbortController();
  const run = h("button", {}, "Run");
  const stop = button("Stop", () => (waiting.abort(), input.focus()),
    { class: "danger", hidden: true });

  /** @param {string} style @param {...import("../dom.js").Child} text */
  function print(style, ...text) {
    log.append(h("pre", { class: style }, ...text));
    if (log.children.length > 2 * HISTORY_MAX) log.firstChild?.remove();
    log.scrollTop = log.scrollHeight;
  }

  /**
   * Rejects a multi-line paste, which the input would join into one command.
   * @param {ClipboardEvent} event
   */
  function onpaste(event) {
    if (!event.clipboardData?.getData("text").trim().includes("\n")) return;
    event.preventDefault();
    print("reply bad", "(error) Paste one line at a time.");
  }

  /** @param {Event} event */
  async function onsubmit(event) {
    event.preventDefault();
    const line = input.value;
    const keyspace = current();
    if (!line.trim()) return;
    remember(line);
    input.value = "";
    input.focus();
    print("sent", muted(`${keyspace.name}> `), line.slice(0, OUTPUT_MAX));
    try {
      const args = splitCommand(line);
      if (!await confirmed(args, keyspace.name))
        return print("reply muted", "Not executed.");
      waiting = new AbortController();
      run.disabled = true;
      stop.hidden = false;
      const signal = AbortSignal.any([waiting.signal, keyspace.signal]);
      print("reply", formatReply(args, await keyspace.run(args, { signal })));
    } catch (error) {
      print("reply bad", formatError(error));
    }
    run.disabled = false;
    stop.hidden = true;
    input.scrollIntoView({ block: "nearest" });
    changed();
  }

  return card("Command", log,
    h("form", { class: "command-line", onsubmit }, input, stop, run));
}
