// long_ranges.mjs - the charts of an hour and of a day.
import assert from "node:assert/strict";
import { eventually, fitsWidth, run, screenshot } from "./harness.mjs";
import { button, open, sees } from "./viewer.mjs";

await run(async (page) => {
  await open(page);
  for (const hours of [1, 24]) {
    await button(page, `${hours} h`).click();
    await sees(page, "Each point is a minute");
    await eventually(async () => {
      const [span, times] = await page.locator("canvas").first().evaluate(
        (canvas) => {
          const { data, scales: { x } } = window.Chart.getChart(canvas);
          return [x.max - x.min, data.datasets[0].data.map((p) => p.x)];
        });
      assert.equal(span, hours * 3_600_000);
      assert.ok(times.length && times.every((ms) => ms % 60_000 === 0));
    });
  }
  await page.setViewportSize({ width: 360, height: 740 });
  await fitsWidth(page);
  await screenshot(page, "day");
});
