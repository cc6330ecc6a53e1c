// keys_retry.mjs - requests that are delayed, refused or left unanswered.
import assert from "node:assert/strict";
import { allow, run } from "./harness.mjs";
import { KeysPage, redis, shows } from "./keys_page.mjs";

const REDIS = "**/redis?*";
const refuse = (status, error) => (route) =>
  route.fulfill({ status, json: { error } });

async function loseReply(route) {
  await route.fetch();
  await route.abort();
}

await run(async (page) => {
  const next = (url, ...handlers) => page.route(url,
    (route) => handlers.shift()(route), { times: handlers.length });
  allow(/net::ERR_FAILED|status of (400|429|50[34])/);
  await redis("RPUSH", "list", "a");
  await redis("XADD", "stream", "*", "a", 1);

  const lengths = new Promise((hold) => next("**/redis/pipeline?*", hold));
  await next("**/v1/kv?*", refuse(429, { code: "BUSY", message: "limit" }));
  const keys = await KeysPage.visit(page);
  await shows(keys.list, "2 keys shown");
  await (await lengths).continue();
  await shows(keys.row("stream"), "1 item");

  await next(REDIS, refuse(429, "TRYAGAIN limit"));
  await keys.open("list");
  await next(REDIS, loseReply);
  await keys.change("Add element", { Value: "b" });
  await next(REDIS, loseReply);
  await keys.change("Rename", { New: "renamed" });
  await keys.lists(["renamed", "stream"]);
  assert.deepEqual(await redis("LRANGE", "renamed", 0, -1), ["a", "b"]);

  await next(REDIS, loseReply, refuse(503, "TRYAGAIN no leader"));
  await keys.refused("may have been executed", "Add element");
  await next(REDIS, refuse(504, "UNKNOWN timeout"));
  await keys.refused("may have been executed", "Add element");
  await next(REDIS, refuse(400,
    "ERR not executed: it would read, write or return too much at once"));
  await keys.refused("too large to move", "Rename", { New: "other" });
});
