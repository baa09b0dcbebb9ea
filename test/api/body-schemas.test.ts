/** A node compiles each schema at its first use, and does not check it. So a mistake in one must show here. */
import { Ajv } from "ajv";
import { expect, test } from "vitest";
import { bodySchemas, type BodyName } from "../../api/schemas/bodies.js";
import { validatorOf } from "../../api/wire/checks.js";

test("each schema of a body is valid, and is compiled once", () => {
  const ajv = new Ajv();
  for (const name of Object.keys(bodySchemas) as BodyName[]) {
    expect(ajv.validateSchema(bodySchemas[name]), name).toBe(true);
    expect(validatorOf(name), name).toBe(validatorOf(name));
  }
});
