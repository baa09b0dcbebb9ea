/** `slct/eslint`: a rule that finds variables of a workflow whose changes a crash would lose. */
import type { ScopeManager } from "eslint-scope";
import { lostChanges, type LostChange } from "./workflow/guard/lost-changes.ts";

interface RuleContext {
  readonly sourceCode: { readonly scopeManager: ScopeManager };
  report(problem: LostChange): void;
}

const rule = {
  meta: { type: "problem", schema: [] },
  create: (context: RuleContext) => ({
    Program() {
      for (const change of lostChanges(context.sourceCode.scopeManager)) context.report(change);
    },
  }),
};

/**
 * A part of an `eslint.config.js`, for ESLint 9 or newer. It turns on the rule `slct/no-lost-change`.
 * ```js
 * export default [...others, recommended];
 * ```
 */
export const recommended: { name: string; plugins: { slct: object }; rules: { "slct/no-lost-change": "error" } } = {
  name: "slct/recommended",
  plugins: { slct: { meta: { name: "slct" }, rules: { "no-lost-change": rule } } },
  rules: { "slct/no-lost-change": "error" },
};
