/**
 * docs/reference/errors.md: the two classes of errors, and the tables of their codes.
 */
import type { Declarations } from "./declarations.ts";
import { codeRows } from "./error-codes.ts";
import { code, membersList, page, table } from "./markdown.ts";

export function errorsPage(declarations: Declarations): string {
  const fields = (type: string) => declarations.members("sdk/client.ts", type).filter(({ name }) => name !== "name");
  const rows = Object.entries(codeRows).sort(([a], [b]) => a.localeCompare(b, "en"));
  const codesOf = (...classes: readonly string[]) =>
    table(
      ["code", "meaning, and what to do", "the run"],
      rows
        .filter(([, row]) => row.classes.join() === classes.join())
        .map(([name, row]) => [code(name), `${row.meaning} ${row.advice}`.trim(), row.run ?? "–"]),
    );
  return page(
    "Error codes of the SDK",
    "`tools/reference/error-codes.ts`",
    "The tables have every code that the SDK throws, or with which it ends a run. A client also passes on the [codes of the HTTP API](../api/errors.md). " +
      "[The guide](../sdk/guide.md#errors) shows how to catch them.",
    "The message of an `SlctError` never shows a token, a callback secret or the password of a URL.",
    "The last column says what happens to a run whose code does not catch the error. A dash means that workflow code never gets it. " +
      "A caller that awaits a failed run always gets a `Failure`, with the same code.",
    "## Codes of `SlctError`",
    codesOf("SlctError"),
    "## Codes of `Failure`",
    codesOf("Failure"),
    "## Codes of both classes",
    codesOf("SlctError", "Failure"),
    "## Fields of `SlctError`",
    membersList("error", fields("SlctError")),
    "## Fields of `Failure`",
    membersList("failure", fields("Failure")),
  );
}
