// logins.mjs - the login form, the page of users, and viewers with few rights.
import { allow, call, fitsWidth, login, run, screenshot } from "./harness.mjs";
import {
  HOSTILE, PAGES, button, command, hasCount, link, logIn, offersOnly, paste,
  sees, visit,
} from "./viewer.mjs";

await run(async (admin, newPage) => {
  await call("cli", "role", "add", "shop", "--read", `default/${HOSTILE}`);
  await call("cli", "role", "grant", "shop", "--commands=-@dangerous +info");
  allow(/status of 401/);
  await admin.goto("/console/#/users");
  await logIn(admin, { ...login, password: "wrong" });
  await sees(admin.getByRole("alert"), /password/);
  await screenshot(admin, "login");
  await logIn(admin, login);
  await sees(admin, `default/${HOSTILE}*`);
  await sees(admin, "-@dangerous");
  await hasCount(admin.locator("main img"), 0);

  await offersOnly(admin, "Users", `user=${login.user}&role=admin`,
    ["user password"]);

  const ann = { user: "ann", password: `it's "Ann"` };
  await admin.getByLabel("New or existing user").fill(ann.user);
  await admin.getByRole("combobox").selectOption("shop");
  await call("shell", `${await command(admin, "Add the user")} ` +
    `--new-password-file - <<'END'\n${ann.password}\nEND`);
  await sees(admin.getByRole("row", { name: "ann" }), "shop");
  await call("cli", "user", "limit", "ann", "--requests=500", "--bytes=10M");
  await sees(admin.getByRole("row", { name: "ann" }), "500 requests/s");
  await screenshot(admin, "users");

  const page = await newPage({ viewport: { width: 360, height: 700 } });
  await page.goto("/");
  await logIn(page, ann);
  await page.getByRole("heading", { name: "Keys", level: 1 }).waitFor();
  for (const name of Object.keys(PAGES)) {
    await link(page, name).click();
    await page.getByRole("heading", { name, level: 1 }).waitFor();
    await sees(page, "You have no access");
  }
  await fitsWidth(page);
  await screenshot(page, "no-access");
  await button(page, "Log out").click();
  await sees(page, "You are logged out");

  await admin.getByRole("combobox").selectOption("operator");
  await paste(admin, "Grant the role");
  allow(/status of 403.*api\/users/);
  await page.reload();
  await logIn(page, ann);
  await link(page, "Users").click();
  await sees(page, "the right to read all keys");
  await visit(page, "Doctor");
  await sees(page.getByRole("region", { name: "Skipped" }), "logins, flush");
  await hasCount(page.locator(".shell-command"), 0);
  await call("cli", "user", "add", "cleaner", "--role=writer", "--no-password");
  await visit(admin, "Doctor");
  await sees(admin, "may empty a whole keyspace");
  await page.reload();
  await sees(page, "logins, flush");
  await hasCount(page.getByText("may empty a whole keyspace"), 0);
  await admin.goto("/console/#/users?user=ann");
  await offersOnly(page, "Groups", "group=1", []);
  await offersOnly(page, "Nodes", "", []);
  await paste(admin, "Disable the user");
  await button(page, "Log in").waitFor();
  await hasCount(page.getByRole("article"), 0);

  allow(/net::ERR_|status of 503/);
  await call("kill", 1);
  await sees(admin, "2 groups cannot form a majority");
  await call("start", 1);
  await sees(admin, "the node restarted");
  await logIn(admin, login);
  await sees(admin.getByRole("row", { name: "ann" }), "Disabled");
});
