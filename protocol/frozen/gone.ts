/**
 * What a receive gets in place of the result of a run that is gone. The engine stores it, so it is frozen: see README.md.
 */
import { splitId } from "./names.ts";

/**
 * The value has the form of a failed run's result. `details` tell it from the result of a run that has itself failed
 * with this error.
 */
export function goneResult(id: string) {
  const message = `the run ${id} is gone: it was deleted, or a later run has its ID`;
  return { error: { message, code: "gone", details: { ID: splitId(id).id } } };
}

/** Whether a receive at the result channel of the run `id` has got {@link goneResult}. */
export function isGoneResult(data: unknown, id: string): data is ReturnType<typeof goneResult> {
  const { error } = (data ?? {}) as Partial<ReturnType<typeof goneResult>>;
  return error?.code === "gone" && error.details?.ID === splitId(id).id;
}
