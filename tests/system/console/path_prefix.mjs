// path_prefix.mjs - the console behind a proxy that compresses and adds TLS.
import assert from "node:assert/strict";
import { statSync } from "node:fs";
import { allow, given, origin, run, screenshot } from "./harness.mjs";
import { KeysPage } from "./keys_page.mjs";
import { PAGES, button, link, logIn, sees, visit } from "./viewer.mjs";

await run(async (page) => {
  const outside = [];
  page.on("request", (request) => {
    if (!request.url().startsWith(`${origin}/coatcheck`))
      outside.push(request.url());
  });
  await page.goto("/coatcheck");
  await logIn(page, given);
  for (const name of Object.keys(PAGES)) await visit(page, name);
  const [cookie] = await page.context().cookies();
  assert.deepEqual([cookie.path, cookie.secure], ["/coatcheck/", true]);

  await link(page, "Keys").click();
  const keys = new KeysPage(page);
  await keys.open("small");
  assert.doesNotMatch(await keys.detail.innerText(), /W\//);
  await keys.change("Edit", { Value: "edited" });
  await keys.open("large");
  assert.match(await keys.detail.innerText(), /Size\s+8(\.0+)?\sMiB/i);
  const [download] = await Promise.all(
    [page.waitForEvent("download"), button(page, "Download").click()]);
  assert.equal(statSync(await download.path()).size, 8 << 20);
  await screenshot(page, "path-prefix");

  allow(/status of 401.*console\/api/); // a poll may overlap the logout
  await button(page, "Log out").click();
  await sees(page, "You are logged out");
  assert.deepEqual(await page.context().cookies(), []);
  assert.deepEqual(outside, []);
});
