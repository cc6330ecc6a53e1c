// Line icons on a grid of 24 by 24.

import { svg } from "./dom.js";

const CIRCLE = "M12 3a9 9 0 0 0 0 18 9 9 0 0 0 0-18";
const PATHS = {
  overview: "M4 4v16h16M8 15l4-6 3 4 5-7",
  nodes: "M4 4h16v6H4zM4 14h16v6H4zM7 7h1M7 17h1",
  groups: "M9 3h6v6H9zM3 15h6v6H3zM15 15h6v6h-6zM10 9l-4 6M14 9l4 6",
  slots: `${CIRCLE}v5a4 4 0 0 0 0 8 4 4 0 0 0 0-8M16 14l4 2M8 14l-4 2`,
  keys: "M11 12a4 4 0 0 0-8 0 4 4 0 0 0 8 0h10v4M17 12v3",
  top: "M4 6h16M4 12h10M4 18h5",
  slow: `${CIRCLE}M12 7v5l4 2`,
  users: "M12 4a4 4 0 0 0 0 8 4 4 0 0 0 0-8M4 21c1-7 15-7 16 0",
  doctor: "M9 3h6v6h6v6h-6v6H9v-6H3V9h6z",
  theme: `${CIRCLE}v18M12 9l4-4M12 14l7-7M12 19l8-8`,
  logout: "M10 4H4v16h6M10 12h11M17 8l4 4-4 4",
  ok: `${CIRCLE}M8 12l3 3 5-6`,
  warn: "M12 3l10 17H2zM12 10v4M12 17v.1",
  bad: `${CIRCLE}M9 9l6 6M15 9l-6 6`,
};

/** @typedef {keyof typeof PATHS} IconName */

/** @param {IconName} name */
export function icon(name) {
  return svg("svg",
    { class: "icon", viewBox: "0 0 24 24", "aria-hidden": "true" },
    svg("path", { d: PATHS[name] }));
}
