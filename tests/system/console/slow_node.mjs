// slow_node.mjs - node 3 has lost its leaders because its disk is slow.
import { fitsWidth, run, screenshot } from "./harness.mjs";
import { open, sees, visit } from "./viewer.mjs";

await run(async (page) => {
  await open(page);
  await visit(page, "Nodes");
  await sees(page, /Avoids leading: it has slow disk syncs/);
  await screenshot(page, "slow-node");
  await page.setViewportSize({ width: 360, height: 700 });
  await fitsWidth(page);
});
