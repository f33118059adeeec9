// SPDX-License-Identifier: MIT
// For all JavaScript of the project: the console, the tests and the bench. It lies here because the packages do.
import js from "@eslint/js";
import globals from "globals";

export default [
  js.configs.recommended,
  { rules: { "no-unused-vars": ["error", { argsIgnorePattern: "^_", ignoreRestSiblings: true }] } },
  { ignores: ["console/**"], languageOptions: { globals: globals.nodeBuiltin } },
  { files: ["console/**", "tests/console/**", "bench/console.mjs", "examples/*/public/**", "packaging/site/**"], languageOptions: { globals: globals.browser } },
  {
    // Users read these first. Each declaration and each assignment is a statement of its own.
    files: ["clients/**", "examples/arena/**", "examples/chat-web/**"],
    rules: { "one-var": ["error", "never"], "no-multi-assign": "error", "no-return-assign": ["error", "always"], "no-sequences": "error", curly: "error" },
  },
  {
    // Stored text must reach the page only as text.
    files: ["console/**"],
    rules: {
      "no-restricted-properties": ["error", ...["innerHTML", "outerHTML", "insertAdjacentHTML", "setHTMLUnsafe", "createContextualFragment"]
        .map((property) => ({ property }))],
    },
  },
];
