// The dialog that renames a key. It asks before it replaces another key.

import { h } from "../dom.js";
import { toEscaped } from "./bytes.js";
import { dialog, lineInput } from "./forms.js";

/** @typedef {import("./bytes.js").Bytes} Bytes */

/** @param {Bytes} key */
const confirmReplace = (key) => dialog("Replace the existing key?",
  h("p", {}, h("code", {}, toEscaped(key, 200)),
    " already exists. If you replace it, its value is lost."),
  { verb: "Replace", danger: true });

/**
 * Resolves to the key's name afterwards: the old one if the viewer cancels.
 * @param {import("./keyspace.js").Keyspace} keyspace @param {Bytes} key
 */
export async function renameKey(keyspace, key) {
  const input = lineInput("New name", key);

  /** @param {string} command @param {Bytes} name */
  const run = (command, name) => keyspace.run([command, key, name])
    .catch((error) => {
      if (error.message.includes("too much at once"))
        throw new Error("Nothing was renamed, because this key is too large " +
          "to move in one transaction.");
      if (error.message !== "ERR no such key") throw error;
      throw new Error("This key no longer exists.");
    });

  async function submit() {
    const name = input.read();
    if (!name) throw new Error("A key cannot be empty.");
    if (!keyspace.mayWrite(name))
      throw new Error("You may write only " + [
        ...keyspace.writable.map((prefix) =>
          `the keys that start with ${toEscaped(prefix)}`),
        ...keyspace.writableKeys.map((exact) => `the key ${toEscaped(exact)}`),
      ].join(" or "));
    if (name !== key && !await run("RENAMENX", name)) {
      if (!await confirmReplace(name))
        throw new Error("Nothing was renamed, because this name is taken.");
      await run("RENAME", name);
    }
    key = name;
  }

  await dialog("Rename key", input.element, { verb: "Rename", submit });
  return key;
}
