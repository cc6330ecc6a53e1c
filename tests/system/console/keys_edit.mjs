// keys_edit.mjs - creates, edits, expires and deletes keys of every type.
import assert from "node:assert/strict";
import { allow, run } from "./harness.mjs";
import { KeysPage, button, redis, shows } from "./keys_page.mjs";

const HTML = `<img src=x onerror="alert('x')">&amp;`;
const ALL_BYTES = String.fromCharCode(...Array(256).keys());
const holds = async (command, expected) =>
  assert.deepEqual(await redis(...command.split(" ")), expected);

async function strings(keys) {
  await keys.change("New key", { Key: "s", Value: HTML, Time: "2h" });
  assert.equal(await keys.value.textContent(), HTML);
  const expiry = await redis("PEXPIRETIME", "s");
  assert.ok(expiry > 0);
  await keys.change("Edit", { Value: "é\n" });
  await holds("GET s", "\xc3\xa9\n");
  await button(keys.page, "Set expiry").click();
  assert.match(await keys.dialog.getByRole("textbox").inputValue(), /^\d{4}s$/);
  await keys.submit();
  await keys.idle();
  await holds("PEXPIRETIME s", expiry);

  allow(/status of 412/);
  await redis("SET", "s", "theirs");
  await keys.refused("has changed", "Edit", { Value: "mine" });
  await keys.refused("already exists", "New key", { Key: "s" });
  await keys.refused("already exists", "New key", { Key: "s", Type: "set" });
  await keys.refused("such as 90s", "Set expiry", { Time: "0" });
  assert.equal(await keys.value.textContent(), "theirs");
  await keys.change("Set expiry", { Time: "1.5d" });
  assert.equal(Math.round(await redis("TTL", "s") / 3600), 36);
  await keys.change("Set expiry", { Time: "" });
  await holds("TTL s", -1);
  await keys.change("Delete");
  await shows(keys.detail, "does not exist");
  await holds("DBSIZE", 0);
}

async function exactBytes(keys) {
  for (const [name, key, value] of [
    ["..", "..", "a\r\nb\r"],
    ["\\x00\\xff/ +%2f?#\\r\\n\\\\", "\0\xff/ +%2f?#\r\n\\", ALL_BYTES],
    [HTML, HTML, "\xef\xbb\xbf\n byte order mark "],
  ]) {
    await keys.change("New key", { Key: name });
    assert.equal(await redis("GETSET", key, value), "");
    await keys.page.reload();
    assert.deepEqual(await keys.names(), [name]);
    assert.equal(await keys.detail.locator("h2").textContent(), name);
    await button(keys.page, "Edit").click();
    for (const notation of ["Escaped", "Hex", "Text"])
      await button(keys.dialog, notation).click();
    await keys.submit();
    await keys.idle();
    assert.equal(await redis("GET", key), value);
    await keys.change("Delete");
  }
  await holds("DBSIZE", 0);
}

async function hash(keys) {
  await keys.change("New key",
    { Key: "h", Type: "hash", Field: "\\xff", Value: "1" });
  await redis("HPEXPIREAT", "h", 4e12 + 1, "FIELDS", 1, "\xff");
  await keys.change("Edit", { Value: HTML });
  await shows(keys.rows, HTML);
  await holds("HPEXPIRETIME h FIELDS 1 \xff", [4e12 + 1]);
  await redis("HSET", "h", "\xff", "theirs");
  await keys.refused("has changed", "Edit", { Value: "mine" });
  await keys.refused("already exists", "Add field", { Field: "\\xff" });
  await keys.change("Add field", { Field: "a", Value: "OK" });
  await keys.change("Remove", {}, keys.rows.filter({ hasText: "theirs" }));
  await holds("HGETALL h", ["a", "OK"]);
}

async function list(keys) {
  await keys.change("New key", { Key: "l", Type: "list", Value: "a" });
  await redis("RPUSH", "l", "b");
  await keys.change("Add element", { Value: "a" });
  await redis("LPUSH", "l", "shifted");
  await keys.refused("has changed", "Remove", {}, keys.rows.nth(2));
  await keys.change("Remove", {}, keys.rows.nth(3));
  await keys.change("Edit", { Value: "c" }, keys.rows.nth(0));
  await holds("LRANGE l 0 -1", ["c", "a", "b"]);
  allow(/status of 504/);
  await keys.page.route("**/redis?*",
    (route) => route.fulfill({ status: 504, body: "proxy" }), { times: 3 });
  await keys.refused("may have been executed", "Add element");
  await redis("DEL", "l");
  await keys.refused("no longer exists", "Add element");
  await holds("EXISTS l", 0);
}

async function sets(keys) {
  await keys.change("New key",
    { Key: "t", Type: "set", Member: "a", Time: "1d" });
  await keys.change("Edit");
  await keys.change("Edit", { Member: "b\\r\\n" });
  await keys.change("Add member", { Member: "c" });
  allow(/status of 400/);
  await keys.refused("exists", "Edit", { Member: "c" }, keys.rows.nth(0));
  await keys.change("Remove", {}, keys.rows.nth(1));
  await holds("SMEMBERS t", ["b\r\n"]);
  assert.ok(await redis("TTL", "t") > 0);

  await keys.change("New key",
    { Key: "z", Type: "zset", Member: "a", Score: "0.1" });
  await keys.refused(/not a valid float$/, "Edit", { Score: "high" });
  await keys.change("Edit", { Score: "2.5" });
  await keys.change("Add member", { Member: "b", Score: "-inf" });
  await keys.change("Remove", {}, keys.rows.nth(0));
  await holds("ZRANGE z 0 -1 WITHSCORES", ["a", "2.5"]);
}

async function stream(keys) {
  await keys.change("New key",
    { Key: "x", Type: "stream", Field: "f", Value: "old" });
  await keys.change("Add entry", { Field: HTML, Value: "new" });
  await keys.change("Remove", {}, keys.rows.nth(1));
  const entries = await redis("XRANGE", "x", "-", "+");
  assert.deepEqual(entries.map((entry) => entry[1]), [[HTML, "new"]]);
  await button(keys.rows, "View").click();
  await shows(keys.dialog, HTML);
}

/** Checks that edits apply once when each request reaches the node twice, as if
 * the browser had resent it. */
async function resent(keys) {
  await keys.page.evaluate(() => {
    const once = window.fetch;
    window.fetch = (...args) => once(...args).then(() => once(...args));
  });
  assert.equal(await keys.command("INCRBY credit 100"), "(integer) 100");
  await keys.idle();
  await keys.change("New key", { Key: "s", Value: "a" });
  await keys.change("Edit", { Value: "b" });
  await untouched(keys, "s");
  await keys.change("New key", { Key: "l", Type: "list", Value: "a" });
  await keys.change("Add element", { Value: "b" });
  await holds("LRANGE l 0 -1", ["a", "b"]);
  await untouched(keys, "l", keys.rows.nth(0));
  await holds("DEL credit s l", 3);
  await keys.page.reload();
}

/** Saving without an edit must not give the key a new version. */
async function untouched(keys, key, scope) {
  await redis("WATCH", key);
  await keys.change("Edit", {}, scope);
  await redis("MULTI");
  await holds("EXEC", []);
}

await run(async (page) => {
  const keys = await KeysPage.visit(page);
  await shows(keys.list, "This keyspace is empty");
  for (const step of [resent, strings, exactBytes, hash, list, sets, stream])
    await step(keys);
});
