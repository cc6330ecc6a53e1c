// The frame around the pages: navigation, routing and the cluster's state.

import { ApiError } from "./api.js";
import { Feed } from "./cluster/feed.js";
import { healthOf } from "./cluster/health.js";
import { hasMajority, isUp } from "./cluster/model.js";
import { h, patch } from "./dom.js";
import { capital, clock, plural } from "./format.js";
import { icon } from "./icons.js";
import * as keys from "./keys/page.js";
import { brand } from "./login.js";
import * as doctor from "./pages/doctor.js";
import * as groups from "./pages/groups.js";
import * as nodes from "./pages/nodes.js";
import * as overview from "./pages/overview.js";
import { banner, noAccess } from "./pages/parts.js";
import * as slots from "./pages/slots.js";
import * as slow from "./pages/slow.js";
import * as top from "./pages/top.js";
import * as users from "./pages/users.js";
import { switchTheme } from "./theme.js";
import {
  badge, empty, failure, inline, muted, shellCommand, spread,
} from "./widgets.js";

/**
 * All pages are loaded up front, so navigation works after the node dies.
 * @type {{id: import("./icons.js").IconName, title: string, mount:
 *   (root: HTMLElement, context: import("./cluster/feed.js").Context) => void
 * }[]}
 */
const PAGES = [
  { id: "overview", title: "Overview", mount: overview.mount },
  { id: "nodes", title: "Nodes", mount: nodes.mount },
  { id: "groups", title: "Groups", mount: groups.mount },
  { id: "slots", title: "Slots", mount: slots.mount },
  { id: "keys", title: "Keys", mount: keys.mount },
  { id: "top", title: "Top", mount: top.mount },
  { id: "slow", title: "Slow log", mount: slow.mount },
  { id: "users", title: "Users", mount: users.mount },
  { id: "doctor", title: "Doctor", mount: doctor.mount },
];

/** @param {Feed} feed */
function summary({ cluster, error }) {
  if (error) return badge("bad", "Not live");
  if (!cluster) return null;
  const [tone, label] = healthOf(cluster);
  return [
    cluster.cluster &&
      muted(`Cluster ${cluster.cluster.slice(0, 8)} via node ${cluster.self}`),
    cluster.role && cluster.role !== "primary" &&
      badge("info", `${capital(cluster.role)}: read-only`),
    badge(tone, label),
  ];
}

/** Explains why the page is no longer updated. @param {Feed} feed */
function outage(feed) {
  const { cluster, error } = feed;
  if (!error) return null;
  if (!cluster?.cluster || (error instanceof ApiError && error.status))
    return failure(error);
  const { self } = cluster;
  const stopped = cluster.groups.filter((g) => !hasMajority(g, self)).length;
  return banner("bad",
    `Node ${self}, which serves this page, does not respond.`,
    h("p", {}, stopped
      ? `If it is down, ${plural(stopped, "group")} cannot form a majority.`
      : "Every group had a majority without it, so the cluster can continue.",
    ` This is the state at ${clock(Number(cluster.time_ms))}. Reconnecting…`),
    cluster.nodes.some((node) => isUp(node) && node.node !== self) &&
      shellCommand("Open the console of another node, or ask one directly",
        [...feed.cli(self), "status"]));
}

/** @param {string | null} user @param {() => unknown} logOut */
function account(user, logOut) {
  /**
   * @param {import("./icons.js").IconName} name @param {string} text
   * @param {() => unknown} onclick
   */
  const button = (name, text, onclick) => h("button",
    { "aria-label": text, onclick }, icon(name), h("span", {}, text));
  return h("div", { class: "account" },
    user && h("p", { title: "Your user" }, user),
    button("theme", "Switch theme", switchTheme),
    user && button("logout", "Log out", logOut));
}

/**
 * @param {import("./api.js").Session} session
 * @param {AbortSignal} signal Aborted when the session ends.
 * @param {() => Promise<void>} logOut
 */
export function showShell(session, signal, logOut) {
  const isAdmin = !session.users || session.rights.includes("admin");
  const mayOperate = isAdmin || session.rights.includes("operate");
  const feed = new Feed(session.user, isAdmin);
  const nav = h("nav", { "aria-label": "Pages" });
  const heading = h("h1", { tabindex: -1 });
  const state = inline();
  const alert = h("div", { class: "outage", role: "alert" });
  const content = h("div");
  let visit = new AbortController();

  function route() {
    const [path, ...query] = location.hash.slice(2).split("?");
    const current = path || (mayOperate ? "overview" : "keys");
    const page = PAGES.find(({ id }) => id === current);
    const params = new URLSearchParams(query.join("?"));
    const root = h("div", { class: "stack" });
    visit.abort();
    visit = new AbortController();
    patch(nav, PAGES.map(({ id, title }) => h("a",
      { href: `#/${id}`, "aria-current": id === current && "page" },
      icon(id), title)));
    heading.textContent = page?.title ?? "Not found";
    document.title = `${heading.textContent} · Coatcheck`;
    content.replaceChildren(root);
    if (!page) root.append(empty("No such page", "Choose one from the menu."));
    else if (!mayOperate && page.id !== "keys")
      root.append(noAccess(session, page.id));
    else page.mount(root, { signal: visit.signal, session, params, feed });
  }

  const tryLogOut = () => logOut().catch((error) =>
    content.replaceChildren(failure(`Could not log out: ${error.message}`)));
  document.body.replaceChildren(
    h("button", { class: "skip sr-only", onclick: () => heading.focus() },
      "Skip to content"),
    h("div", { class: "shell" },
      h("header", { class: "sidebar" },
        brand(), nav, account(session.user, tryLogOut)),
      h("main", { class: "stack" }, spread(heading, state), alert, content)));
  window.addEventListener("hashchange", () => {
    route();
    heading.focus();
    scrollTo(0, 0);
  }, { signal });
  signal.addEventListener("abort", () => visit.abort());
  feed.watch(signal, () => {
    patch(state, summary(feed));
    patch(alert, outage(feed));
    content.classList.toggle("stale", Boolean(feed.error));
  });
  if (mayOperate) feed.start(signal);
  route();
}
