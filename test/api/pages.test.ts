/** The pages of the manual that are generated from the tables of the API. */
import { readFileSync, writeFileSync } from "node:fs";
import { expect, test } from "vitest";
import { httpErrorsPage } from "../../tools/reference/http-errors.js";
import { routesPage } from "../../tools/reference/routes.js";

test.each([
  ["docs/api/errors.md", httpErrorsPage],
  ["docs/reference/routes.md", routesPage],
])("%s is up to date (REWRITE=1 rewrites it)", (path, page) => {
  const file = new URL(`../../${path}`, import.meta.url);
  if (process.env["REWRITE"] === "1") writeFileSync(file, page());
  expect(readFileSync(file, "utf8")).toBe(page());
});
