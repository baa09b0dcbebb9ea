/**
 * Which versions of one workflow, and which of its calls of `p.since`, are still needed.
 *
 * Runs continue between a check and its deployment. So a call also stays for a run of an earlier version that has not
 * reached it.
 */
import { newestOf, type DefinitionOut } from "../../../protocol/definitions.ts";
import { isOlder } from "../../../protocol/serves.ts";
import { hasChangesOf } from "../../interpreter/for-worker.ts";
import type { AnyDefinition } from "../../workflow/definition.ts";
import { unwrapped } from "../../workflow/guard/wrapping.ts";
import { counted, Tally, type CheckFinding } from "./report.ts";

/** What one run needs of the code. */
export interface Need {
  readonly id: string;
  /** The version that the run has, and the version that would execute it. */
  readonly from: string;
  readonly to: string;
  /** The versions for which `p.since` is false in the run. */
  readonly older: ReadonlySet<string>;
}

/** Runs by version. */
type Tallies = Map<string, Tally>;

function note(tallies: Tallies, version: string, id: string): void {
  const tally = tallies.get(version) ?? new Tally();
  tallies.set(version, tally);
  tally.add(id);
}

class Needs {
  readonly versions: Tallies = new Map();
  readonly older: Tallies = new Map();
  /** Runs that have still to move, by the version that they have. */
  readonly unmoved: Tallies = new Map();

  add({ id, from, to, older }: Need): void {
    for (const version of new Set([from, to])) note(this.versions, version, id);
    for (const version of older) note(this.older, version, id);
    if (from !== to) note(this.unmoved, from, id);
  }
}

export class Usage {
  readonly open = new Needs();
  readonly failed = new Needs();
  /** The needs of the runs with a failed compensation. Only their own code can finish it. */
  readonly owing = new Needs();
  /** The needs of the runs that schedules and windows will start. */
  readonly planned = new Needs();
  /** The versions that open runs have now. */
  readonly stored = new Set<string>();
  /** The versions in the workflow's calls of `p.since`, each with the lines that replays have reached. */
  readonly calls = new Map<string, Set<string>>();
  /** An open run cannot be read. Its needs are not known, so the check advises to remove nothing. */
  hasUnreadable = false;
  readonly #name: string;
  readonly #versions: readonly string[];
  readonly #rollbacks: readonly Rollback[];

  constructor(name: string, definitions: readonly AnyDefinition[]) {
    this.#name = name;
    this.#versions = definitions.map(({ version }) => version);
    for (const version of definitions.flatMap(callsIn)) this.calls.set(version, new Set());
    this.#rollbacks = rollbacksIn(definitions);
  }

  /** @param line is slow, so it is called only if the line is needed */
  noteCall(version: string, line: () => string | undefined): void {
    const lines = this.calls.get(version) ?? new Set();
    this.calls.set(version, lines);
    const place = lines.size === 0 || this.#rollbackOf(version) ? line() : undefined;
    if (place !== undefined) lines.add(place);
  }

  /**
   * The rollback that uses this version. Undefined even if a replay has found one of its two checks at further lines,
   * which are in other functions.
   */
  #rollbackOf(version: string): Rollback | undefined {
    return this.#rollbacks.find(({ added, removed, count }) => {
      const marks = [added, removed];
      return marks.includes(version) && marks.every((one) => (this.calls.get(one)?.size ?? 0) <= count);
    });
  }

  /** @param served the versions that workers have now */
  findings(served: readonly string[]): CheckFinding[] {
    const newest = this.#versions.reduce((last, one) => (isOlder(one, last) ? last : one));
    const all = [
      ...this.#versions.filter((version) => version !== newest).map((version) => this.#ofVersion(version)),
      ...Array.from(this.calls.keys(), (version) => this.#ofCalls(version, served)),
    ];
    return all.filter(({ verdict }) => verdict === "keep" || !this.hasUnreadable);
  }

  /** The highest declared version sets the limits, even if a rollback has deployed a lower one again. */
  limitFindings(declared: readonly DefinitionOut[]): CheckFinding[] {
    const workflow = this.#name;
    const all = declared.filter(({ Type }) => Type === workflow);
    const { Version: version, Limits = [] } = newestOf(all, undefined) ?? {};
    if (version === undefined || !this.#versions.every((one) => isOlder(one, version))) return [];
    const own = all.filter(({ Version = "" }) => this.#versions.includes(Version));
    if (JSON.stringify(newestOf(own, undefined)?.Limits ?? []) === JSON.stringify(Limits)) return [];
    const advice = `After a rollback, run: slct definition rm ${workflow} ${version}`;
    const message = `the limits of ${workflow} keep the values of version ${version}, which the code does not have. ${advice}`;
    return [{ verdict: "warn", code: "no_version", workflow, version, count: 0, runs: [], message }];
  }

  #ofVersion(version: string): CheckFinding {
    const open = this.open.versions.get(version);
    const planned = this.planned.versions.get(version);
    const owing = this.owing.versions.get(version);
    const finding = (why: string) => this.#finding({ code: "version", version }, open ?? planned ?? owing, why);
    if (open) return finding(`${counted(open.count, "open run")} ${open.count === 1 ? "needs" : "need"} it`);
    if (planned) return finding(`${planned.runs[0]} starts runs with it`);
    if (owing) return finding(owedText(owing));
    return finding(`no open run has it${lostRetries(this.failed.versions.get(version))}`);
  }

  #ofCalls(version: string, served: readonly string[]): CheckFinding {
    // Only the runs of the versions between the two checks of a rollback can take its branch.
    const { added, removed = version } = this.#rollbackOf(version) ?? {};
    const isEarlier = (one: string) => !hasChangesOf(one, removed) && (added === undefined || hasChangesOf(one, added));
    const older = this.open.older.get(removed);
    const [from, unmoved] = [...this.open.unmoved].find(([one]) => isEarlier(one)) ?? [];
    const owing = this.owing.older.get(removed);
    const finding = (why: string) => this.#finding({ code: "since", version }, older ?? unmoved ?? owing, why);
    if (older)
      return finding(`${counted(older.count, "open run")} ${older.count === 1 ? "needs" : "need"} the old way`);
    if (unmoved) return finding(`${counted(unmoved.count, "open run")} of version ${from} can still take the old way`);
    if (owing) return finding(owedText(owing));
    const running = served.find((one) => isEarlier(one) && !this.#versions.includes(one));
    const wait = running === undefined ? "" : `. First stop the workers of version ${running}, and check again`;
    return finding(`no open run needs the old way${lostRetries(this.failed.older.get(removed))}${wait}`);
  }

  #finding(part: Pick<CheckFinding, "code" | "version">, users: Tally | undefined, why: string): CheckFinding {
    const { code, version } = part;
    const { count, runs } = users ?? new Tally();
    const [place] = (code === "since" && this.calls.get(version)) || [];
    const message = `${code === "since" ? `p.since(${version}) in` : `version ${version} of`} ${this.#name}: ${why}`;
    const verdict = users ? "keep" : "remove";
    return { verdict, code, workflow: this.#name, version, count, runs, ...(place && { place }), message };
  }
}

function owedText({ count }: Tally): string {
  return `it is needed for the failed compensations of ${counted(count, "run")}`;
}

function lostRetries(failed: Tally | undefined): string {
  return failed ? `, but a retry of ${counted(failed.count, "failed run")} would need it` : "";
}

/**
 * The versions in the calls of `p.since` that the source of the workflow's function shows. Replays find the calls in
 * other functions, but only those that some run reaches.
 */
function callsIn(definition: AnyDefinition): string[] {
  const versions = Array.from(sourceOf(definition).matchAll(callPattern), ([, version = ""]) => version);
  return versions.filter((version) => hasChangesOf(definition.version, version));
}

const callPattern = /\.since\(\s*["']?([\w.-]+)["']?\s*\)/g;
const rollbackPattern = new RegExp(
  String.raw`(?<![!\w$])[\w$]+${callPattern.source}\s*&&\s*![\w$]+${callPattern.source}`,
  "g",
);

/** A rollback is a pair of version checks such as `p.since(3) && !p.since(4)`. The code has it `count` times. */
interface Rollback {
  readonly added: string;
  readonly removed: string;
  readonly count: number;
}

/** Finds the rollbacks whose two versions the code does not check anywhere else. */
function rollbacksIn(definitions: readonly AnyDefinition[]): Rollback[] {
  const calls = definitions.flatMap(callsIn);
  const pairs = definitions.flatMap((one) => [...sourceOf(one).matchAll(rollbackPattern)]);
  return pairs.flatMap(([, added = "", removed = ""]) => {
    const count = pairs.filter((pair) => pair[1] === added && pair[2] === removed).length;
    const isOnlyUse = (version: string) => calls.filter((one) => one === version).length === count;
    return isOlder(added, removed) && isOnlyUse(added) && isOnlyUse(removed) ? { added, removed, count } : [];
  });
}

function sourceOf({ run }: AnyDefinition): string {
  const source = unwrapped(run).map((code) => Function.prototype.toString.call(code));
  return source.join("\n").replace(/\/\*[\s\S]*?\*\/|(?<=\s)\/\/.*/g, "");
}
