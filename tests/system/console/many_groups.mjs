// many_groups.mjs - 64 groups on 4 nodes: a slow move, then a node dies.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { call, eventually, fitsWidth, run, screenshot } from "./harness.mjs";
import { hasCount, offersOnly, open, paste, sees, visit } from "./viewer.mjs";

await run(async (page) => {
  // At this rate, the slot of these keys takes minutes to copy.
  await call("cli", "move-rate", "64K");
  for (let i = 0; i < 200; i++)
    await call("redis", "SET", `{hello}${i}`,
      randomBytes(60_000).toString("base64"));
  await open(page);
  await visit(page, "Slots");
  await hasCount(page.locator(".ring g"), 64);
  await page.getByLabel("Key", { exact: true }).fill("hello");
  await page.keyboard.press("Enter");
  const group = await page.locator(".facts a").innerText();
  const target = group === "20" ? 40 : 20;
  await page.getByLabel("Target").selectOption(`Group ${target}`);
  await page.getByLabel("Slots to move").fill(`group=${group}`);
  await paste(page, "Move slots");
  await sees(page, `slots from group ${group} to group ${target}`);
  await hasCount(page.locator(".ring .moving"), 1);
  const progress = () => page.getByRole("progressbar").evaluate((p) => p.value);
  const first = await progress();
  await eventually(async () => assert.ok(await progress() > first));
  await screenshot(page, "move");
  const { moves: [running] } =
    await (await page.request.get("/console/api/cluster")).json();
  await call("cli", "move", "slots", "--to", target, "group=50");
  await sees(page, "starts after an earlier move");
  await hasCount(page.getByText("Copying", { exact: true }), 1);
  await screenshot(page, "move-queued");
  await call("cli", "move", "cancel", running.move + 1);
  await paste(page, "Cancel move");
  await sees(page, "No slots are moving");

  await visit(page, "Groups");
  await hasCount(page.locator("tbody tr"), 65);
  await offersOnly(page, "Groups", "group=1",
    ["group add", "group remove", "leader transfer", "replica move"]);
  await offersOnly(page, "Nodes", "",
    ["node add", "node drain", "node remove"]);
  await visit(page, "Groups");
  await call("kill", 4);
  await eventually(async () => {
    const states = await page.locator("td:nth-child(2)").allInnerTexts();
    assert.match(states.join(""), /^(Degraded)+(Healthy)+$/);
  });
  await screenshot(page, "many-groups", { fullPage: false });
  await page.getByLabel("With a replica on").selectOption("Node 4");
  await hasCount(page.locator("tbody tr"),
    await page.getByText("Node 4 · unreachable").count());
  await page.setViewportSize({ width: 360, height: 700 });
  for (const name of ["Groups", "Slots", "Overview"]) {
    await visit(page, name);
    await fitsWidth(page);
  }
  await sees(page, /Move \d+ started: \d+ slots to group/);
});
