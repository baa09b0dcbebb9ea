/** The description of the API is generated. It is committed, so that a diff shows each change of the API. */
import { readFileSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { format, resolveConfig } from "prettier";
import { expect, test } from "vitest";
import { openapiDocument } from "../../tools/reference/openapi/document.ts";

test("api/openapi.json is up to date (REWRITE=1 rewrites it)", async () => {
  const filepath = fileURLToPath(new URL("../../api/openapi.json", import.meta.url));
  const current = await format(JSON.stringify(openapiDocument()), { ...(await resolveConfig(filepath)), filepath });
  if (process.env["REWRITE"] === "1") writeFileSync(filepath, current);
  expect(readFileSync(filepath, "utf8")).toBe(current);
});
