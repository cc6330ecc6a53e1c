// keys_level_6.mjs - writes to a cluster that refuses idempotency keys.
import assert from "node:assert/strict";
import { allow, run } from "./harness.mjs";
import { KeysPage, shows } from "./keys_page.mjs";

await run(async (page) => {
  const keys = await KeysPage.visit(page);
  allow(/status of 501/);
  await keys.change("New key", { Key: "n", Value: "1" });
  assert.equal(await keys.command("INCR n"), "(integer) 2");
  await keys.change("New key", { Key: "queue:mail", Type: "list" });
  await shows(keys.row("queue:mail"), "1 item");
});
