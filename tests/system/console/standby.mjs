// standby.mjs - the console shows a standby's role and lag until its promotion.
import { call, fitsWidth, run, screenshot } from "./harness.mjs";
import {
  button, hasCount, link, offersOnly, open, sees, visit,
} from "./viewer.mjs";

await run(async (page) => {
  await open(page);
  await sees(page, "Standby: read-only");
  await sees(page, "Data as of");
  await fitsWidth(page);
  await screenshot(page, "standby");
  await offersOnly(page, "Groups", "group=1", []);
  await offersOnly(page, "Slots", "", []);
  await offersOnly(page, "Users", "", []);
  await link(page, "Keys").click();
  await button(page, "Refresh").waitFor();
  await hasCount(button(page, "New key"), 0);
  await visit(page, "Overview");
  await call("cli", "standby", "promote", "--force");
  await sees(page, "role is now primary");
  await hasCount(page.getByRole("heading", { name: "Standby" }), 0);
});
