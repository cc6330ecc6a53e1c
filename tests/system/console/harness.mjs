// harness.mjs - starts Chromium for a script that ../browser.py runs.
import assert from "node:assert/strict";
import { createRequire } from "node:module";
import path from "node:path";
import readline from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

const require = createRequire(new URL("../clients/", import.meta.url));
const { chromium } = require("playwright-core");

const TIMEOUT_MS = Number(process.env.COAT_BROWSER_TIMEOUT_MS ?? 120_000);
const settings = JSON.parse(process.argv[2]);
const input = readline.createInterface({ input: process.stdin });
const replies = input[Symbol.asyncIterator]();
const problems = [];
const allowed = [];

export const { origin, login, given } = settings;

/** Calls a function of the Python test; arguments and result are JSON. */
export async function call(name, ...args) {
  console.log(`call: ${JSON.stringify([name, ...args])}`);
  return JSON.parse((await replies.next()).value);
}

/** Repeats `check` until it no longer throws. */
export async function eventually(check) {
  const deadline = performance.now() + TIMEOUT_MS;
  for (;;) {
    try {
      return await check();
    } catch (error) {
      if (performance.now() > deadline) throw error;
    }
    await sleep(50);
  }
}

/**
 * Accepts matching console errors from now on. Chromium logs one for each
 * failed request, also where the test provokes the failure.
 */
export function allow(pattern) {
  allowed.push(pattern);
}

/** Saves the page as NAME.png, or as NAME-tls.png. */
export async function screenshot(page, name, options = {}) {
  const file = `${name}${origin.startsWith("https:") ? "-tls" : ""}.png`;
  await page.screenshot({
    path: path.join(settings.screenshots, file),
    fullPage: true,
    ...options,
  });
}

/** Fails if the page scrolls sideways. */
export function fitsWidth(page) {
  return eventually(async () => {
    const excess = await page.locator("html").evaluate(
      (html) => html.scrollWidth - html.clientWidth);
    assert.equal(excess, 0, `${page.url()} is ${excess} px too wide`);
  });
}

async function newPage(browser, options) {
  const context = await browser.newContext({
    baseURL: origin,
    viewport: { width: 1360, height: 860 },
    locale: "en-US",
    reducedMotion: "reduce",
    ignoreHTTPSErrors: true, // each test has its own certificate authority
    ...options,
  });
  context.setDefaultTimeout(TIMEOUT_MS);
  context.on("weberror", (e) => problems.push(`uncaught: ${e.error().stack}`));
  context.on("console", (message) => {
    const text = `${message.text()} ${message.location().url}`;
    if (message.type() === "error" && !allowed.some((p) => p.test(text)))
      problems.push(`console error: ${text}`);
  });
  context.on("dialog", (dialog) => {
    problems.push(`native dialog: ${dialog.message()}`);
    return dialog.dismiss();
  });
  await context.route((url) => url.origin !== origin, (route) => {
    problems.push(`foreign request: ${route.request().url()}`);
    return route.abort();
  });
  await context.exposeFunction("reportViolation",
    (what) => problems.push(`CSP violation: ${what}`));
  await context.addInitScript(() => {
    addEventListener("securitypolicyviolation", (e) =>
      window.reportViolation(`${e.violatedDirective} ${e.blockedURI}`));
  });
  return context.newPage();
}

/**
 * Runs `body(page, newPage)`. `newPage(options)` opens a page with its own
 * cookies; the options are those of Playwright's `newContext`.
 */
export async function run(body) {
  const browser = await chromium.launch({
    executablePath: settings.chromium,
    args: ["--disable-gpu", "--disable-quic", "--no-proxy-server",
      "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"],
  });
  try {
    await body(await newPage(browser), (options) => newPage(browser, options));
  } catch (error) {
    problems.push(error.stack);
    const script = path.basename(process.argv[1], ".mjs");
    const pages = browser.contexts().flatMap((context) => context.pages());
    await Promise.allSettled(
      pages.map((page, i) => screenshot(page, `failed-${script}-${i}`)));
  }
  await browser.close();
  input.close();
  for (const problem of problems) console.log(problem);
  process.exitCode = problems.length ? 1 : 0;
}
