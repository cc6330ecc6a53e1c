// Users and roles.

import { ApiError } from "../api.js";
import { primaryObstacle } from "../cluster/actions.js";
import { h } from "../dom.js";
import { bytes, count, plural } from "../format.js";
import { fromField, hasField, toEscaped } from "../keys/bytes.js";
import { poll } from "../poll.js";
import {
  badge, card, empty, failure, field, inline, loading, muted, select,
  shellCommand, table,
} from "../widgets.js";
import {
  Choices, commandCard, live, noAccess, noCommands, operands,
} from "./parts.js";

/**
 * @typedef {{right: string, keyspace: string, prefix?: string,
 *   prefix_base64?: string, key?: string, key_base64?: string}} Rule
 * @typedef {{requests: number, bytes: number, connections: number}} Limits
 * @typedef {{name: string, enabled: boolean, admin: boolean, roles: string[],
 *   passwords: number, tokens: string[], rules: Rule[],
 *   commands?: string,
 *   channels?: {pattern?: string, pattern_base64?: string}[],
 *   limits?: Limits}} User
 * @typedef {{name: string, ready_made: boolean, users: number,
 *   rights: string[], rules: Rule[], commands?: string}} Role
 * @typedef {{users: User[], roles: Role[]}} Access
 * @typedef {import("../cluster/feed.js").Feed} Feed
 */

const ROWS_MAX = 100;

/** @param {Rule[]} rules */
const ruleList = (rules) => rules.length ? rules.map((rule) =>
  h("p", {}, muted(rule.right), " ", h("code", {}, `${rule.keyspace}/`,
    hasField(rule, "key") ? `${toEscaped(fromField(rule, "key"))} (exact)`
      : `${toEscaped(fromField(rule, "prefix"))}*`))) : "–";

/** @param {string[]} names */
const badges = (names) =>
  names.length ? inline(names.map((name) => badge("info", name))) : "–";

/** @param {{commands?: string}} owner a user or a role */
const commandRules = (owner) => owner.commands
  ? inline(owner.commands.split(" ").map((rule) => h("code", {}, rule))) : "–";

/** @param {User} user */
const channelList = ({ channels = [] }) => channels.map((rule) =>
  h("p", {}, muted("channels"), " ",
    h("code", {}, toEscaped(fromField(rule, "pattern")))));

/** @param {Limits} [limits] */
const limitList = (limits) => limits ? [
  limits.requests > 0 && h("p", {}, `${plural(limits.requests, "request")}/s`),
  limits.bytes > 0 && h("p", {}, `${bytes(limits.bytes)}/s`),
  limits.connections > 0 &&
    h("p", {}, plural(limits.connections, "connection")),
] : "–";

/** @param {User[]} users */
const userTable = (users) => table("Users", users, (u) => u.name, [
  ["Name", (u) => inline(h("strong", {}, u.name),
    u.admin && muted("administrator")), "wide"],
  ["State", (u) =>
    u.enabled ? badge("ok", "Enabled") : badge("plain", "Disabled")],
  ["Roles", (u) => badges(u.roles)],
  ["Credentials", (u) => [
    ...(u.passwords ? [plural(u.passwords, "password")] : []),
    ...u.tokens.map((label) => `token ${label}`),
  ].join(", ") || "–"],
  ["Own key rights", (u) => [ruleList(u.rules), channelList(u)].flat()],
  ["Limits per node", (u) => limitList(u.limits)],
  ["Own command rules", commandRules],
]);

/** @param {Role[]} roles */
const roleTable = (roles) => table("Roles", roles, (r) => r.name, [
  ["Name", (r) => inline(h("strong", {}, r.name),
    r.ready_made && muted("built in")), "wide"],
  ["Cluster rights", (r) => badges(r.rights)],
  ["Key rights", (r) =>
    r.rights.includes("admin") ? "All keys" : ruleList(r.rules)],
  ["Command rules", commandRules],
  ["Users", (r) => count(r.users), "num"],
]);

/**
 * @template {{name: string}} T
 * @param {T[]} items @param {string} search @param {(rows: T[]) => Node} draw
 */
function filtered(items, search, draw) {
  const rows = items.filter(({ name }) =>
    name.toLowerCase().includes(search.toLowerCase()));
  if (!rows.length) return empty("No name matches the search");
  return [draw(rows.slice(0, ROWS_MAX)), rows.length > ROWS_MAX &&
    muted(`Search to find the other ${count(rows.length - ROWS_MAX)}.`)];
}

/** @param {Feed} feed @param {Access} access @param {Choices} choices */
function commands(feed, { users, roles }, choices) {
  const name = choices.get("user") || "NAME";
  const role = roles.find((r) => r.name === choices.get("role"))?.name ??
    "reader";
  const user = users.find((u) => u.name === name);
  // The cluster keeps one enabled administrator.
  const last = user?.admin && user.enabled &&
    !users.some((u) => u !== user && u.admin && u.enabled);
  const needed = last && roles.every((r) => (r.name === role) ===
    (r.rights.includes("admin") && user.roles.includes(r.name)));
  /** @param {string} purpose @param {string} verb @param {...string} more */
  const command = (purpose, verb, ...more) => shellCommand(purpose,
    [...feed.cli(), "user", verb, ...operands(name, ...more)]);
  return commandCard(
    h("div", { class: "toolbar" },
      field("New or existing user",
        choices.input("user", { placeholder: "NAME" })),
      select("Role", roles.map((r) => [r.name, r.name]), role,
        (value) => choices.set("role", value))),
    user ? [
      user.roles.includes(role)
        ? !needed && command("Revoke the role", "revoke", role)
        : command("Grant the role", "grant", role),
      command("Set a new password", "password"),
      user.enabled ? !last && command("Disable the user", "disable")
        : command("Enable the user", "enable"),
    ] : shellCommand("Add the user",
      [...feed.cli(), "user", "add", "--role", role, ...operands(name)]));
}

/**
 * @param {Feed} feed @param {Access} access @param {Choices} choices
 * @param {string} why Why the users cannot be changed, or "".
 */
function view(feed, access, choices, why) {
  const search = choices.get("search");
  const roles = card("Roles", filtered(access.roles, search, roleTable));
  if (!access.users.length)
    return [h("div", { class: "card" },
      empty("This cluster has no users",
        "Once it has one, every client must log in. This cannot be undone."),
      !why && shellCommand("Add the first administrator",
        [...feed.cli(), "user", "add", "root", "--role", "admin"])), roles];
  return [
    h("div", { class: "toolbar" }, field("Search",
      choices.input("search", { placeholder: "User or role" }))),
    card("Users", filtered(access.users, search, userTable)),
    roles,
    why ? noCommands(why) : commands(feed, access, choices),
  ];
}

/**
 * @param {HTMLElement} root
 * @param {import("../cluster/feed.js").Context} context
 */
export function mount(root, context) {
  const { feed, params, session, signal } = context;
  const choices = new Choices(params, () => render());
  /** @type {import("../poll.js").Polled<Access>} */
  let access = {};
  const render = live(root, context, (cluster) => {
    const why = primaryObstacle(cluster, feed.isAdmin);
    const { data, error } = access;
    if (error instanceof ApiError && error.status === 403)
      return noAccess(session, "users");
    return [error && !feed.error && failure(error),
      data ? view(feed, data, choices, why) : !error && loading()];
  });
  poll(() => "/console/api/users", 5000, signal,
    (/** @type {typeof access} */ state) => {
      access = state;
      render();
    });
}
