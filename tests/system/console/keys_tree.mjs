// keys_tree.mjs - the tree of prefixes, its filters, and renaming.
import assert from "node:assert/strict";
import { allow, fitsWidth, run, screenshot } from "./harness.mjs";
import { KeysPage, button, redis, shows } from "./keys_page.mjs";

const ROOT = ["<b>x</b>:", "cache:", "user:", "\\xff\\x00:", "img/a.png"];

async function folders(keys) {
  const { page } = keys;
  await keys.lists(ROOT);
  assert.match(await keys.list.textContent(), /1 key shown$/);
  await keys.row("cache:").focus();
  for (const [key, focused] of [["End", ROOT[4]], ["ArrowUp", ROOT[3]],
    ["ArrowUp", "user:"], ["ArrowRight", "user:"], ["ArrowDown", "user:1:"],
    ["Enter", "user:1:"], ["ArrowRight", "user:1:cart"], [" ", "user:1:cart"],
    ["ArrowLeft", "user:1:"]]) {
    await page.keyboard.press(key);
    await keys.idle();
    assert.equal(await page.locator(":focus").getAttribute("title"), focused);
  }
  await page.reload();
  await keys.lists([...ROOT.slice(0, 3), "1:", "cart", "name", "2:", "user:",
    ...ROOT.slice(3)]);
  await shows(keys.rows, "coat");
  await shows(keys.row("user:1:cart"), "2 items");
  assert.match(await keys.row("user:1:name").textContent(), /3 B2 d 0 h$/);
  await screenshot(page, "keys-tree");
  await keys.row("user:").first().press("ArrowLeft");
  await keys.lists(ROOT);

  allow(/status of 502/);
  await page.route("**/v1/kv?*",
    (route) => route.fulfill({ status: 502, body: "proxy" }), { times: 1 });
  await keys.open(ROOT[3]);
  await keys.list.getByText("Try again: HTTP 502").click();
  await keys.lists([...ROOT.slice(0, 4), "*", ROOT[4]]);
}

async function filters(keys) {
  const { page } = keys;
  await page.getByLabel("Pattern").fill("*.p?g");
  await page.getByLabel("Delimiter").fill("/");
  await keys.lists(["img/", "a.png"]);
  await button(page, "Flat").click();
  for (const [pattern, ...names] of [["\\xff\\x00", "\\xff\\x00:*"], ["["],
    ["\\*", "\\xff\\x00:*"], ["user:[12]:c*", "user:1:cart", "user:2:cart"]]) {
    await page.getByLabel("Pattern").fill(pattern);
    await keys.lists(names);
  }
  await page.getByLabel("Type").selectOption("list");
  await page.reload();
  await keys.lists(["user:2:cart"]);
}

/** The node answers as if its time budget ended after each key. */
async function longSearch(keys) {
  const { page } = keys;
  let requests = 0;
  await page.route("**/v1/kv?*", (route) => ++requests === 4 || route.continue(
    { url: route.request().url().replace(/limit=\d+/, "limit=1") }));
  await page.goto("/console/#/keys?view=flat&pattern=cache:10?");
  await shows(keys.list, "3 keys shown, not all from one moment");
  await button(keys.list, "Stop").click();
  assert.equal((await keys.names()).length, 3);
  await keys.list.getByText("Continue the search").click();
  await keys.lists(Array.from({ length: 10 }, (_, i) => `cache:10${i}`));
  await page.unroute("**/v1/kv?*");
}

async function rename(keys) {
  const { page } = keys;
  await page.goto("/console/#/keys?key=user:1:name");
  const expiry = await redis("PEXPIRETIME", "user:1:name");
  await keys.refused("cannot be empty", "Rename", { New: "" });
  await keys.change("Rename");
  await keys.change("Rename", { New: "user:2:\\xfe" });
  assert.equal(await redis("PEXPIRETIME", "user:2:\xfe"), expiry);
  assert.equal(
    await keys.row("user:2:\\xfe").getAttribute("aria-selected"), "true");

  await button(page, "Rename").click();
  await keys.submit({ New: "img/a.png" });
  await shows(page, "Replace the existing key?");
  await page.keyboard.press("Enter");
  await shows(keys.dialog, "Nothing was renamed");
  assert.equal(await redis("GET", "img/a.png"), "png");
  await keys.submit();
  await button(page, "Replace").click();
  await keys.idle();
  assert.deepEqual(
    await redis("MGET", "img/a.png", "user:2:\xfe"), ["Ann", null]);

  allow(/status of 400/);
  await redis("DEL", "img/a.png");
  await keys.refused("no longer exists", "Rename", { New: "other" });
}

/** Folders after many keys are listed at once, and only once. */
async function laterFolders(keys) {
  const names = Array.from({ length: 150 }, (_, i) => `[m${100 + i}`);
  await redis("MSET", ...["[a:1", ...names, "[z:1"].flatMap((k) => [k, ""]));
  for (const pattern of ["", "*"]) {
    await keys.page.goto(`/console/#/keys?prefix=[&pattern=${pattern}`);
    await keys.lists(["[a:", "[z:", ...names.slice(0, 99)]);
    await keys.list.getByText("Show more").click();
    await keys.lists(["[a:", "[z:", ...names]);
  }
}

await run(async (page) => {
  await redis("EVAL",
    "for i = 1, 500 do redis.call('SET', 'cache:' .. i, i) end", 0);
  await redis("MSET", "<b>x</b>:1", "", "\xff\0:*", "", "img/a.png", "png",
    "user:", "a key with the name of its folder");
  await redis("SET", "user:1:name", "Ann", "EX", 49 * 3600 - 60);
  await redis("HSET", "user:1:cart", "coat", 1, "hat", 2);
  await redis("RPUSH", "user:2:cart", "scarf");
  const keys = await KeysPage.visit(page);
  for (const step of [folders, filters, longSearch, laterFolders, rename])
    await step(keys);
  await page.setViewportSize({ width: 360, height: 740 });
  await fitsWidth(page);
});
