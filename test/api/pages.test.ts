/** The pages of the manual that are generated from the tables of the API. */
import { readFileSync, writeFileSync } from "node:fs";
import { expect, test } from "vitest";
import { httpErrorsPage } from "../../tools/reference/http-errors.ts";
import { withMaximumSizes } from "../../tools/reference/maximum-sizes.ts";
import { problemsPage } from "../../tools/reference/problems-page.ts";
import { routesPage } from "../../tools/reference/routes.ts";

const fileOf = (path: string) => new URL(`../../${path}`, import.meta.url);

test.each([
  ["docs/api/errors.md", httpErrorsPage],
  ["docs/reference/routes.md", routesPage],
  ["docs/reference/problems.md", problemsPage],
  ["docs/guarantees.md", () => withMaximumSizes(readFileSync(fileOf("docs/guarantees.md"), "utf8"))],
])("%s is up to date (REWRITE=1 rewrites it)", (path, page) => {
  const file = fileOf(path);
  if (process.env["REWRITE"] === "1") writeFileSync(file, page());
  expect(readFileSync(file, "utf8")).toBe(page());
});
