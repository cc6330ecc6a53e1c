// outage.mjs - the charts and figures while a majority is killed or paused.
import assert from "node:assert/strict";
import { call, eventually, fitsWidth, run, screenshot } from "./harness.mjs";
import { open, sees, visit } from "./viewer.mjs";

await run(async (page) => {
  const values = (name, line, after) => page.getByRole("img", { name })
    .evaluate((canvas, i) =>
      window.Chart.getChart(canvas).data.datasets[i].data, line)
    .then((points) => points.filter((p) => p.x > after).map((p) => p.y));
  const peak = async (...args) => Math.max(...await values(...args));
  const choose = (text) => page.getByLabel("Charts of").selectOption(text);
  await call("settle");
  await open(page);

  for (const [fail, recover] of [["kill", "start"], ["pause", "resume"]]) {
    await sees(page, "9 / 9");
    await call(fail, 2);
    await call(fail, 3);
    await sees(page, "0 / 3");
    const began = Date.now();
    assert.match(await call("redis", "SET", "a", "1"), /LOADING|UNKNOWN/);
    await sees(page, "3 / 9");
    for (const scope of ["Node 1", "All nodes"]) {
      await choose(scope);
      await eventually(async () => {
        assert.ok(await peak("Write latency", 1, began) > 1e6);
        assert.ok(await peak("Requests per second", 2, began) > 0);
      });
      const writes = await values("Requests per second", 1, began);
      assert.equal(writes.filter(Boolean).length, 1);
    }
    await screenshot(page, `outage-${fail}`);

    await visit(page, "Nodes");
    await page.getByRole("article", { name: "Node 2" })
      .getByRole("link", { name: "Charts" }).click();
    await eventually(async () => assert.deepEqual(
      new Set(await values("Requests per second", 1, began)), new Set([null])));
    await screenshot(page, `outage-${fail}-node`);
    await call(recover, 2);
    await call(recover, 3);
  }
  await page.setViewportSize({ width: 360, height: 700 });
  await fitsWidth(page);
  await screenshot(page, "node-charts-narrow");
});
