// Paths are relative to the repository's root, where scripts/lint-scripts runs ESLint.

import js from "@eslint/js";
import globals from "globals";

export default [
  js.configs.recommended,
  { languageOptions: { globals: globals.browser }, rules: { eqeqeq: "error", "prefer-const": "error" } },
  {
    ignores: ["portal/**"],
    languageOptions: { globals: globals.node },
    // Playwright reads a fixture's dependencies from this pattern, even if there are none.
    rules: { "no-empty-pattern": ["error", { allowObjectPatternsAsParameters: true }] },
  },
];
