// viewer.mjs - the steps that the tests of the cluster pages share.
import assert from "node:assert/strict";
import { call, eventually, login } from "./harness.mjs";

export const HOSTILE = `<img src=x onerror="alert('x')">$(false)`;

/** For each page, an element that appears once it has its data. */
export const PAGES = {
  Overview: ".changes li",
  Nodes: "article.node",
  Groups: ".replicas",
  Slots: ".ring path",
  Top: "section.card",
  "Slow log": "section.card",
  Users: "[aria-label=Roles] td",
  Doctor: "[aria-label=Findings] li",
};

export const button = (scope, name) =>
  scope.getByRole("button", { name, exact: true });

export const link = (page, name) =>
  page.getByRole("navigation").getByRole("link", { name });

export const sees = (scope, text) => scope.getByText(text).first().waitFor();

export const hasCount = (locator, count) =>
  eventually(async () => assert.equal(await locator.count(), count));

export async function logIn(page, { user, password }) {
  await page.getByLabel("User", { exact: true }).fill(user);
  await page.getByLabel("Password").fill(password);
  await page.keyboard.press("Enter");
}

export async function open(page) {
  await page.goto("/");
  if (login) await logIn(page, login);
  await page.getByRole("navigation").waitFor();
}

export async function visit(page, name) {
  await link(page, name).click();
  await page.getByRole("heading", { name, level: 1 }).waitFor();
  await page.locator(PAGES[name]).first().waitFor();
  assert.doesNotMatch(await page.locator("main").innerText(),
    /undefined|NaN|null|\[object/);
}

/** Waits until the page has drawn a new state of the cluster. */
export async function refreshed(page) {
  await page.waitForRequest("**/api/cluster");
  await page.waitForRequest("**/api/cluster");
}

export const command = (scope, purpose) => scope
  .locator(".shell-command", { hasText: purpose }).locator("code").first()
  .textContent();

export const paste = async (scope, purpose) =>
  call("shell", await command(scope, purpose));

/** Returns the commands that a page offers, such as "node drain". */
async function offers(page, name, query = "") {
  await visit(page, name);
  if (query) await page.goto(`${page.url()}?${query}`);
  await page.locator(PAGES[name]).first().waitFor();
  const lines = await page.locator(".shell-command code").allTextContents();
  return [...new Set(lines.map((line) =>
    line.match(/ -e \S+(?: --user \S+)? (\w+(?: [a-z]+)?)/)[1]))].sort();
}

export const offersOnly = (page, name, query, expected) => eventually(
  async () => assert.deepEqual(await offers(page, name, query), expected));
