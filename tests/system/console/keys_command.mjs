// keys_command.mjs - the command box, and the choice of a keyspace.
import assert from "node:assert/strict";
import { allow, call, run } from "./harness.mjs";
import { KeysPage, button, redis, shows } from "./keys_page.mjs";

await run(async (page) => {
  await call("cli", ["keyspace", "create", "carts"]);
  const keys = await KeysPage.visit(page);
  allow(/status of 400/);
  for (const [line, reply] of [
    [String.raw`set 'a b' "<b>\xff\r\n\""`, "OK"],
    ['MGET "a b" none', '1) "<b>\\xff\\r\\n\\""\n2) (nil)'],
    ["INCRBY n 9223372036854775807", "(integer) 9223372036854775807"],
    ["EVAL \"return {{1, {}}, {err='NO way'}}\" 0",
      "1) 1) (integer) 1\n   2) (empty array)\n2) (error) NO way"],
    ["PING", '"PONG"'],
  ]) assert.equal(await keys.command(line), reply);
  assert.equal(await redis("GET", "a b"), '<b>\xff\r\n"');
  assert.deepEqual(await keys.names(), ["a b", "n"]);
  assert.match(await keys.command("INFO server"), /^redis_version:/m);
  assert.match(await keys.command(`MGET${" n".repeat(1001)}`), /not shown\)$/);
  for (const line of ["MULTI", "SELECT 1", "SUBSCRIBE news"])
    assert.match(await keys.command(line), /^\(error\)/);
  assert.match(await keys.command('DEL n "'), /quote is not closed/);
  assert.match(await keys.command("LLEN n"), /WRONGTYPE/);

  await keys.input.fill("draft");
  for (const [key, line] of [["ArrowUp", "LLEN n"], ["ArrowUp", 'DEL n "'],
    ["ArrowDown", "LLEN n"], ["ArrowDown", "draft"], ["ArrowDown", "draft"]]) {
    await keys.input.press(key);
    assert.equal(await keys.input.inputValue(), line);
  }

  await page.context().grantPermissions(["clipboard-write"]);
  await page.evaluate(() => navigator.clipboard.writeText("DEL a\nGET n"));
  await keys.input.press("Control+v");
  await shows(page, "one line at a time");

  await keys.send("BLPOP nothing 0");
  await button(page, "Stop").click();
  assert.match(await keys.reply(), /Stopped waiting/);

  // Pressing Enter again cancels the confirmation dialog.
  await keys.send('"flush\\x61ll" async');
  await shows(keys.dialog, "Run FLUSHALL?");
  await page.keyboard.press("Enter");
  assert.equal(await keys.reply(), "Not executed.");

  await page.getByLabel("Keyspace").selectOption("carts");
  await keys.command("SET only here");
  await keys.open("only");
  await page.reload();
  await shows(keys.value, "here");
  await keys.change("New key", { Key: "l", Type: "list" });
  assert.deepEqual(await keys.names(), ["l", "only"]);
  await keys.send("FLUSHDB");
  await keys.submit();
  assert.equal(await keys.reply(), "OK");
  assert.deepEqual(await keys.names(), []);
  assert.equal(await redis("DBSIZE"), 2);
});
