/**
 * docs/reference/errors.md: the two classes of errors, and the table of their codes.
 */
import type { Declarations } from "./declarations.js";
import { codeRows } from "./error-codes.js";
import { code, membersTable, page, table } from "./markdown.js";

export function errorsPage(declarations: Declarations): string {
  const fields = (type: string) => declarations.members("sdk/client.ts", type).filter(({ name }) => name !== "name");
  const rows = Object.entries(codeRows)
    .sort(([a], [b]) => a.localeCompare(b, "en"))
    .map(([name, row]) => [code(name), row.classes.map(code).join(", "), row.meaning, row.advice, row.run ?? "–"]);
  return page(
    "Error codes of the SDK",
    "`tools/reference/error-codes.ts`",
    "The table has every code that the SDK throws, or with which it ends a run. A client also passes on the [codes of the HTTP API](../api/errors.md). " +
      "[The guide](../sdk/guide.md#errors) shows how to catch them.",
    "The message of an `SlctError` never shows a token, a callback secret or the password of a URL.",
    "The last column says what happens to a run whose code does not catch the error. A dash means that workflow code never gets it. " +
      "A caller that awaits a failed run always gets a `Failure`, with the same code.",
    table(["code", "class", "meaning", "what to do", "the run"], rows),
    "## Fields of `SlctError`",
    membersTable("error", fields("SlctError")),
    "## Fields of `Failure`",
    membersTable("failure", fields("Failure")),
  );
}
