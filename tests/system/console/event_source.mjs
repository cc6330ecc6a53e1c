// event_source.mjs - one EventSource outlasts a crash and a stop of its node.
import assert from "node:assert/strict";
import { allow, call, eventually, run } from "./harness.mjs";

await run(async (page) => {
  const written = [];
  async function write() {
    for (let i = 0; i < 6; i++) {
      written.push(`k${written.length}`);
      await call("cli", "set", written.at(-1), "1");
    }
  }
  // Events of different groups are not ordered, so compare sorted lists.
  const seesEachOnce = () => eventually(async () => assert.deepEqual(
    await page.evaluate(() => window.seen.toSorted()), written.toSorted()));

  allow(/net::ERR_|status of 503 .*\/console\/api\//);
  await page.goto("/console/");
  await page.evaluate(() => new Promise((resolve, reject) => {
    const source = new EventSource("/v1/watch?prefix=k&timeout_ms=60000");
    window.seen = [];
    source.addEventListener("put",
      (event) => window.seen.push(JSON.parse(event.data).key));
    source.addEventListener("ready", () => resolve());
    source.addEventListener("error", () => reject(new Error("no watch")));
  }));
  // Answer one reconnection as a stopping node would. Timing alone would rarely
  // produce this response.
  await page.route(/\/v1\/watch/, (route) => route.fulfill({
    contentType: "text/event-stream",
    body: "retry: 1000\nevent: interrupted\ndata: {}\n\n",
  }), { times: 1 });
  for (const end of ["kill", "stop"]) {
    await write();
    await call(end, 1);
    await write();
    await call("start", 1);
    await write();
    await seesEachOnce();
  }
});
