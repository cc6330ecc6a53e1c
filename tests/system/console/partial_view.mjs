// partial_view.mjs - states in which the nodes' answers would mislead.
import assert from "node:assert/strict";
import { call, run } from "./harness.mjs";
import { button, command, open, sees, visit } from "./viewer.mjs";

await run(async (page) => {
  await open(page);
  await sees(page, "All 3 nodes are up");

  await visit(page, "Slots");
  const slot = await call("redis", "CLUSTER", "KEYSLOT", "a \xff+");
  for (const [key, result] of
    [["a\\q", "Unknown escape"], ["a \\xff+", new RegExp(`^${slot}$`)]]) {
    await page.getByLabel("Key", { exact: true }).fill(key);
    await button(page, "Find").click();
    await sees(page, result);
  }

  // Simulate the remaining states by serving edited copies of a real reply.
  const json = await (await page.request.get("/console/api/cluster")).json();
  await page.route("**/api/cluster", (route) => route.fulfill({ json }));
  json.nodes[0].membership = "foreign";
  await visit(page, "Nodes");
  await sees(page, "2 of 3 up");
  const add = await command(page, "Add a node");
  assert.ok(add.includes(json.nodes[1].address));

  json.nodes[0].membership = "serving";
  for (const node of json.nodes) node.reachable = node.node === 1;
  for (const group of json.groups) {
    group.leader = 1;
    for (const member of group.members)
      member.role = member.node === 1 ? "leader" : "unreachable";
  }
  await visit(page, "Overview");
  await sees(page, "100% of slots are unavailable through node 1.");
});
