// failures.mjs - nodes fail and return while the overview stays open.
import assert from "node:assert/strict";
import { allow, call, fitsWidth, run, screenshot } from "./harness.mjs";
import {
  PAGES, hasCount, open, paste, refreshed, sees, visit,
} from "./viewer.mjs";

await run(async (page, newPage) => {
  const changes = page.getByRole("region", { name: "Recent changes" });
  const alarms = page.getByRole("region", { name: "Alarms" });
  await call("settle");
  await open(page);
  await sees(page, "All 3 nodes are up");

  await call("kill", 3);
  await sees(page, "Node 3 is unreachable, but every group has a leader.");
  await sees(changes, "Node 3 became unreachable");
  await sees(changes, /Node [12] took over group/);
  await sees(alarms, "reported by nodes 1 and 2");
  await sees(alarms, "Start that node");
  await screenshot(page, "node-down");

  await call("kill", 2);
  await sees(page, /Nodes 2 and 3 are unreachable.* 100% of slots/);
  await screenshot(page, "no-majority");
  const phone = await newPage({ viewport: { width: 360, height: 700 } });
  await open(phone);
  for (const name of Object.keys(PAGES)) {
    await visit(phone, name);
    await fitsWidth(phone);
  }
  await visit(phone, "Slow log");
  await sees(phone, "The requests of nodes 2 and 3 could not be read");
  await phone.close();

  await call("start", 2);
  await call("start", 3);
  await sees(changes, "Node 3 is back");
  await sees(changes, "Alarm node_down cleared");

  await call("pause", 2);
  await sees(page, "Node 2 is unreachable, but every group has a leader.");
  await call("resume", 2);

  allow(/net::ERR_|status of 503/);
  for (const [fail, recover] of [["kill", "start"], ["pause", "resume"]]) {
    await sees(page, "21 / 21");
    await call(fail, 1);
    await sees(page, "Node 1, which serves this page, does not respond.");
    await sees(changes, "Lost contact with node 1");
    await hasCount(page.getByText(/All 3 nodes are up|^Healthy$/), 0);
    if (fail === "kill") {
      assert.match(await paste(page, "another node"), /1 .* unreachable/);
      await screenshot(page, "own-node-down");
    }
    await call(recover, 1);
    await sees(page, "All 3 nodes are up");
    await refreshed(page);
  }
  await sees(changes, "Node 1 restarted");
});
