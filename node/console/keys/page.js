// The key browser: connects the toolbar, the list, the selected key and the
// command box.

import { getJson, setParams } from "../api.js";
import { h, patch } from "../dom.js";
import { empty, failure, inline, loading, muted, select } from "../widgets.js";
import { bytesOrEmpty, toEscaped } from "./bytes.js";
import { commandBox } from "./command.js";
import { createKey } from "./create.js";
import { keyDetail } from "./detail.js";
import { filterControls, readFilters } from "./filters.js";
import { button } from "./forms.js";
import { Keyspace } from "./keyspace.js";
import { KeyList } from "./list.js";

/** The URL omits further and longer open folders, to limit its size. */
const SAVED_FOLDERS = 50;
const SAVED_FOLDER_BYTES = 1024;

/** @param {Keyspace} keyspace */
const readablePrefixes = (keyspace) =>
  keyspace.readable.length > 0 && !keyspace.mayRead("") && inline(
    muted("You may read the keys that start with"),
    keyspace.readable.map((prefix) => h("code", {}, toEscaped(prefix))),
    keyspace.readableKeys.length > 0 && muted("and the keys"),
    keyspace.readableKeys.map((key) => h("code", {}, toEscaped(key))));

/** Returns one line for each open folder. @param {KeyList} list */
const openFolders = ({ expanded }) =>
  [...expanded.keys()].filter((folder) => folder && expanded.get(folder))
    .filter((folder) => folder.length <= SAVED_FOLDER_BYTES)
    .slice(-SAVED_FOLDERS).map((folder) => toEscaped(folder)).join("\n");

/**
 * @param {Keyspace} keyspace @param {Node} chooser
 * @param {URLSearchParams} params
 */
function browse(keyspace, chooser, params) {
  const filters = readFilters(params);
  const list = new KeyList(keyspace, filters, { open, toggled: saveState });
  const panel =
    h("section", { class: "card key-detail", "aria-label": "Selected key" });
  /** @type {ReturnType<typeof keyDetail>} */
  let detail;

  function saveState() {
    if (!panel.isConnected) return;
    setParams({
      keyspace: keyspace.name,
      ...filters,
      open: openFolders(list),
      key: toEscaped(list.selected),
      search: detail.view().search,
      order: detail.view().reversed ? "reversed" : "",
    });
  }

  async function refresh() {
    await Promise.all([list.reload(), detail.reload()]);
  }

  /** @param {string} key */
  async function open(key, search = "", reversed = false) {
    list.select(key);
    detail = keyDetail(keyspace, key, { search, reversed, cursors: [] },
      { changed: refresh, renamed: reveal, moved: saveState });
    panel.replaceChildren(detail.element);
    saveState();
    await detail.reload();
    if (key) panel.scrollIntoView({ block: "nearest" });
  }

  /** Opens a key that the list does not have yet. @param {string} key */
  function reveal(key) {
    list.selected = key;
    list.reload(key);
    open(key);
    detail.element.focus();
  }

  async function create() {
    const key = await createKey(keyspace, bytesOrEmpty(filters.prefix));
    if (key) reveal(key);
    else list.reload();
  }

  for (const folder of params.get("open")?.split("\n") ?? [])
    list.expanded.set(bytesOrEmpty(folder), true);
  list.selected = bytesOrEmpty(params.get("key"));
  list.search();
  open(list.selected, params.get("search") ?? "",
    params.get("order") === "reversed");
  const controls = filterControls(filters, () => {
    list.search();
    saveState();
  });
  const element = h("div", { class: "stack" },
    h("div", { class: "toolbar" }, chooser, controls,
      button("Refresh", refresh, { class: null }),
      keyspace.writable.length + keyspace.writableKeys.length > 0 &&
        button("New key", create, { class: "primary" })),
    readablePrefixes(keyspace),
    h("div", { class: "key-panels" }, list.element, panel));
  return { element, keyspace, refresh };
}

/** @param {Keyspace[]} keyspaces @param {URLSearchParams} params */
function render(keyspaces, params) {
  if (!keyspaces.length)
    return h("div", { class: "card" }, empty("No access to keys",
      "Ask an administrator for a role that may read keys."));
  /** @param {string | null} name */
  const find = (name) => keyspaces.find((keyspace) => keyspace.name === name);
  const wanted = params.get("keyspace");
  const first = find(wanted) ?? find("default") ?? keyspaces[0];
  const missing = wanted && !find(wanted) &&
    failure(`The keyspace ${wanted} does not exist, or you have no access.`);
  const chooser = select("Keyspace",
    keyspaces.map(({ name }) => [name, name]), first.name, choose);
  let view = browse(first, chooser, missing ? new URLSearchParams() : params);

  /** @param {string} name */
  function choose(name) {
    const old = view.element;
    view = browse(find(name) ?? first, chooser, new URLSearchParams());
    old.replaceWith(view.element);
    chooser.control?.focus();
    setParams({ keyspace: name });
  }

  return h("div", { class: "stack keys" }, missing, view.element,
    commandBox(() => view.keyspace, () => view.refresh()));
}

/**
 * @param {HTMLElement} root @param {import("../api.js").PageContext} context
 */
export async function mount(root, context) {
  const { signal, params } = context;
  root.replaceChildren(loading());
  try {
    const { keyspaces } = await getJson("/console/api/keyspaces", signal);
    root.replaceChildren(render(
      Array.from(keyspaces, (row) => new Keyspace(row, signal)), params));
  } catch (error) {
    if (signal.aborted) return;
    patch(root, failure(error),
      inline(button("Try again", () => mount(root, context))));
  }
}
