// archive.mjs - the overview shows the archive only while it is on.
import { call, fitsWidth, run, screenshot } from "./harness.mjs";
import { hasCount, open, sees } from "./viewer.mjs";

await run(async (page) => {
  await open(page);
  await sees(page, "Restorable from");
  await fitsWidth(page);
  await screenshot(page, "archive");
  await call("cli", "archive", "stop", "--force");
  await hasCount(page.getByRole("heading", { name: "Archive" }), 0);
});
