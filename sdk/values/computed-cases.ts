/**
 * Optional cases and lists of cases. They become plain cases before a select begins, so the journal and the service
 * never see them.
 */
import type { Case, Cases, ComputedCases } from "./cases.ts";

/** The fields that name the case that has fired. */
interface Name {
  readonly tag: string;
  readonly index?: number;
}

/**
 * Calls `select` with the cases that are not left out, in their order, and names its result as `given` does.
 * @throws TypeError for a value that is no case, and if all cases are left out
 */
export function selectComputed<Result>(
  given: ComputedCases,
  select: (cases: Cases) => Promise<{ readonly tag: string }>,
): Promise<Result> {
  if (Object.values(given).every(isCase)) return select(given as Cases) as Promise<Result>;
  const named = Object.entries(given).flatMap(([tag, one]): (readonly [Name, unknown])[] =>
    Array.isArray(one) ? one.map((item, index) => [{ tag, index }, item]) : [[{ tag }, one]],
  );
  const kept = named.filter(([, one]) => one !== false && one !== null && one !== undefined);
  const [wrong] = kept.find(([, one]) => !isCase(one)) ?? [];
  if (wrong) throw new TypeError(`${textOf(wrong)} is no case of a select. To leave it out, give false or undefined`);
  if (kept.length === 0) {
    const tags = Object.keys(given).join(", ");
    throw new TypeError(`all cases of the select are left out (${tags}), so it would wait for ever`);
  }
  // A replay depends on the number of microtasks before the code continues, so leaving a case out must not add one.
  if (!Object.values(given).some(Array.isArray))
    return select(Object.fromEntries(kept.map(([{ tag }, one]) => [tag, one as Case<unknown>]))) as Promise<Result>;
  const names = new Map(kept.map(([name]) => [keyOf(name), name]));
  const cases = Object.fromEntries(kept.map(([name, one]) => [keyOf(name), one as Case<unknown>]));
  return select(cases).then((selected) => Object.assign(selected, names.get(selected.tag)) as Result);
}

function isCase(one: unknown): boolean {
  return typeof (one as Partial<Case<unknown>> | null | undefined)?.body === "function";
}

/** Each key has brackets, so no two are equal, and none is a number, which an object would move to the front. */
function keyOf({ tag, index }: Name): string {
  return `${tag}[${index ?? ""}]`;
}

function textOf(name: Name): string {
  return name.index === undefined ? name.tag : keyOf(name);
}
