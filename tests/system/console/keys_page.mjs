// keys_page.mjs - the steps that the tests of the key browser share.
import assert from "node:assert/strict";
import { call, eventually, login } from "./harness.mjs";

export const redis = (...words) => call("redis", ...words);
export const button = (scope, name) =>
  scope.getByRole("button", { name, exact: true });
export const shows = (scope, text) => scope.getByText(text).first().waitFor();

export class KeysPage {
  constructor(page) {
    this.page = page;
    this.list = page.locator(".key-list");
    this.detail = page.locator(".key-detail");
    this.rows = page.locator(".elements tbody tr");
    this.value = this.detail.locator(".value");
    this.dialog = page.locator("dialog");
    this.input = page.getByLabel("Redis command");
  }

  static async visit(page, as = login) {
    await page.goto("/console/#/keys");
    if (as) {
      await page.getByLabel("User").fill(as.user);
      await page.getByLabel("Password").fill(as.password);
      await button(page, "Log in").click();
    }
    return new KeysPage(page);
  }

  idle() {
    return this.page.locator(".keys:not(:has([aria-busy], dialog))").waitFor();
  }

  async names() {
    await this.idle();
    return this.list.locator("code").allTextContents();
  }

  /** Waits until the list has exactly these names. */
  lists(names) {
    return eventually(async () => assert.deepEqual(await this.names(), names));
  }

  /** The texts of `cells` on all remaining pages of the open collection. */
  async allPages(cells) {
    const texts = [];
    const next = button(this.detail, "Next");
    for (;;) {
      await this.idle();
      texts.push(...await cells.allTextContents());
      // A collection that fits on one page has no buttons.
      if (!await next.count() || !await next.isEnabled()) return texts;
      await next.click();
    }
  }

  row(name) {
    return this.list.getByTitle(name, { exact: true });
  }

  async open(name) {
    await this.row(name).click();
    await this.idle();
  }

  /** Fills the open dialog, by label, and submits it. */
  async submit(values = {}) {
    for (const [name, value] of Object.entries(values))
      if (name === "Type")
        await this.dialog.getByRole("combobox").selectOption(value);
      else await this.dialog.getByRole("textbox", { name }).fill(value);
    await this.dialog.locator("button:not([type])").click();
  }

  async change(action, values, scope = this.page) {
    await button(scope, action).click();
    await this.submit(values);
    await this.idle();
  }

  /** Like change(), but expects an error and then cancels. */
  async refused(error, action, values, scope = this.page) {
    await button(scope, action).click();
    await this.submit(values);
    await shows(this.dialog.getByRole("alert"), error);
    await button(this.dialog, "Cancel").click();
    await this.idle();
  }

  async send(line) {
    await this.input.fill(line);
    await this.input.press("Enter");
  }

  reply() {
    return this.page.locator(".reply:last-child").textContent();
  }

  async command(line) {
    await this.send(line);
    return this.reply();
  }
}
