/**
 * What a worker says that it can run, with each poll: the versions of a workflow, or the activities of a queue. The
 * list only explains why a run waits. The service delivers runs without looking at it.
 */
import { typeOf } from "./names.ts";
import type { WorkerOut } from "./http/runs.ts";

/** The parameter `serves` has at most this many characters. */
export const servesLengthMax = 1024;

const migrates = "<=";

/** The item for a version with `migrate`, which takes the runs of all versions that are not newer. */
export function upTo(version: string): string {
  return migrates + version;
}

/** The item for an activity with a concurrency or rate limit, which this worker applies. */
export function limited(activity: string): string {
  return `${activity} (limited)`;
}

/** Whether a worker with this list runs the version or the activity. */
export function isServed(serves: readonly string[], wanted: string): boolean {
  return serves.some(
    (one) =>
      one === wanted ||
      one === limited(wanted) ||
      (one.startsWith(migrates) && !isOlder(one.slice(migrates.length), wanted)),
  );
}

/** Whether a worker with this list can move the runs of `version` to another one. */
export function isMoved(serves: readonly string[], version: string): boolean {
  const others = serves.filter((one) => one !== version && one !== upTo(version));
  return isServed(others, version);
}

/**
 * Whether an active one of these workers can move the run `id` from `version` to another one. An undefined `version`
 * stands for any version.
 */
export function wouldMove(workers: readonly WorkerOut[], id: string, version: string | undefined): boolean {
  const moves = (serves: readonly string[]) =>
    version === undefined ? serves.some((one) => one.startsWith(migrates)) : isMoved(serves, version);
  const types = workers.flatMap(({ Active, Types }) => (Active ? Types : []));
  return types.some(({ Type, Serves = [] }) => Type === typeOf(id) && moves(Serves));
}

/** Only versions of the same form have an order: 2 and 10, 1.9 and 1.10, or two dates. */
export function isOlder(version: string, than: string): boolean {
  const formOf = (one: string) => one.replace(/\d+/g, "0");
  const isOrdered = /^0([.-]0)*$/.test(formOf(version)) && formOf(version) === formOf(than);
  return isOrdered && version.localeCompare(than, "en", { numeric: true }) < 0;
}

/**
 * The items with commas between them. Within an item, a comma is `%2C` and a percent sign is `%25`.
 * @returns undefined if no query can carry the list. A part of it would say that the worker lacks the rest
 */
export function writeServes(serves: readonly string[]): string | undefined {
  const text = serves.map((one) => one.replace(/[,%]/g, encodeURIComponent)).join(",");
  return text === "" || text.length > servesLengthMax || /\p{Surrogate}/u.test(text) ? undefined : text;
}

export function readServes(text: string): string[] {
  return text.split(",").map((one) => one.replace(/%2[C5]/gi, decodeURIComponent));
}
