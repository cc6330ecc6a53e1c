// pages.mjs - uses each page of a healthy cluster of 3 nodes and 6 groups.
import assert from "node:assert/strict";
import {
  allow, call, eventually, fitsWidth, run, screenshot,
} from "./harness.mjs";
import {
  HOSTILE, PAGES, button, command, hasCount, link, open, paste, refreshed, sees,
  visit,
} from "./viewer.mjs";

async function charts(page) {
  await sees(page, "All 3 nodes are up");
  const chart = (title) => page.getByRole("img", { name: title })
    .evaluate((canvas) => {
      const { data, scales } = window.Chart.getChart(canvas);
      const drawn = data.datasets.some((line) => line.data.some((p) => p.y));
      return { drawn, span: scales.x.max - scales.x.min };
    });
  await button(page, "5 min").click();
  await eventually(async () => {
    await call("redis", "SET", "a", "1");
    await call("redis", "GET", "a");
    for (const title of ["Requests", "Read", "Write", "Log sync"])
      assert.deepEqual(await chart(title), { drawn: true, span: 300_000 });
  });
}

async function nodes(page) {
  await visit(page, "Nodes");
  await page.getByLabel("Its zone").fill(HOSTILE);
  const words = await call("shell",
    `printf '%s\\n' ${await command(page, "Add a node")}`);
  assert.ok(words.split("\n").includes(HOSTILE), words);
  await page.getByLabel("Its zone").fill("east");
  await page.getByLabel("Address").fill(await call("address", 2));
  await paste(page, "Add a node");
  const node = page.locator("section", { hasText: "Zone east" })
    .getByRole("article", { name: "Node 2" });
  await node.getByText("Commands").click();
  await page.context().grantPermissions(["clipboard-read", "clipboard-write"]);
  await button(node, "Copy: Drain it before a restart").click();
  const drain = await command(node, "Drain it");
  await eventually(async () => assert.equal(
    await page.evaluate(() => navigator.clipboard.readText()), drain));
  await call("shell", drain);
  await sees(node, /^Drained$/);
  await paste(node, "Let it lead again");
  await sees(node, /^Up$/);
}

async function groups(page) {
  await call("settle");
  await call("cli", "pause");
  await visit(page, "Groups");
  await hasCount(page.locator("tbody tr"), 7);
  await page.getByRole("button", { name: "Group meta" }).press("ArrowRight");
  await page.keyboard.press("Enter");
  await hasCount(page.locator("tbody tr"), 1);
  await refreshed(page);
  const line = await command(page, "the leader");
  await call("shell", line);
  await sees(page, `Node ${line.match(/transfer 1 (\d)/)[1]} · leader`);
  await call("cli", "resume");
  await page.getByRole("link", { name: "Show all groups" }).click();
  await button(page, "Unhealthy").click();
  await sees(page, "No group matches");
}

async function slots(page) {
  await visit(page, "Slots");
  await hasCount(page.locator(".ring g"), 6);
  await page.getByLabel("Key", { exact: true }).fill(`{hello}&+#${HOSTILE}`);
  await page.keyboard.press("Enter");
  await sees(page.locator(".facts"), /^866$/);
  await hasCount(page.locator(".ring .marker"), 1);
  allow(/status of 40[04].*api\/slots/);
  await page.getByLabel("Keyspace").fill("missing");
  await page.keyboard.press("Enter");
  await sees(page.getByRole("alert"), /keyspace/i);
  await button(page, "By leader").click();
  await hasCount(page.locator(".ring g"), 3);
  await paste(page, "its share");
}

async function slowLog(page) {
  const rows = page.locator("tbody tr");
  await call("redis", "SET", HOSTILE, "\xff\0");
  await call("redis", "LPUSH", HOSTILE, "wrong type");
  await visit(page, "Slow log");
  await page.getByLabel("Search").fill(HOSTILE);
  await hasCount(rows, 2);
  await sees(rows, `${HOSTILE} \\xff\\x00`);
  await hasCount(page.locator("main img"), 0);
  await page.getByLabel("Result").selectOption("Failed");
  await page.reload();
  await hasCount(rows, 1);
  await sees(rows, "WRONGTYPE");
  await page.getByLabel("At least").fill("999999");
  await sees(page, "No request matches");
  await page.getByLabel("At least").fill("");
  await hasCount(rows, 1);
  await page.getByLabel("Node").selectOption("Node 2");
  await sees(page, "No request matches");
}

async function top(page) {
  const first = page.locator("tbody tr").first();
  const key = `top:${HOSTILE}\xff`;
  const leads = (text) => eventually(async () => {
    await call("redis", "SET", key, "v".repeat(20000));
    for (let i = 0; i < 5; i++) await call("redis", "GET", "hot");
    assert.ok((await first.allInnerTexts()).join().includes(text));
  });
  await visit(page, "Top");
  await leads("hot");
  await button(page, "Keyspaces").click();
  await leads("default");
  await button(page, "Keys").click();
  await button(page, "By bytes").click();
  await leads(`top:${HOSTILE}\\xff`);
  await button(page, "Pause").click();
  await hasCount(page.locator("main img"), 0);
  await first.getByRole("link").click();
  await sees(page, /19\.5 KiB/);
}

async function keyboard(page) {
  const focused = (locator) =>
    locator.evaluate((element) => element === document.activeElement);
  async function tabTo(locator) {
    for (let i = 0; !(await focused(locator)); i++) {
      assert.ok(i < 40, "Tab does not reach the element");
      await page.keyboard.press("Tab");
    }
  }
  await page.reload();
  await tabTo(link(page, "Nodes"));
  await page.keyboard.press("Enter");
  const summary = page.locator("summary").first();
  await tabTo(summary);
  await page.keyboard.press("Enter");
  await refreshed(page);
  assert.ok(await focused(summary));
  await hasCount(page.locator("details[open]"), 1);
  const input = page.getByLabel("Its zone");
  await tabTo(input);
  await page.keyboard.type("wesx");
  await page.keyboard.press("Shift+ArrowLeft");
  await refreshed(page);
  await page.keyboard.type("t");
  assert.equal(await input.inputValue(), "west");
  await page.getByRole("heading", { name: "Node 1" }).selectText();
  await refreshed(page);
  assert.equal(await page.evaluate(() => String(getSelection())), "Node 1");
}

/** Checks that a hidden tab sends no requests. Headless pages are always
 * visible, so this overrides `document.hidden`. */
async function hiddenTab(page) {
  await visit(page, "Overview");
  const requests = await page.evaluate(async () => {
    const { fetch } = window;
    let [hidden, count] = [true, 0];
    Object.defineProperty(document, "hidden", { get: () => hidden });
    window.fetch = (...args) => {
      count++;
      return fetch(...args);
    };
    await new Promise((resolve) => { setTimeout(resolve, 2500); });
    const whileHidden = count;
    hidden = false;
    document.dispatchEvent(new Event("visibilitychange"));
    return whileHidden;
  });
  assert.equal(requests, 0);
  await refreshed(page);
}

async function looks(page) {
  const isDark = () => page.evaluate(() => Number(
    getComputedStyle(document.body).backgroundColor.match(/\d+/)[0]) < 128);
  for (const [colorScheme, width] of [["light", 1360], ["dark", 360]]) {
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize({ width, height: 800 });
    assert.equal(await isDark(), colorScheme === "dark");
    for (const name of Object.keys(PAGES)) {
      await visit(page, name);
      await fitsWidth(page);
      await screenshot(page, `${name.split(" ")[0].toLowerCase()}-${width}`);
    }
  }
  await button(page, "Switch theme").click();
  await page.reload();
  assert.equal(await isDark(), false);
}

await run(async (page) => {
  await open(page);
  for (const step of
    [charts, nodes, groups, slots, slowLog, top, keyboard, hiddenTab, looks])
    await step(page);
  await page.goto("/console/#/nodes?address=-a%03%0A%1Bb");
  assert.match(await command(page, "Add a node"), / add -- -ab$/);
  await page.goto("/console/#/nowhere");
  await sees(page, "No such page");
});
