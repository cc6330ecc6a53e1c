// keys_view.mjs - views, paging, large data, the keyboard and small screens.
import assert from "node:assert/strict";
import { statSync } from "node:fs";
import {
  allow, call, eventually, fitsWidth, run, screenshot,
} from "./harness.mjs";
import { KeysPage, button, redis, shows } from "./keys_page.mjs";

const NUMBERS = Array.from({ length: 230 }, (_, i) => String(1000 + i));

async function appearance(keys) {
  const { page } = keys;
  await keys.open("cart:1042");
  await shows(keys.value, '"id": 9007199254740993');
  await keys.command("ZRANGE leaderboard 0 1");
  await screenshot(page, "keys-string");
  await button(page, "Hex").click();
  await shows(keys.value, "7b 22 69 64");

  await keys.list.getByRole("treeitem").first().focus();
  for (const key of ["End", "Home", "ArrowDown", "Enter"])
    await page.keyboard.press(key);
  await shows(keys.detail, "billing");
  await page.emulateMedia({ colorScheme: "dark" });
  await screenshot(page, "keys-stream-dark");
  await button(page, "Add entry").press("Enter");
  await screenshot(page, "keys-dialog-dark");
  await page.keyboard.press("Escape");
  await keys.idle();
  assert.equal(await page.locator(":focus").textContent(), "Add entry");

  const wide = page.viewportSize();
  await page.emulateMedia({ colorScheme: "light" });
  await page.setViewportSize({ width: 360, height: 740 });
  for (const name of await keys.names()) {
    await keys.open(name);
    await fitsWidth(page);
  }
  await screenshot(page, "keys-phone");
  await page.setViewportSize(wide);
}

async function search(keys, prefix) {
  await keys.page.getByLabel("Prefix").fill(prefix);
  await eventually(async () =>
    assert.ok((await keys.names())[0].startsWith(prefix)));
}

async function paging(keys) {
  await redis("EVAL", `for _, n in ipairs(ARGV) do
    redis.call('SET', n, n)
    redis.call('HSET', 'many:hash', n, n)
    redis.call('RPUSH', 'many:list', n)
    redis.call('SADD', 'many:set', n)
    redis.call('ZADD', 'many:zset', n, n)
    redis.call('XADD', 'many:stream', '*', 'n', n) end`, 0, ...NUMBERS);
  await search(keys, "1");
  for (const shown of [100, 200]) {
    assert.deepEqual(await keys.names(), NUMBERS.slice(0, shown));
    await keys.list.getByText("Show more").click();
  }
  assert.deepEqual(await keys.names(), NUMBERS);
  await button(keys.page, "Refresh").click();
  assert.deepEqual(await keys.names(), NUMBERS);

  await search(keys, "many:");
  for (const type of ["hash", "list", "set", "zset", "stream"]) {
    await keys.open(`many:${type}`);
    const cells = keys.rows.locator("td:nth-last-child(2)");
    const texts = await keys.allPages(cells);
    assert.deepEqual(texts.map((text) => text.slice(-4)).sort(), NUMBERS);
  }
  await screenshot(keys.page, "keys-paged");
}

async function downloadedSize(page) {
  const [download] = await Promise.all(
    [page.waitForEvent("download"), button(page, "Download").click()]);
  return statSync(await download.path()).size;
}

async function largeValues(keys) {
  const { page } = keys;
  await redis("SETRANGE", "big:string", (16 << 20) - 1, "x");
  await redis("RPUSH", "big:list", "x".repeat(4 << 20), "small");
  await redis("SET", "big:".padEnd(65535, "\xff"), "of the longest key");
  await search(keys, "big:");
  await keys.list.getByRole("treeitem").last().click();
  await shows(keys.value, "of the longest key");
  await keys.open("big:string");
  await shows(keys.detail, "first 128 KiB of 16 MiB");
  await screenshot(page, "keys-large");
  assert.equal(await button(page, "Edit").count(), 0);
  assert.equal(await downloadedSize(page), 16 << 20);

  await keys.open("big:list");
  await button(page, "View").click();
  assert.equal(await downloadedSize(page), 4 << 20);
  await button(page, "Close").click();
  assert.deepEqual(
    await keys.allPages(keys.rows.locator(".cell-value")),
    [`${"x".repeat(160)}…`, "small"]);
}

await run(async (page) => {
  await redis("SET", "cart:1042", '{"id":9007199254740993,"customer":"Ann",' +
    '"items":[{"sku":"coat-42","price":129.90}],"coupons":[],"paid":false}',
  "EX", 7200);
  for (const event of ["placed", "paid", "shipped"])
    await redis("XADD", "events:orders", "*", "order", 1042, "event", event);
  await redis("XGROUP", "CREATE", "events:orders", "billing", 0);
  await redis("ZADD", "leaderboard", 310, "ann", 275, "bob");
  await redis("RPUSH", "queue:mail", "welcome", "receipt");
  await redis("SADD", "tags:coat-42", "wool", "winter");
  await redis("PFADD", `unique-visitors:${"0f3a".repeat(30)}`, "ann");
  await redis("HSET", "user:7", "name", "Ann", "email", "ann@example.com");
  const keys = await KeysPage.visit(page);
  await button(page, "Flat").click();
  for (const step of [appearance, paging, largeValues]) await step(keys);

  allow(/net::ERR_/);
  await call("kill");
  await button(page, "Refresh").click();
  await shows(keys.list, "does not respond");
  assert.match(await keys.command("INCR n"), /may have been executed/);
});
