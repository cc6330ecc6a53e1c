// The login form.

import { ApiError, getJson, postJson } from "./api.js";
import { h } from "./dom.js";
import { failure, field } from "./widgets.js";

export const SESSION = "/console/api/session";

export const brand = () =>
  h("div", { class: "brand" },
    h("img", { src: "logo.svg", alt: "", width: 28, height: 28 }),
    "Coatcheck");

/**
 * @param {string} reason Why the viewer has to log in.
 * @param {(session: import("./api.js").Session) => void} done
 */
export function showLogin(reason, done) {
  const user = h("input",
    { autocomplete: "username", autocapitalize: "none", required: true });
  const password = h("input",
    { type: "password", autocomplete: "current-password", required: true });
  const submit = h("button", { class: "primary" }, "Log in");
  const message = h("div", { class: "muted" }, reason);

  /** @param {Event} event */
  async function onsubmit(event) {
    event.preventDefault();
    submit.disabled = true;
    try {
      await postJson(SESSION, { user: user.value, password: password.value });
      const session = await getJson(SESSION);
      if (!session.user) throw new Error("Allow cookies for this site.");
      done(session);
    } catch (error) {
      const cause = error instanceof ApiError ? error.message : error;
      message.replaceChildren(failure(cause));
      submit.disabled = false;
      password.focus();
      password.select();
    }
  }

  document.title = "Log in · Coatcheck";
  document.body.replaceChildren(h("main", { class: "login" },
    h("form", { class: "card stack", onsubmit },
      brand(), h("h1", {}, "Log in"), message,
      field("User", user), field("Password", password), submit)));
  user.focus();
}
