// The rules by which .ci/lint checks JavaScript.

import { realpathSync } from "node:fs";
import { createRequire } from "node:module";
import process from "node:process";

// The packages lie beside eslint, where .ci/common has installed them.
const require = createRequire(realpathSync(process.argv[1]));
const globals = require("globals");
const PAGE = ["actors/src/admin/page/**"];

const MARKUP = ["innerHTML", "outerHTML", "insertAdjacentHTML"].map((property) => ({
  property,
  message: "Names and payloads must stay text: use make or say of dom.js.",
}));

export default [
  require("@eslint/js").configs.recommended,
  { rules: { eqeqeq: ["error", "smart"], "max-len": ["error", 100], "prefer-const": "error" } },
  { ignores: PAGE, languageOptions: { globals: globals.nodeBuiltin } },
  {
    files: PAGE,
    languageOptions: { globals: globals.browser },
    rules: { "no-restricted-properties": ["error", ...MARKUP] },
  },
];
