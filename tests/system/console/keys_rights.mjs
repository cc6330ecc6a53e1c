// keys_rights.mjs - users who may only read, only use prefixes, or nothing.
import assert from "node:assert/strict";
import { allow, call, login, run, screenshot } from "./harness.mjs";
import { KeysPage, button, redis, shows } from "./keys_page.mjs";

async function visitAs(page, user, ...options) {
  await call("cli",
    ["user", "add", user, "--new-password-file", "-", ...options],
    login.password);
  return KeysPage.visit(page, { ...login, user });
}

async function isReadOnly(keys, name, content) {
  await keys.open(name);
  await shows(keys.detail, content);
  await shows(keys.detail, "Read-only");
  const changes = /Edit|Add|Remove|Rename|Delete/;
  assert.equal(await button(keys.detail, changes).count(), 0);
}

await run(async (page, newPage) => {
  await redis("HSET", "cart:1", "coat", 1);
  await redis("HSET", "price:coat", "eur", 129);
  await redis("SET", "secret", "hidden");
  await call("cli", ["role", "add", "shop",
    "--read-write", "default/cart:", "--read", "default/price:"]);

  const nobody = await visitAs(await newPage(), "nobody");
  await shows(nobody.page, "No access to keys");

  const reader = await visitAs(await newPage(), "ann", "--role", "reader");
  await isReadOnly(reader, "secret", "hidden");
  assert.equal(await button(reader.page, "New key").count(), 0);

  const keys = await visitAs(page, "web", "--role", "shop");
  assert.deepEqual(await keys.names(), ["cart:", "price:"]);
  await keys.open("cart:");
  await keys.open("cart:1");
  await keys.change("Edit", { Value: "2" });
  assert.equal(await redis("HGET", "cart:1", "coat"), "2");
  await keys.refused("start with cart:", "Rename", { New: "price:1" });
  await keys.open("price:");
  await isReadOnly(keys, "price:coat", "129");
  await screenshot(page, "keys-limited");
  await page.getByLabel("Pattern").fill("p*t");
  await keys.lists(["cart:", "price:", "coat"]);
  await shows(keys.list, "No keys");
  await page.getByLabel("Prefix").fill("s");
  await shows(keys.list, "You may not read these keys");

  allow(/status of 40[03]/);
  assert.match(await keys.command("GET secret"), /NOPERM/);
  await keys.refused("may not write", "New key", { Key: "price:hat" });
  assert.equal(await redis("EXISTS", "price:hat"), 0);
});
