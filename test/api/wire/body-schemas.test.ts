/** A node compiles each schema at its first use, and does not check it. So a mistake in one must show here. */
import { Ajv } from "ajv";
import { expect, test } from "vitest";
import { schemas } from "../../../api/contract.ts";
import { routes } from "../../../api/routes.ts";
import { validatorOf } from "../../../api/wire/checks.ts";

test("each schema is valid, and that of a body is compiled once", () => {
  const ajv = new Ajv();
  for (const [name, schema] of Object.entries(schemas)) expect(ajv.validateSchema(schema), name).toBe(true);
  for (const name of routes.flatMap(({ body }) => body ?? [])) expect(validatorOf(name), name).toBe(validatorOf(name));
});
