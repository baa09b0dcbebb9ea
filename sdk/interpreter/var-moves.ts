/**
 * Keeps an object that a step has moved within `p.vars` the same object in a replay, because the code may refer to it.
 * An example is `p.vars.done.push(p.vars.open.shift())`.
 */
import type { MovedVar, VarPath } from "../../runs/format/run.js";
import type { Run } from "./run.js";
import { hasMembers, setMember, valueAt, type Members } from "./var-changes.js";
import { objectsIn, turnedInto, type ObjectTree } from "./var-objects.js";

/** The most moved objects that a step notes. */
const movedMax = 100;

/**
 * The member of an entry that lists the moved objects.
 * @param earlier the objects of the variables before the changes
 */
export function movedVarsOf(run: Run, earlier: ObjectTree): { movedVars?: readonly MovedVar[] } {
  const moved = [...movesIn(objectsIn(run.vars), earlier, new Map(placesIn(earlier, [])), [])];
  const [first] = moved;
  if (first && moved.length > movedMax) {
    const what = `a step has moved more than ${movedMax} objects of p.vars.${first[0][0]}, and a replay may copy the others`;
    run.notes.warnings.add(`${what}. Move them in the code of the workflow`);
  }
  return first ? { movedVars: moved.slice(0, movedMax) } : {};
}

function* placesIn(tree: ObjectTree, path: VarPath): Iterable<[Members, VarPath]> {
  for (const [name, { object, inner }] of tree) {
    yield [object, [...path, name]];
    yield* placesIn(inner, [...path, name]);
  }
}

/** @param old the earlier members of the same holder. It is undefined if the holder is new */
function* movesIn(
  tree: ObjectTree,
  old: ObjectTree | undefined,
  places: ReadonlyMap<Members, VarPath>,
  path: VarPath,
): Iterable<MovedVar> {
  for (const [name, { object, inner }] of tree) {
    const before = old?.get(name);
    const hasStayed = before?.object === object;
    const source = hasStayed ? undefined : places.get(object);
    if (source) yield [source, [...path, name]];
    else yield* movesIn(inner, hasStayed ? before.inner : undefined, places, [...path, name]);
  }
}

/**
 * Call this before the variables are restored.
 * @returns a function that afterwards puts each moved object in the place of its copy
 */
export function movingOf({ vars, code }: Run, moved: readonly MovedVar[] = []): () => void {
  const objects = moved.map(([source]) => valueAt(vars, source));
  return () => {
    for (const [at, [, target]] of moved.entries()) {
      const object = objects[at];
      const copy = valueAt(vars, target);
      if (!hasMembers(object) || !hasMembers(copy)) continue;
      const place = { depth: 1, place: target.join("."), removed: code.loopVars.removed };
      setMember(valueAt(vars, target.slice(0, -1)) as Members, target.at(-1) ?? "", turnedInto(object, copy, place));
    }
  };
}
