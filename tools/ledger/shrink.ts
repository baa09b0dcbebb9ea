/**
 * Makes a case smaller while it still breaks a rule. It can end at a simpler fault that breaks the same rule.
 */
import type { Case } from "./case.ts";

type Tree = Readonly<Record<string, unknown>>;

/** Without one of these fields, a case, a statement or an action has no meaning. */
const requiredFields = [
  "language",
  "seed",
  "program",
  "story",
  "main",
  "body",
  "other",
  "kind",
  "do",
  "time",
  "key",
  "items",
  "days",
  "overlap",
  "cases",
  "op",
  "chan",
];

export async function shrink(found: Case, breaks: (candidate: Case) => Promise<boolean>): Promise<Case> {
  let smallest = found;
  // Dropping a statement removes many fields at once, and dropping a field can make a statement needless.
  for (const change of [shorterLists, fewerFields, shorterLists]) {
    let candidates = [...variants(smallest, change)];
    for (let at = 0; at < candidates.length;) {
      const candidate = candidates[at] as Case;
      if (await breaks(candidate)) {
        smallest = candidate;
        candidates = [...variants(smallest, change)];
      } else at += 1;
    }
  }
  return smallest;
}

/** Each copy of `value` in which `change` has changed one list or object, the outer ones first. */
function* variants(value: unknown, change: (part: unknown) => Iterable<unknown>): Iterable<unknown> {
  if (typeof value !== "object" || value === null) return;
  yield* change(value);
  for (const [key, part] of Object.entries(value).reverse())
    for (const variant of variants(part, change))
      yield Array.isArray(value) ? value.with(Number(key), variant) : { ...value, [key]: variant };
}

/** Drops an action or a statement, or replaces a block by its contents. */
function* shorterLists(part: unknown): Iterable<unknown> {
  if (!Array.isArray(part)) return;
  const list = part as readonly { readonly body?: readonly object[]; readonly other?: readonly object[] }[];
  for (const [at, { body, other = [] }] of [...list.entries()].reverse()) {
    yield list.toSpliced(at, 1);
    if (body !== undefined) yield list.toSpliced(at, 1, ...body, ...other);
  }
}

/** Drops an optional field, or an item of a map. */
function* fewerFields(part: unknown): Iterable<unknown> {
  if (Array.isArray(part)) return;
  const fields = Object.entries(part as Tree);
  for (const [key, value] of fields) {
    if (!requiredFields.includes(key)) yield Object.fromEntries(fields.filter(([other]) => other !== key));
    if (key === "items" && Number(value) > 1) yield { ...(part as Tree), items: Number(value) - 1 };
  }
}
