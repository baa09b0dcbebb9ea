/**
 * The questions about a history that several rules ask.
 */
import type { AgainOut, DroppedOut } from "../../protocol/http/runs.ts";
import type { Program } from "./case.ts";
import type { Event, EventOf, History, Moment, Output, Run } from "./history.ts";
import { familyOf, isInside, isWithin, runOf } from "./program/paths.ts";

/** A rule gives a sentence for each violation. */
export type Rule = (facts: Facts) => Iterable<string>;

export type Accepted = EventOf<"verb">;
type ReportKind =
  | "begin"
  | "result"
  | "counted"
  | "wait"
  | "draw"
  | "bug"
  | "caught"
  | "time"
  | "offered"
  | "met"
  | "receipt"
  | "withdrawn";

/** The moment before all events. */
export const beginning: Moment = { index: -1, atMs: -Infinity };

export class Facts {
  readonly program: Program;
  /** The verbs that were not refused. */
  readonly verbs: readonly Accepted[];
  readonly #history: History;
  readonly #byKind = new Map<Event["is"], readonly Event[]>();

  constructor(history: History, program: Program) {
    this.#history = history;
    this.program = program;
    this.verbs = history.all("verb").filter(({ refusal }) => refusal === undefined);
  }

  all<Is extends Event["is"]>(is: Is): readonly EventOf<Is>[] {
    if (!this.#byKind.has(is)) this.#byKind.set(is, this.#history.all(is));
    return this.#byKind.get(is) as readonly EventOf<Is>[];
  }

  /** What workflow code has reported, unless its worker died at that moment, and so may not have stored it. */
  stored<Is extends ReportKind>(is: Is): EventOf<Is>[] {
    return this.all(is).filter((report: EventOf<ReportKind>) => report.worker.diedAtMs !== report.atMs);
  }

  /** The accepted verbs between two moments that concern the family of this path. */
  verbsAt(path: string, first: Moment, second: Moment): Accepted[] {
    return between(this.verbs, first, second).filter(({ run }) => familyOf(run.path) === familyOf(path));
  }

  /** The operator gives `force` only after a refusal has named a risk, and so accepts that. */
  isForced(path: string, first: Moment, second: Moment): boolean {
    return this.verbsAt(path, first, second).some(({ options }) => options.force);
  }

  refundOf(receipt: string | undefined): EventOf<"refunded"> | undefined {
    return this.all("refunded").find((refund) => refund.receipt === receipt);
  }

  isRefunded(receipt: string | undefined, moment: Moment): boolean {
    return (this.refundOf(receipt)?.index ?? Infinity) < moment.index;
  }

  runsBefore(moment: Moment): readonly Run[] {
    return before(this.all("look"), moment).at(-1)?.runs ?? [];
  }

  /** The entries of a dry run that list the step at `path`, or a child, loop or map around it. */
  listings(verb: Accepted, path: string): AgainOut[] {
    const again = (verb.dryRun?.Again ?? []).filter((entry) => this.#covers(entry, verb, path));
    return [...again, ...this.setAside(verb, path)];
  }

  /** The entries that set this work aside. If the code asks for it again, it gets new keys. */
  setAside(verb: Accepted, path: string): AgainOut[] {
    const entries = (verb.dryRun?.SetAside ?? []).map((entry) => ({ ...entry, Keys: "new" as const }));
    return entries.filter((entry) => this.#covers(entry, verb, path));
  }

  /** Whether the dry run has said that the work at `path` is done again with a new key. */
  announcesNewKey(verb: Accepted, path: string): boolean {
    // A repair that cannot list all its work needs `force`.
    const isUnknown = verb.dryRun?.Complete === false && verb.options.force === true;
    return isUnknown || this.listings(verb, path).some(({ Keys }) => Keys === "new");
  }

  /** Whether a dry run between two moments has said that this run loses a value of this kind. */
  isDropped(kind: DroppedOut["Kind"], run: string, first: Moment, second: Moment): boolean {
    const dropped = between(this.verbs, first, second).flatMap(({ dryRun }) => dryRun?.Dropped ?? []);
    return dropped.some(({ ID, Kind }) => ID === run && Kind === kind);
  }

  #covers({ ID, Kind, Name, Child }: AgainOut, verb: Accepted, path: string): boolean {
    if (Child !== undefined) {
      const child = this.#pathOf(Child, verb);
      return child !== undefined && isWithin(path, child);
    }
    // The dry run of a fork is about the work of the original.
    const run = ID === verb.run.ID || verb.verb === "fork" ? verb.run.path : this.#pathOf(ID, verb);
    if (run === undefined) return false;
    if (Kind === "loop" || Kind === "map") return isInside(Kind, path, run) || this.#restartsShared(Kind, verb, path);
    if (Kind !== "step") return false;
    // A codec hides the name of a step until its worker has stored something, so such an entry stands for any step of the run.
    if (Name === undefined) return runOf(path) === run;
    // The only step of an activity has the path of its task.
    return path === `${run}/${Name}` || path === run;
  }

  /** A fork shares its children with fixed IDs with its original. Its loop or map starts those again that the verb deletes. */
  #restartsShared(kind: "loop" | "map", verb: Accepted, path: string): boolean {
    const deleted = (verb.dryRun?.Deleted ?? []).flatMap((id) => this.#pathOf(id, verb) ?? []);
    return deleted.some((child) => isWithin(path, child) && isInside(kind, child, runOf(child)));
  }

  /** The path of the run that had this ID at that moment, or that got it later. */
  #pathOf(id: string, moment: Moment): string | undefined {
    const sightings = this.all("look").flatMap(({ index, atMs, runs }) =>
      runs.filter(({ ID }) => ID === id).map(({ path }) => ({ index, atMs, path })),
    );
    return (before(sightings, moment).at(-1) ?? sightings[0])?.path;
  }
}

export function before<T extends Moment>(events: readonly T[], moment: Moment): T[] {
  return events.filter(({ index }) => index < moment.index);
}

export function between<T extends Moment>(events: readonly T[], first: Moment, second: Moment): T[] {
  return events.filter(({ index }) => first.index < index && index < second.index);
}

/** Each event that has the key of an earlier one, after the last of those. */
export function* repeats<T>(events: readonly T[], keyOf: (event: T) => unknown): Generator<readonly [T, T]> {
  const last = new Map<unknown, T>();
  for (const event of events) {
    const earlier = last.get(keyOf(event));
    if (earlier !== undefined) yield [earlier, event];
    last.set(keyOf(event), event);
  }
}

type Leaf = Exclude<Output, null | readonly Output[]>;

/** The parts of an output, in the order of their statements. */
export function leavesOf(output: Output): Leaf[] {
  if (output === null) return [];
  return Array.isArray(output) ? (output as readonly Output[]).flatMap(leavesOf) : [output as Leaf];
}
