/**
 * A path names a piece of work, whichever run or key executes it. So work that is done again has the same path.
 *
 * In `a/call2.1/charge5_0`, `a` is a run of `main`, and `call2.1` the child that statement 2 has called in item 1 of a map.
 * `charge5_0` is statement 5 of that child in iteration 0 of a loop, and also the name of its step. `~1` is round 1 of a `for` loop.
 * A fork of `a` has a path such as `a.fork3`, and a restart `a-again4`.
 */

export function runOf(path: string): string {
  return path.slice(0, path.lastIndexOf("/"));
}

export function nameOf(path: string): string {
  return path.slice(path.lastIndexOf("/") + 1);
}

export function rootOf(path: string): string {
  return path.replace(/\/.*/, "");
}

/** A run of `main`, its forks, its restarts and all their children are one family. */
export function familyOf(path: string): string {
  return rootOf(path).replaceAll(/\.fork\d+|-again\d+/g, "");
}

export function isWithin(path: string, outer: string): boolean {
  return path === outer || path.startsWith(`${outer}/`);
}

/** Whether the work is done in a loop or a map of the run at `run`, or by a child that it has started there. */
export function isInside(kind: "loop" | "map", path: string, run: string): boolean {
  if (!path.startsWith(`${run}/`)) return false;
  const name = rootOf(path.slice(run.length + 1));
  return name.includes(kind === "loop" ? "_" : ".");
}

/** Whether the work is done by a child with a fixed ID, or below one. */
export function hasFixedId(path: string): boolean {
  return path.includes("/fixed");
}

/** Whether the work is done by a child whose ID is a `p.uuid()`, or below one. */
export function hasDrawnId(path: string): boolean {
  return path.includes("/drawn");
}

/** A receipt is the path of its charge and a number, such as `a/charge1#7`. */
export function pathOfReceipt(receipt: string): string {
  return receipt.replace(/#.*/, "");
}

/** The number of the statement that has this path or this receipt. */
export function numberOf(path: string): number {
  return Number(/\d+/.exec(nameOf(path))?.[0]);
}

/** The value that the offer or the client at this path sends at a channel, such as `a/offer3:van`. */
export function valueOf(path: string, chan: string): string {
  return `${path}:${chan}`;
}

export function pathOfValue(value: string): string {
  return value.replace(/:.*/, "");
}
