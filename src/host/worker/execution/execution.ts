/**
 * The function of a hosted workflow, for one run: it sends the events of each turn to the worker, and performs its commands.
 */
import { present } from "../../../../protocol/frozen/present.ts";
import {
  arrivedEntries,
  brokenBy,
  comingEntries,
  isOver,
  iterationOf,
  passedBy,
  readClock,
  useEpoch,
} from "../../../../sdk/interpreter/for-code.ts";
import type { StepContext } from "../../../../sdk/workflow/context.ts";
import { withOrigin } from "../../../../sdk/workflow/guard/sites.ts";
import type { Instance, OwnContext, RemoteCode } from "../../../../sdk/workflow/replay/instance.ts";
import { isSlctError, SlctError, writeError } from "../../../../sdk/values/errors.ts";
import type { Attempts } from "./attempts.ts";
import { Branches, type Branch } from "./branches.ts";
import { Commands } from "./commands.ts";
import { Dialogue, type Numbers } from "./dialogue.ts";
import { wireErrorOf } from "../protocol/errors.ts";
import { guessedTurns, isUnaccepted, textOf } from "./events.ts";
import type { Journals } from "../session/journals.ts";
import type { Link } from "../session/link.ts";
import type { Command, Event } from "../protocol/messages.ts";
import { toWire, withOwnValue } from "../protocol/values.ts";
import { shelvedIn, smallLengthMax } from "../../../../sdk/values/stored/shelf.ts";
import { hasPassingResult, tooLarge, weightOf } from "../session/weight.ts";
import { secret } from "../../../../runs/format/random.ts";

/** What the executions of a session share. */
export interface Surroundings {
  readonly link: Link;
  readonly attempts: Attempts;
  readonly journals: Journals;
  /** The most that one execution may hold, as characters of JSON. */
  readonly weightMax: number;
  numbersFor(execution: Execution): Numbers;
  onWeight(change: number): void;
}

/** What a command or an event costs besides its text: promises, closures, an entry of the journal. */
const messageWeight = 150;

export class Execution implements RemoteCode {
  mayStay = true;
  isMisled = false;
  /** The ID of the run that it executes. */
  readonly id: string;
  /** Settles as the function in the worker does. */
  readonly result: Promise<unknown>;
  readonly #instance: Instance;
  readonly #surroundings: Surroundings;
  readonly #branches: Branches;
  readonly #dialogue: Dialogue;
  readonly #commands: Commands;
  /** The events of the current turn, as JSON. */
  #events: string[] = [];
  /** The operation that the last event answers. */
  #answered: string | undefined;
  #weight = 0;
  /** The weights of the results that the journal still has in memory, by operation. */
  readonly #results = new Map<string, number>();
  /** The weight of its journal that the replay has not counted yet. */
  #unreplayed: number;
  #isClosed = false;

  constructor(p: OwnContext, input: unknown, surroundings: Surroundings) {
    const { instance } = p;
    const { run } = instance;
    const { link, attempts } = surroundings;
    this.id = p.info.id;
    this.#instance = instance;
    this.#surroundings = surroundings;
    this.#unreplayed = surroundings.journals.takeWeight(this.id);
    surroundings.onWeight(this.#unreplayed);
    this.#branches = new Branches(run.code.main, (change) => this.#weigh(change));
    this.#dialogue = new Dialogue(link, surroundings.numbersFor(this));
    this.#commands = new Commands(p, this.#branches, {
      emit: (event, branch) => this.#emit(event, branch),
      attempt: ({ op, ...more }, step) => {
        const { place } = this.#branches.operation(op) ?? {};
        return attempts.run({ run, subject: { Run: this.#dialogue.number, Op: op }, place, ...more }, step);
      },
      pause: (error, place) => this.#pause(error, place),
    });
    this.result = this.#commands.result;
    instance.remote = this;
    attempts.opened(this.id);
    const Start = {
      ID: this.id,
      Workflow: p.info.name,
      Version: p.info.version,
      Input: toWire(input),
      Headers: run.headers,
      Seed: secret(run.data.seed, "code", ""),
      Older: run.durable.older.map(({ version, at }) => ({ Version: version, In: iterationOf(at) })),
      ...present({
        ScheduledAt: run.data.retried?.scheduledAt,
        Unaccepted: isUnaccepted(run) ? (true as const) : undefined,
        Retried: (run.data.retried ?? run.data.mayRepeat) ? (true as const) : undefined,
        Quirks: run.quirks?.size ? [...run.quirks] : undefined,
      }),
    };
    this.#emit({ Start }, this.#branches.main);
  }

  get hasLeftWork(): boolean {
    return this.#commands.leftKey !== undefined;
  }

  get isAhead(): boolean {
    return this.#dialogue.isAhead;
  }

  uncaughtErrors(): Promise<unknown[]> {
    return this.#commands.uncaughtErrors();
  }

  cancelled(error: Error): void {
    this.#emit({ Cancel: wireErrorOf(error) }, this.#branches.main);
  }

  hasBegun(step: Pick<StepContext, "idempotencyKey" | "attempt">): boolean {
    return this.#surroundings.attempts.isKept(this.#instance.run, step);
  }

  stored(): void {
    this.#discount(Infinity);
    this.#branches.stored();
    for (const [op, weight] of this.#results) {
      const entry = this.#instance.run.journal.get(op);
      if (entry !== undefined && !shelvedIn(entry)) continue;
      this.#results.delete(op);
      this.#weigh(-weight);
    }
    this.#surroundings.attempts.stored(this.#instance.run);
  }

  closed(): void {
    if (this.#isClosed) return;
    this.#discount(Infinity);
    this.#weigh(-this.#weight);
    this.#isClosed = true;
    this.#surroundings.attempts.closed(this.id);
    this.#dialogue.forget();
  }

  #weigh(change: number): void {
    if (this.#isClosed) return;
    if (change > 0) this.#discount(change);
    this.#weight += change;
    this.#surroundings.onWeight(change);
  }

  #weighResult(op: string, weight: number): void {
    this.#results.set(op, (this.#results.get(op) ?? 0) + weight);
    this.#weigh(weight);
  }

  /**
   * The whole journal is counted before the replay. This takes off a part that the replay has reached, so that it is
   * not counted twice.
   */
  #discount(weight: number): void {
    const counted = Math.min(weight, this.#unreplayed);
    this.#unreplayed -= counted;
    this.#surroundings.onWeight(-counted);
  }

  /** Must be called in a turn. The worker gets all events of a turn together, when that is over. */
  #emit(event: Event, branch: Branch): void {
    const { run } = this.#instance;
    const turn = { epoch: useEpoch(run, branch.scope), nowMs: readClock(run, branch.scope) };
    const text = textOf("Op" in event ? { ...event, Value: toWire(event.Value) } : event, turn);
    const { given } = run.code;
    const isResult = text.length > smallLengthMax && "Op" in event && given !== undefined && hasPassingResult(given);
    this.#branches.weigh((isResult ? 0 : weightOf(text)) + messageWeight, branch);
    if (isResult && !shelvedIn(given)) this.#weighResult(given.op, weightOf(text));
    this.#answered = "Op" in event ? event.Op : undefined;
    if (this.#events.push(text) > 1) return;
    this.#instance.turns
      .between(() => this.#exchange())
      .then((commands) => this.#perform(commands))
      .catch((error: unknown) => this.#pause(error, undefined));
  }

  async #exchange(): Promise<readonly Command[]> {
    const { run } = this.#instance;
    const events = this.#events.splice(0);
    if (isOver(run) || this.#isClosed) return [];
    const situation = { isReplay: run.isReplay, moved: passedBy(run) };
    const guesses = () => (run.isReplay ? this.#recordedTurns() : this.#arrivedTurns(events.length));
    const commands = await this.#dialogue.commandsFor(`[${events.join(",")}]`, situation, guesses);
    if (commands) return commands;
    this.isMisled = true;
    // Each further wrong guess would cost another replay.
    this.#instance.mayLookAhead = false;
    throw new Error("the host has sent a wrong event ahead");
  }

  #recordedTurns(): Iterable<string> {
    const { run } = this.#instance;
    return guessedTurns(run, comingEntries(run), (op) => this.#commands.hides(op));
  }

  /** Only the turn of a result is surely followed by that of the next result. The host itself may answer after others. */
  #arrivedTurns(eventCount: number): Iterable<string> {
    const { run, mayLookAhead, followingEnds = [] } = this.#instance;
    if (!mayLookAhead || eventCount > 1 || this.#answered !== run.code.given?.op) return [];
    const isHidden = (op: string) => this.#commands.hides(op) || this.#branches.operation(op)?.waits?.[0] !== op;
    return guessedTurns(run, arrivedEntries(run, followingEnds), isHidden);
  }

  #perform(commands: readonly Command[]): void {
    const { weightMax } = this.#surroundings;
    for (const command of commands) {
      if (isOver(this.#instance.run)) return;
      try {
        const branch = withOrigin({ place: command.Place }, () => this.#commands.perform(withOwnValue(command)));
        this.#branches.weigh(weightOf(JSON.stringify(command)) + messageWeight, branch);
        if (this.#weight > weightMax) throw tooLarge(this.id, weightMax);
      } catch (error) {
        this.#pause(error, command.Place);
      }
    }
    // A replay keeps nothing for a commit.
    if (this.#instance.run.isReplay) this.#branches.stored();
  }

  #pause(error: unknown, place: string | undefined): void {
    const { run, turns } = this.#instance;
    if (brokenBy(run)) return;
    const message = `${writeError(error).message}${place === undefined ? "" : ` (${place})`}`;
    turns.break(new SlctError(isSlctError(error, "too_large") ? "too_large" : "bug", message));
  }
}
