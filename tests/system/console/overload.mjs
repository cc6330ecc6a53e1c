// overload.mjs - long reads queue up on the only node, and then stop.
import { call, run, screenshot } from "./harness.mjs";
import { hasCount, open, sees } from "./viewer.mjs";

await run(async (page) => {
  const card = page.getByRole("region", { name: "Waiting requests" });
  await open(page);
  await hasCount(card.getByText("None"), 3);
  await call("overload");
  await card.locator("li", { hasText: "Reads" }).locator(".warn").waitFor();
  await sees(card, /Up to .+, on node 1/);
  await hasCount(card.getByText("None"), 2);
  await screenshot(page, "overload");
  await call("relieve");
  await hasCount(card.getByText("None"), 3);
});
