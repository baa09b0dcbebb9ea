/** The schemas of responses are generated, and committed so that no build has to generate them. */
import { readFileSync, writeFileSync } from "node:fs";
import { expect, test } from "vitest";
import { schemasFile, schemasText } from "../../tools/reference/response-schemas.js";

test("api/openapi/response-schemas.ts is up to date (REWRITE=1 rewrites it)", async () => {
  const current = await schemasText();
  if (process.env["REWRITE"] === "1") writeFileSync(schemasFile, current);
  expect(readFileSync(schemasFile, "utf8")).toBe(current);
});
