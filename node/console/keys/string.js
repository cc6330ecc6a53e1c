// The content of a key that holds a string.

import { bytes } from "../format.js";
import { button, valueInput } from "./forms.js";
import { VALUE_MAX, valueView } from "./value.js";

export const CONFLICT = "Nothing was written, because this value has changed " +
  "since it was loaded. Cancel to see the current value.";

/**
 * @param {import("./detail.js").OpenKey} open
 * @returns {Promise<import("./detail.js").Content>}
 */
export async function loadString({ keyspace, key, change }) {
  const { value, size, etag } = await keyspace.get(key, VALUE_MAX);

  function edit() {
    const input = valueInput("Value", value);
    return change("Edit value", input.element, {
      verb: "Save",
      async submit() {
        if (input.read() === value) return;
        const saved = await keyspace.putIf(key, input.read(),
          { "If-Match": etag }, { keep_ttl: 1 });
        if (!saved) throw new Error(CONFLICT);
      },
    });
  }

  return {
    facts: { Size: bytes(size), Version: etag.replace(/\D/g, "") },
    action: size === value.length && button("Edit", edit),
    body: valueView(value, size, keyspace.keyUrl(key)),
  };
}
