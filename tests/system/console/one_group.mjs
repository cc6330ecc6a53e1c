// one_group.mjs - three nodes and one group: findings, stand-ins and actions.
import assert from "node:assert/strict";
import { call, eventually, fitsWidth, run, screenshot } from "./harness.mjs";
import { hasCount, offersOnly, open, paste, sees, visit } from "./viewer.mjs";

await run(async (page) => {
  await call("cli", "pause");
  await call("cli", "leader", "transfer", 1, 3, "--wait");
  await open(page);
  await visit(page, "Doctor");
  await eventually(async () => {
    const { findings } = await call("doctor");
    assert.deepEqual(
      await page.locator(".alarms .inline code").allTextContents(),
      findings.map(({ check }) => check));
  });
  const paused = page.locator("li", { hasText: "The cluster is paused" });
  await paused.getByText("Commands").click();
  await screenshot(page, "doctor");
  await page.setViewportSize({ width: 360, height: 700 });
  await fitsWidth(page);
  await page.setViewportSize({ width: 1360, height: 860 });

  await offersOnly(page, "Nodes", "", ["node add", "node drain"]);
  await hasCount(page.getByText(/to lead|Avoids leading/), 0);
  await screenshot(page, "one-group-nodes");
  await offersOnly(page, "Slots", "", []);
  await offersOnly(page, "Groups", "group=1", ["group add", "leader transfer"]);
  await sees(page, /^Preferred$/);
  await call("cli", "node", "drain", 3, "--wait");
  await sees(page, "Stands in for node 3: it is drained");
  await hasCount(page.getByText("Make node 3 the leader"), 0);
  await screenshot(page, "one-group");
  await call("kill", 3);
  await sees(page, "Stands in for node 3: it is unreachable");
  await offersOnly(page, "Nodes", "", ["node add", "node replace"]);
  await hasCount(page.getByText("start it with an empty directory"), 1);
  await visit(page, "Doctor");
  await paste(paused, "Run");
  await hasCount(paused, 0);
});
