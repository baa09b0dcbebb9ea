/**
 * Keeps an object that stands in two places of `p.vars` one object in a replay, although JSON has two copies of it. A
 * loop may put a row into a list and into `p.vars.current`, and later code changes it through one of them.
 */
import type { SharedVar, VarPath } from "../../../runs/format/run.ts";
import type { Run } from "../run.ts";
import { hasMembers, isCollection, setMember, textOf, valueAt, type Members } from "./changes.ts";
import { isWithin } from "./parts.ts";

/**
 * The member of an entry or a frame that lists the shared objects.
 * @param changed gives the parts that the step or the loop has changed. A replay shares all other objects by itself
 */
export function sharedVarsOf(run: Run, changed: () => readonly VarPath[]): { sharedVars?: readonly SharedVar[] } {
  const all = [...sharedIn(run.vars, [], new Map())];
  if (all.length === 0) return {};
  const paths = changed();
  const isChanged = (place: VarPath) => paths.some((path) => isWithin(place, path) || isWithin(path, place));
  const shared = all.filter((places) => places.some(isChanged));
  return shared.length > 0 ? { sharedVars: shared } : {};
}

function* sharedIn(holder: Members, path: VarPath, seen: Map<Members, VarPath>): Iterable<SharedVar> {
  for (const [name, object] of Object.entries(holder)) {
    if (!hasMembers(object) && !isCollection(object)) continue;
    const place = [...path, name];
    const first = seen.get(object as Members);
    if (first) yield [first, place];
    else yield* sharedIn(object as Members, place, seen.set(object as Members, place));
  }
}

/**
 * Call this before the variables are restored.
 * @returns a function that joins the copies afterwards. It prefers an object that has kept its place, because the code
 *   may refer to that one
 */
export function sharingOf(vars: Members, shared: readonly SharedVar[] = []): () => void {
  const earlier = shared.map((places) => places.map((place) => valueAt(vars, place)));
  return () => {
    for (const [at, [first, second]] of shared.entries()) {
      const hasStayed = (place: VarPath, side: number) => valueAt(vars, place) === earlier[at]?.[side];
      const [source, target] = hasStayed(second, 1) && !hasStayed(first, 0) ? [second, first] : [first, second];
      const object = valueAt(vars, source);
      const isCopy = (hasMembers(object) || isCollection(object)) && textOf(object) === textOf(valueAt(vars, target));
      if (isCopy) setMember(valueAt(vars, target.slice(0, -1)) as Members, target.at(-1) ?? "", object);
    }
  };
}
