// first_visit.mjs - a new node becomes a cluster, and each page opens.
import { run } from "./harness.mjs";
import { PAGES, offersOnly, open, paste, sees, visit } from "./viewer.mjs";

await run(async (page) => {
  await open(page);
  await paste(page, "form a new cluster");
  await sees(page, "The node is up");
  for (const name of Object.keys(PAGES)) await visit(page, name);
  await sees(page, "A cluster of one or two nodes stops if one fails");
  await offersOnly(page, "Nodes", "", ["node add"]);
  await visit(page, "Users");
  await sees(page, "This cluster has no users");
});
