/**
 * Judges the runs of a check one by one, and keeps only their counts.
 */
import { namespaceOf } from "../../../protocol/frozen/names.ts";
import type { StateOut } from "../../../protocol/http/responses.ts";
import { scheduleName, typeOf } from "../../../protocol/names.ts";
import { isOlder } from "../../../protocol/serves.ts";
import { queuedName } from "../../../runs/format/internal.ts";
import type { DoneData, RunningData } from "../../../runs/format/run.ts";
import type { WholeState } from "../../client/states/states.ts";
import { firstLineOf } from "../../session/returns.ts";
import { isSlctError } from "../../values/errors.ts";
import { lineIn } from "../../values/frames.ts";
import type { AnyDefinition } from "../../workflow/definition.ts";
import { Registry } from "../registry.ts";
import { checkSource } from "../source.ts";
import type { Reader } from "./reading.ts";
import {
  lackingFields,
  problemOf,
  rehearseCompleted,
  rehearseOpen,
  rehearseRetry,
  retryOf,
  type Rehearsal,
} from "./rehearsal.ts";
import { Problems, type CheckFinding, type Problem, type Subject } from "./report.ts";
import { Usage, type Need } from "./usage.ts";

export interface SurveyOptions {
  readonly definitions: readonly AnyDefinition[];
  readonly reader: Reader;
  /** Whether the runs of this workflow are meant for the code. */
  readonly covers: (type: string) => boolean;
  readonly surroundings: Omit<Rehearsal["surroundings"], "isGuarded" | "onUnchecked" | "onSince" | "onStoredLoop">;
}

interface Read {
  readonly state: StateOut;
  readonly data: RunningData;
  readonly done: DoneData | undefined;
}

interface Judged {
  readonly problem: Problem | undefined;
  /** Fields that a loop state lacks. */
  readonly warnings: ReadonlyMap<string, Problem>;
  readonly need: Need;
}

/** How often a run is read again before a guess about its step counts as a problem. */
const looksMax = 10;

export class Survey {
  readonly problems = new Problems();
  readonly usages = new Map<string, Usage>();
  readonly counts = { open: 0, completed: 0, failed: 0, skipped: 0 };
  readonly #refusals = new Refusals();
  readonly #options: SurveyOptions;
  readonly #registry: Registry;

  constructor(options: SurveyOptions) {
    this.#options = options;
    this.#registry = new Registry(options.definitions);
    for (const { name, task } of options.definitions)
      if (!task && options.covers(name) && !isOfSdk(name))
        this.usages.set(name, new Usage(name, this.#versionsOf(name)));
  }

  async open(listed: WholeState, looks = 1): Promise<void> {
    const { reader } = this.#options;
    const isCovered = this.#covers(listed.ID);
    if (!isCovered) this.counts.skipped += 1;
    if (!isCovered && !planningTypes.includes(typeOf(listed.ID))) return;
    const read = await this.#read(listed, "open");
    if (read === undefined || read.done) return;
    if (!isCovered) return this.#plan(read);
    if (read.data.task) return this.#task(read);
    const { data } = read;
    const state = await reader.delivered(read.state, data);
    const { problem, warnings, need } = await this.#judge(state, data, rehearseOpen);
    const now = problem?.isGuess && looks < looksMax ? await reader.again(state) : undefined;
    if (now) return this.open(now, looks + 1);
    this.#note(read, "open", problem);
    if (problem === undefined) this.#refusals.addRun(subjectOf(read, "open"));
    for (const warning of warnings.values()) this.problems.add(subjectOf(read, "open"), warning);
    this.#plan(read);
    const usage = this.usages.get(data.process);
    usage?.open.add(need);
    if (data.version !== "" && problem?.code !== "no_version") usage?.stored.add(data.version);
  }

  /**
   * Judges a completed run. Its problem counts only if an open run can take the same path. Otherwise it only helps to
   * find the calls of `p.since`.
   */
  async completed(listed: StateOut, usage: Usage): Promise<void> {
    const read = await this.#read(listed, "completed");
    if (read?.done === undefined || read.data.task) return;
    const { version, older = [] } = read.data;
    const { problem } = await this.#judge(read.state, read.data, rehearseCompleted);
    if (usage.stored.has(version) && older.every((way) => usage.open.older.has(way.version)))
      this.#note(read, "completed", problem);
  }

  async failed(listed: StateOut): Promise<void> {
    const read = this.#covers(listed.ID) ? await this.#read(listed, "failed") : undefined;
    const retry = read?.done && !read.data.task && retryOf(read.state, read.done, read.data);
    if (!read || !retry) return;
    const { problem, need } = await this.#judge(read.state, retry.data, (one) => rehearseRetry(one, retry.failed));
    this.#note(read, "failed", problem);
    const usage = this.usages.get(read.data.process);
    (retry.data.retried?.isOwed ? usage?.owing : usage?.failed)?.add(need);
  }

  /** Call this once, after the last run. */
  finish(): CheckFinding[] {
    this.#refusals.report(this.problems);
    return this.problems.findings;
  }

  /**
   * Whether the run is meant for this code. The SDK's own workflows count only if the code has them, because another
   * deployment may execute them.
   */
  #covers(id: string): boolean {
    const type = typeOf(id);
    return (
      namespaceOf(id) === "" && this.#options.covers(type) && (!isOfSdk(type) || this.#versionsOf(type).length > 0)
    );
  }

  #versionsOf(name: string): readonly AnyDefinition[] {
    return this.#options.definitions.filter((one) => one.name === name && !one.task);
  }

  #note(read: Read, status: Subject["status"], problem: Problem | undefined): void {
    this.counts[status] += 1;
    if (problem) this.problems.add(subjectOf(read, status), problem);
  }

  /**
   * Reads a run with its journal. Undefined if the state is gone, is not a run, has kept nothing, or cannot be decoded.
   */
  async #read(listed: WholeState, status: Subject["status"]): Promise<Read | undefined> {
    const { reader } = this.#options;
    let state: WholeState | undefined;
    try {
      state = listed.Journal ? listed : await reader.whole(listed);
      if (state === undefined) return undefined;
      const stored = await reader.dataOf(state);
      const data = stored && (await reader.runOf(state, stored));
      const done = stored && "result" in stored ? stored : undefined;
      return data && { state: await reader.withDecodedResults(state), data, done };
    } catch (error) {
      // A host refuses to read a journal that it cannot hold. Any other error of that read is one of the service.
      if (state === undefined && !isSlctError(error, "too_large")) throw error;
      const workflow = typeOf(listed.ID);
      const text = `it cannot be ${state ? "decoded" : "read"}: ${firstLineOf(error)}`;
      this.counts[status] += 1;
      this.problems.add({ id: listed.ID, status, workflow, version: "" }, { code: "unreadable", text });
      // A schedule can start any workflow.
      for (const [name, usage] of this.usages)
        usage.hasUnreadable ||= status === "open" && (name === workflow || planningTypes.includes(workflow));
      return undefined;
    }
  }

  async #judge(
    state: StateOut,
    data: RunningData,
    rehearse: (rehearsal: Rehearsal) => Promise<Problem | undefined>,
  ): Promise<Judged> {
    const usage = this.usages.get(data.process);
    const older = new Set(data.older?.map(({ version }) => version));
    const onSince = (version: string, isNew: boolean) => {
      if (!isNew) older.add(version);
      usage?.noteCall(version, () => lineIn(new Error().stack));
    };
    const warnings = new Map<string, Problem>();
    const warn = (warning: Problem | undefined) => {
      if (warning) warnings.set(warning.text, warning);
    };
    const onUnchecked = (refusal: string) => this.#refusals.addUse(data, refusal);
    const onStoredLoop = (first: unknown, stored: unknown) => warn(usage && lackingFields(first, stored));
    const need = { id: state.ID, from: data.version, to: data.version, older };
    let found: Rehearsal["found"] | undefined;
    try {
      found = this.#registry.find(data);
      need.to = found.workflow.version;
      need.from = found.migratedFrom ?? need.to;
      checkSource(found.workflow);
      const isGuarded = !found.workflow.isHosted;
      const surroundings = { ...this.#options.surroundings, isGuarded, onUnchecked, onSince, onStoredLoop };
      return { problem: await rehearse({ state, found, surroundings }), warnings, need };
    } catch (error) {
      const isMissing = found === undefined && isSlctError(error, "unknown_process");
      const problem = isMissing
        ? this.#missing({ name: data.process, version: data.version })
        : problemOf(error, state.ID);
      return { problem, warnings, need };
    }
  }

  #missing({ name, version }: Target): Problem {
    const versions = this.#versionsOf(name).map((one) => one.version);
    if (versions.length === 0) return { code: "no_workflow", text: `the code has no workflow ${name}` };
    const advice = versions.every((one) => isOlder(one, version))
      ? "A run never moves to a lower version, so roll back under a higher one"
      : "Keep that version, or give a newer one migrate: true";
    return { code: "no_version", text: `the code has no version ${version} of ${name}. ${advice}` };
  }

  /**
   * A task has no journal to fit. Workers can share a queue without sharing its activities, so a missing one is a
   * warning.
   */
  #task(read: Read): void {
    const queue = this.#options.definitions.find(({ name, task }) => task && name === read.data.process);
    if (queue === undefined) {
      this.counts.skipped += 1;
      return;
    }
    const text = queue.lacks?.(read.data.input);
    this.#note(read, "open", text === undefined ? undefined : { code: "no_activity", text, isWarning: true });
  }

  /** Checks the run that a schedule or a window will start, because those keep the version of their workflow. */
  #plan({ state: { ID: id }, data }: Read): void {
    const target = targetOf(data);
    if (!target?.version || target.task || !this.#options.covers(target.name)) return;
    const { name, version } = target;
    const code = this.#registry.codeFor(target);
    if (code) return this.usages.get(name)?.planned.add({ id, from: version, to: code.version, older: new Set() });
    const missing = this.#missing(target);
    const problem = { ...missing, text: `it will start a run, and ${missing.text}` };
    this.problems.add({ id, status: "open", workflow: name, version }, problem);
  }
}

/** The SDK's own workflows that start those of users. */
export const planningTypes: readonly string[] = [scheduleName, queuedName];

type Target = Pick<AnyDefinition, "name" | "version" | "task">;

/** The fields of the loop state in which a schedule or a window names the workflow that it will start. */
interface Planning {
  readonly plan?: { readonly process: Target };
  readonly rule?: { readonly quietMs?: unknown; readonly target?: Target } | null;
}

function targetOf({ process: workflow, input, loops = {} }: RunningData): Target | undefined {
  if (workflow === queuedName) return (input as { readonly run?: Target } | null)?.run;
  const { plan, rule } = (Object.values(loops)[0]?.carry ?? {}) as Planning;
  if (workflow === scheduleName) return plan?.process;
  return rule?.quietMs === undefined ? undefined : rule.target;
}

function isOfSdk(type: string): boolean {
  return type.startsWith("slct.");
}

function subjectOf({ state, data }: Read, status: Subject["status"]): Subject {
  return { id: state.ID, status, workflow: data.process, version: data.version };
}

interface Version {
  readonly runs: Subject[];
  /** The refused uses, by their lines. */
  readonly uses: Map<string, Problem>;
}

/** The most uses of one version that are reported. */
const usesMax = 20;

/**
 * Names the open runs that a refusal may pause. A replay lets a refused use pass if a worker without that check has recorded it.
 * Each open run of the same version can still reach that use, and is paused then.
 */
class Refusals {
  readonly #versions = new Map<string, Version>();

  addRun(run: Subject): void {
    this.#of(run.workflow, run.version).runs.push(run);
  }

  addUse({ process: workflow, version }: RunningData, refusal: string): void {
    const { uses } = this.#of(workflow, version);
    const place = lineIn(refusal);
    const text = `a run is paused if it reaches this use: ${refusal.replace(` (${place})`, "")}`;
    if (uses.size < usesMax) uses.set(place ?? text, { code: "not_repeatable", text, place, isWarning: true });
  }

  report(problems: Problems): void {
    for (const { runs, uses } of this.#versions.values())
      for (const use of uses.values()) for (const run of runs) problems.add(run, use);
  }

  #of(workflow: string, version: string): Version {
    const key = `${workflow} ${version}`;
    const known = this.#versions.get(key) ?? { runs: [], uses: new Map<string, Problem>() };
    this.#versions.set(key, known);
    return known;
  }
}
