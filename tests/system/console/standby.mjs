// standby.mjs - the console shows a standby's role and lag until its promotion.
import { call, fitsWidth, run, screenshot } from "./harness.mjs";
import { hasCount, open, sees } from "./viewer.mjs";

await run(async (page) => {
  await open(page);
  await sees(page, "Standby: read-only");
  await sees(page, "Data as of");
  await fitsWidth(page);
  await screenshot(page, "standby");
  await call("cli", "standby", "promote", "--force");
  await sees(page, "role is now primary");
  await hasCount(page.getByRole("heading", { name: "Standby" }), 0);
});
