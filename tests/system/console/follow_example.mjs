// follow_example.mjs - the manual's EventSource example, behind nginx.
import assert from "node:assert/strict";
import { allow, call, eventually, given, run } from "./harness.mjs";

await run(async (page) => {
  const expected = [];
  function sees(next) {
    expected.push(next);
    return eventually(async () =>
      assert.deepEqual(await page.evaluate("seen"), expected));
  }
  // Kills the node until the proxy answers 502, and runs `meanwhile` before the
  // page can reconnect.
  async function outage(meanwhile) {
    await Promise.all(
      [page.waitForResponse((r) => r.status() === 502), call("kill")]);
    await page.route(/\/v1\/watch/, (route) => route.abort());
    await call("start");
    await meanwhile();
    await page.unrouteAll();
  }

  allow(/net::ERR_|status of (404|502)/);
  await page.goto("/coatcheck/livez");
  // An EventSource that is left alone reports a failure once, and closes.
  assert.deepEqual(await page.evaluate(() => new Promise((resolve) => {
    const source = new EventSource("v1/watch?keyspace=missing");
    const codes = [];
    source.addEventListener("failure",
      (event) => codes.push(JSON.parse(event.data).error.code));
    source.onerror = () =>
      source.readyState === source.CLOSED && resolve(codes);
  })), ["NO_KEYSPACE"]);

  await page.evaluate(`{
    window.seen = [];
    const api = "/coatcheck/v1";
    const reload = () => seen.push("reload");
    const changed = (name, data) => seen.push(name + " " + data.key);
    ${given.example}
  }`);
  await sees("reload");
  await call("set", "tickets/1");
  await sees("put tickets/1");
  await outage(() => call("set", "tickets/2"));
  await sees("put tickets/2");
  await outage(() => call("overflow"));
  await sees("reload");
  await call("set", "tickets/3");
  await sees("put tickets/3");
});
