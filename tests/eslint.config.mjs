// eslint.config.mjs - the rules for JavaScript; tests/lint applies them.
import { createRequire } from "node:module";

const require = createRequire(new URL("system/clients/", import.meta.url));
const { browser, node } = require("globals");

export default [
  require("@eslint/js").configs.recommended,
  {
    rules: {
      eqeqeq: ["error", "always", { null: "ignore" }],
      "max-lines-per-function": ["error", 80],
      "no-eval": "error",
      "no-implied-eval": "error",
      "no-var": "error",
      "prefer-const": "error",
    },
  },
  { ignores: ["node/console/**"], languageOptions: { globals: node } },
  {
    // Browser tests contain functions that run in the page.
    files: ["node/console/**/*.js", "tests/system/console/*.mjs"],
    languageOptions: { globals: browser },
  },
];
