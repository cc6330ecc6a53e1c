// The dialog that creates a key. It never overwrites one.

import { h } from "../dom.js";
import { select } from "../widgets.js";
import { dialog, inputFor, lineInput, ttlInput } from "./forms.js";
import { BLOOM, COLLECTIONS, TYPE_NAMES, ifAbsent } from "./types.js";

/**
 * The types that a Redis command creates.
 * @type {Record<string,
 *   Pick<import("./types.js").Collection, "inputs" | "add">>}
 */
const BY_COMMAND = {
  ...COLLECTIONS,
  [BLOOM]: {
    inputs: ["Error rate (such as 0.01)", "Capacity"],
    add: (key, values) => ["BF.RESERVE", key, ...values],
  },
};

/**
 * Resolves to the new key, or to "" if the viewer cancels.
 * @param {import("./keyspace.js").Keyspace} keyspace @param {string} prefix
 */
export async function createKey(keyspace, prefix) {
  const name = lineInput("Key", keyspace.mayWrite(prefix)
    ? prefix : keyspace.writable[0] ?? keyspace.writableKeys[0]);
  const ttl = ttlInput("Empty: the keyspace's default");
  const content = h("div", { class: "stack" });
  /** Inputs are reused by label, so their text survives a change of type. */
  const inputs = new Map();
  let type = "string";
  let key = "";
  const labels = () => BY_COMMAND[type]?.inputs ?? ["Value"];

  /** @param {string} chosen */
  function choose(chosen) {
    type = chosen;
    for (const label of labels())
      if (!inputs.has(label)) inputs.set(label, inputFor(label));
    content.replaceChildren(...labels().map((l) => inputs.get(l).element));
  }

  async function submit() {
    key = name.read();
    if (!key) throw new Error("A key cannot be empty.");
    const values = labels().map((label) => inputs.get(label).read());
    const created = type in BY_COMMAND
      ? keyspace.run(ifAbsent(BY_COMMAND[type].add(key, values), ttl.read()))
      : keyspace.putIf(key, type, values[0], { "If-None-Match": "*" },
        { ttl_ms: ttl.read() });
    if (!await created) throw new Error("This key already exists.");
  }

  choose(type);
  const types = select("Type", Object.entries(TYPE_NAMES), type, choose);
  const done = await dialog("New key",
    [name.element, types, content, ttl.element], { verb: "Create", submit });
  return done ? key : "";
}
