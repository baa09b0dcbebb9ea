import tseslint from "typescript-eslint";
import { clarity, densePatterns } from "./tools/lint/clarity.js";

const noEnums = { selector: "TSEnumDeclaration", message: "Use a union." };

export default tseslint.config(
  { ignores: ["dist/", "commonjs/", "test/released/", "test/migrations/previous/", "node_modules/", ".slct/", "site/pages/"] },
  {
    files: ["**/*.{ts,tsx}"],
    extends: [...tseslint.configs.recommendedTypeChecked],
    languageOptions: { parserOptions: { projectService: true } },
    rules: {
      "@typescript-eslint/no-floating-promises": "error",
      "@typescript-eslint/no-misused-promises": "error",
      "@typescript-eslint/switch-exhaustiveness-check": "error",
      "@typescript-eslint/no-explicit-any": "error",
      "@typescript-eslint/consistent-type-imports": "error",
      // A name for a type that is derived from a schema.
      "@typescript-eslint/no-empty-object-type": ["error", { allowInterfaces: "with-single-extends" }],
      "no-restricted-syntax": ["error", noEnums],
    },
  },
  {
    files: ["{api,cluster,console,protocol,raft,runs,scripts,sdk,select,src}/**/*.{ts,tsx}"],
    // These show requests as they are on the wire.
    ignores: ["api/openapi/examples.ts"],
    plugins: { clarity },
    rules: {
      "no-restricted-syntax": ["error", noEnums, ...densePatterns],
      "clarity/no-nested-ternary-on-one-line": "error",
    },
  },
  {
    files: [
      "{protocol,raft,select}/**/*.ts",
      "runs/{format,views,rules}/**/*.ts",
      "cluster/inspect/**/*.ts",
      "sdk/{interpreter,limits,session}/**/*.ts",
    ],
    rules: {
      "no-restricted-globals": [
        "error",
        "Date",
        "setTimeout",
        "setInterval",
        "setImmediate",
        "performance",
        "process",
        "fetch",
      ],
      "no-restricted-properties": ["error", { object: "Math", property: "random" }],
    },
  },
);
