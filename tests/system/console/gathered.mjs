// gathered.mjs - the leaders follow a client of node 1.
import assert from "node:assert/strict";
import { call, eventually, run, screenshot } from "./harness.mjs";
import { hasCount, open, sees, visit } from "./viewer.mjs";

await run(async (page) => {
  await open(page);
  await visit(page, "Groups");
  await eventually(async () => {
    await call("load");
    assert.equal(await page.getByText("Follows its clients").count(), 3);
  });
  await sees(page, "3 of 3 leaders follow their clients");
  await screenshot(page, "gathered");
  await visit(page, "Nodes");
  await sees(page, "leads 0");
  await hasCount(page.getByText(/to lead|Avoids leading/), 0);
});
