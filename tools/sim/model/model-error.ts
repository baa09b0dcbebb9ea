/**
 * What the naive model throws when the engine breaks a rule.
 */
export class ModelError extends Error {
  override readonly name = "ModelError";
}

/** @throws ModelError when the engine did something that is not allowed */
export function demand(condition: unknown, why: string): asserts condition {
  if (!condition) throw new ModelError(why);
}
