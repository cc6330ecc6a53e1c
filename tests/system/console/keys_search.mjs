// keys_search.mjs - search and order inside collections.
import assert from "node:assert/strict";
import { eventually, run, screenshot } from "./harness.mjs";
import { KeysPage, button, redis, shows } from "./keys_page.mjs";

const NUMBERS = Array.from({ length: 620 }, (_, i) => String(1000 + i));
const firstRow = (keys) =>
  keys.rows.first().locator("td:not(.actions)").allTextContents();

async function search(keys, text) {
  await keys.detail.getByRole("searchbox").fill(text);
  await eventually(() => assert.equal(
    new URLSearchParams(keys.page.url()).get("search") ?? "", text));
}

async function numbers(keys) {
  const texts = await keys.allPages(keys.rows.locator("td:nth-last-child(2)"));
  return texts.map((text) => text.slice(-4));
}

/** Sparse matches precede dense ones, so batches grow and shrink. */
async function everyType(keys) {
  const expected = NUMBERS.filter((n) => /^1[34]/.test(n));
  for (const [type, descending, ascending] of [["hash"], ["set"],
    ["list", "Tail first", "Head first"],
    ["zset", "Highest first", "Lowest first"],
    ["stream", "Newest first", "Oldest first"]]) {
    await keys.open(type);
    await shows(keys.row(type), "620 items");
    await search(keys, "v1[34]*");
    if (!descending) assert.deepEqual((await numbers(keys)).sort(), expected);
    else {
      await button(keys.detail, descending).click();
      assert.deepEqual((await numbers(keys)).reverse(), expected);
      await button(keys.detail, ascending).click();
      assert.deepEqual(await numbers(keys), expected);
    }
    await search(keys, "absent");
    await shows(keys.detail, "0 found among 620");
  }
}

async function leaderboard(keys) {
  const { page } = keys;
  await keys.open("zset");
  await button(page, "Highest first").click();
  await keys.idle();
  assert.deepEqual(await firstRow(keys), ["1", "v1619", "1619"]);

  // The exact match appears while the first batch is still on its way.
  let release;
  const released = new Promise((resolve) => (release = resolve));
  await page.route("**/redis?*", async (route) => {
    if (route.request().postData().includes(btoa("ZREVRANGE"))) await released;
    await route.continue();
  });
  await search(keys, "v1001");
  await button(keys.detail, "Stop").click();
  assert.deepEqual(await firstRow(keys), ["619", "v1001", "1001"]);
  await screenshot(page, "keys-rank");
  release();
  await shows(keys.detail, "Stopped after 50");
  await button(keys.detail, "Next").click();
  await shows(keys.detail, "No more matches");
  await page.reload();
  await shows(keys.detail, "1 found among 620");
  await keys.change("Edit", { Score: "5000" });
  assert.deepEqual(await firstRow(keys), ["1", "v1001", "5000"]);
}

async function endOfList(keys) {
  await keys.open("list");
  await button(keys.page, "Tail first").click();
  await keys.idle();
  await keys.change("Edit", { Value: "edited" }, keys.rows.nth(1));
  assert.equal(await redis("LINDEX", "list", -2), "edited");
  await redis("RPUSH", "list", "appended");
  await button(keys.detail, "Next").click();
  await keys.idle();
  assert.deepEqual(await firstRow(keys), ["569", "v1569"]);
}

await run(async (page) => {
  await redis("EVAL", `for _, n in ipairs(ARGV) do
    redis.call('HSET', 'hash', n, 'v' .. n)
    redis.call('RPUSH', 'list', 'v' .. n)
    redis.call('SADD', 'set', 'v' .. n)
    redis.call('ZADD', 'zset', n, 'v' .. n)
    redis.call('XADD', 'stream', '*', 'n', 'v' .. n) end`, 0, ...NUMBERS);
  const keys = await KeysPage.visit(page);
  for (const step of [everyType, leaderboard, endOfList]) await step(keys);
});
