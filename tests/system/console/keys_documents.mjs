// keys_documents.mjs - creates and shows JSON documents and Bloom filters.
import assert from "node:assert/strict";
import { allow, run, screenshot } from "./harness.mjs";
import { KeysPage, button, redis, shows } from "./keys_page.mjs";

const CART = '{"id":18446744073709551617,"2":19.90,"1":["<b>x</b>"],"n":1}';

async function documents(keys) {
  const cart = { Key: "cart", Type: "JSON", Value: CART, Time: "2h" };
  allow(/status of (400|412)/);
  await keys.refused("offset 1", "New key", { ...cart, Value: "{" });
  await keys.change("New key", cart);
  await keys.refused("already exists", "New key", cart);
  assert.equal((await keys.value.textContent()).replace(/\s/g, ""), CART);
  const expiry = await redis("PEXPIRETIME", "cart");
  assert.ok(expiry > 0);

  await button(keys.page, "Edit").click();
  const text = await keys.dialog.getByRole("textbox").inputValue();
  await screenshot(keys.page, "keys-document");
  await keys.submit({ Value: text.replace('\n  "n": 1', '"n": 2') });
  await keys.idle();
  assert.equal(await redis("JSON.GET", "cart"), CART.replace("1}", "2}"));
  assert.equal(await redis("PEXPIRETIME", "cart"), expiry);
  await redis("JSON.SET", "cart", "$.n", 3);
  await keys.refused("has changed", "Edit", { Value: "{}" });

  await redis("JSON.SET", "cart", "$", `"${"x".repeat(1 << 20)}"`);
  await keys.page.reload();
  await shows(keys.detail, /of 1(\.0+)? MiB. The value is too large to edit/);
}

async function filters(keys) {
  await keys.change("New key",
    { Key: "seen", Type: "Bloom", Error: "0.01", Capacity: "5000" });
  await redis("BF.MADD", "seen", "a", "b");
  await keys.page.reload();
  await shows(keys.detail, /Items2Capacity5,000Size\d.*Layers1Expansion2/);
  await screenshot(keys.page, "keys-bloom");
  assert.doesNotMatch(await keys.list.textContent(), /item/);
  for (const [type, key] of [["JSON", "cart"], ["Bloom", "seen"]]) {
    await keys.page.locator(".key-filters select").selectOption(type);
    await keys.lists([key]);
  }
}

await run(async (page) => {
  const keys = await KeysPage.visit(page);
  await documents(keys);
  await filters(keys);
});
