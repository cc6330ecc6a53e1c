// The panel of the selected key: what all types have in common.

import { h } from "../dom.js";
import { duration } from "../format.js";
import {
  badge, empty, facts, failure, inline, loading, spread,
} from "../widgets.js";
import { loadBloom } from "./bloom.js";
import { toEscaped } from "./bytes.js";
import { loadCollection } from "./collection.js";
import { button, dialog, ttlInput } from "./forms.js";
import { loader } from "./paging.js";
import { renameKey } from "./rename.js";
import { loadString } from "./string.js";
import { BLOOM, COLLECTIONS, typeBadge } from "./types.js";

/** @typedef {import("../dom.js").Child} Child */

/**
 * The visible part of a collection.
 * @typedef {object} View
 * @property {string} search As the viewer typed it.
 * @property {boolean} reversed
 * @property {string[]} cursors See pager().
 */

/**
 * @typedef {object} OpenKey
 * @property {import("./keyspace.js").Keyspace} keyspace
 * @property {import("./bytes.js").Bytes} key
 * @property {View} view
 * @property {(view: Partial<View>) => unknown} go Without `cursors`, it goes
 *   to the first page.
 * @property {import("./paging.js").Job} job
 * @property {() => unknown} rename
 * @property {(...args: Parameters<typeof dialog>) => Promise<void>} change
 *   Opens a dialog, and reloads afterwards.
 */

/**
 * @typedef {object} Content
 * @property {Record<string, Child>} facts
 * @property {import("../dom.js").Leaf} action For viewers who may write.
 * @property {Child} body
 */

/** @param {OpenKey} open @param {number} remainingMs 0: no expiry. */
function expire({ keyspace, key, change }, remainingMs) {
  const ttl = ttlInput("Empty: never expires", remainingMs);
  return change("Set expiry", ttl.element, {
    verb: "Save",
    async submit() {
      // Saving the unedited, now outdated TTL would postpone the expiry.
      if (!ttl.edited()) return;
      const ms = ttl.read();
      await keyspace.run(ms ? ["PEXPIRE", key, ms] : ["PERSIST", key]);
    },
  });
}

/** @param {OpenKey} open */
const remove = ({ keyspace, key, change }) => change("Delete this key?",
  h("p", {}, h("code", {}, toEscaped(key, 200)),
    ` will be deleted from the keyspace ${keyspace.name}.`),
  { verb: "Delete", danger: true, submit: () => keyspace.run(["DEL", key]) });

/** @param {OpenKey} open @param {string} type @param {number} ttl */
async function render(open, type, ttl) {
  const end = Date.now() + ttl;
  const remaining = () => ttl < 0 ? 0 : Math.max(end - Date.now(), 1);
  /** @param {Content} content */
  const panel = (content) => [
    h("header", { class: "key-name" },
      typeBadge(type), h("h2", {}, toEscaped(open.key))),
    spread(
      facts({
        ...content.facts,
        Expires: ttl < 0 ? "Never" : `in ${duration(ttl)}`,
      }),
      inline(open.keyspace.mayWrite(open.key) ? [
        content.action,
        button("Rename", open.rename),
        button("Set expiry", () => expire(open, remaining())),
        button("Delete", () => remove(open), { class: "small danger" }),
      ] : badge("plain", "Read-only"))),
    h("div", { class: "stack tight key-content" }, content.body),
  ];
  const loaded = type in COLLECTIONS
    ? loadCollection(open, COLLECTIONS[type],
      (part) => open.job.show(panel(part)))
    : type === BLOOM ? loadBloom(open) : loadString(open, type);
  // Show a load error in place of the content, so that the key can still be
  // deleted.
  return panel(await loaded.catch((error) =>
    ({ facts: {}, action: null, body: failure(error.message) })));
}

/**
 * @param {OpenKey["keyspace"]} keyspace @param {OpenKey["key"]} key
 * @param {View} view The initial one.
 * @param {object} on
 * @param {() => Promise<unknown>} on.changed
 * @param {(key: OpenKey["key"]) => unknown} on.renamed
 * @param {() => unknown} on.moved Called when the view has changed.
 */
export function keyDetail(keyspace, key, view, on) {
  const element = h("div", { class: "stack", tabindex: -1 }, loading());
  let lastType = "";

  /** @type {Pick<OpenKey, "go" | "change" | "rename">} */
  const actions = {
    go(changes) {
      view = { ...view, cursors: [], ...changes };
      on.moved();
      return reload();
    },
    async change(...args) {
      await dialog(...args);
      await on.changed();
      if (document.activeElement === document.body) element.focus();
    },
    async rename() {
      const name = await renameKey(keyspace, key);
      return name === key ? on.changed() : on.renamed(name);
    },
  };

  const reload = loader(element, async (job) => {
    if (!key) return empty("No key selected", "Select a key to see its value.");
    const name = h("code", {}, toEscaped(key, 200));
    if (!keyspace.mayRead(key) && !keyspace.readableKeys.includes(key))
      return empty("You may not read this key", name);
    const [type, ttl] = await Promise.all(
      [keyspace.run(["TYPE", key]), keyspace.run(["PTTL", key])]);
    if (type !== lastType) view = { ...view, cursors: [] };
    lastType = type;
    if (type === "none") return empty("This key does not exist", name);
    return render({ ...actions, keyspace, key, view, job }, type, Number(ttl));
  });

  return { element, reload, view: () => view };
}
