// The content of a key that holds a Bloom filter.

import { h } from "../dom.js";
import { bytes, count } from "../format.js";
import { pairs } from "./types.js";

/**
 * @param {import("./detail.js").OpenKey} open
 * @returns {Promise<import("./detail.js").Content>}
 */
export async function loadBloom({ keyspace, key }) {
  const info = Object.fromEntries(pairs(await keyspace.run(["BF.INFO", key])));
  return {
    facts: {
      Items: count(info["Number of items inserted"]),
      Capacity: count(info.Capacity),
      Size: bytes(info.Size),
      Layers: count(info["Number of filters"]),
      Expansion: String(info["Expansion rate"] || "None"),
    },
    action: null,
    body: h("p", { class: "notice info" },
      "A Bloom filter cannot list its items. To test or add one, run " +
      "BF.EXISTS or BF.ADD in the command box."),
  };
}
