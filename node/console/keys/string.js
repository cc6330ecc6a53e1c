// The content of a key that holds a string or a JSON document.

import { bytes } from "../format.js";
import { button, valueInput } from "./forms.js";
import { DOCUMENT } from "./types.js";
import { VALUE_MAX, valueView } from "./value.js";

export const CONFLICT = "Nothing was written, because this value has changed " +
  "since it was loaded. Cancel to see the current value.";

/**
 * @param {import("./detail.js").OpenKey} open @param {string} type
 * @returns {Promise<import("./detail.js").Content>}
 */
export async function loadString({ keyspace, key, change }, type) {
  const { value, size, etag } = await keyspace.get(key, type, VALUE_MAX);
  const whole = size === value.length;
  // If the indented text is newer than `etag`, saving reports a conflict.
  const text = type === DOCUMENT && whole && keyspace.mayWrite(key) &&
    await keyspace.indented(key, 8 * VALUE_MAX).catch(() => null) || value;

  function edit() {
    const input = valueInput("Value", text);
    return change("Edit value", input.element, {
      verb: "Save",
      async submit() {
        if (input.read() === text) return;
        const saved = await keyspace.putIf(key, type, input.read(),
          { "If-Match": etag }, { keep_ttl: 1 });
        if (!saved) throw new Error(CONFLICT);
      },
    });
  }

  return {
    facts: { Size: bytes(size), Version: etag.replace(/\D/g, "") },
    action: whole && button("Edit", edit),
    body: valueView(value, size, keyspace.keyUrl(key, type)),
  };
}
