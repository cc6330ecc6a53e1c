// The entry point: shows the login form or the console.

import { getJson, request } from "./api.js";
import { h } from "./dom.js";
import { SESSION, brand, showLogin } from "./login.js";
import { showShell } from "./shell.js";
import { restoreTheme } from "./theme.js";
import { failure } from "./widgets.js";

/** @param {import("./api.js").Session} session */
function enter(session) {
  const controller = new AbortController();
  const { signal } = controller;

  /** @param {string} reason */
  function leave(reason) {
    controller.abort();
    showLogin(reason, enter);
  }

  window.addEventListener("unauthenticated", () => leave(session.user
    ? "Your session has expired, your user has changed, or the node restarted."
    : "The cluster now requires a login."), { signal });
  showShell(session, signal, async () => {
    await request(SESSION, { method: "DELETE" });
    leave("You are logged out.");
  });
}

async function start() {
  try {
    const session = await getJson(SESSION, AbortSignal.timeout(30_000));
    if (session.user || !session.users) enter(session);
    else showLogin("Use your cluster user's password or token.", enter);
  } catch (error) {
    document.body.replaceChildren(h("main", { class: "login stack" },
      brand(), failure(error), h("button", { onclick: start }, "Try again")));
  }
}

restoreTheme();
start();
