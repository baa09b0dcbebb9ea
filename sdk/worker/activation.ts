/**
 * Runs a process once, from when this program gets its state until it puts the state back.
 *
 * Without a step that is one put-back. Before a step begins, everything before it is stored while the lock is kept (a
 * checkpoint). The result of a step is stored before anything that follows from it happens outside.
 */
import type { Json, ResultOut, StateOut } from "../../protocol/answers.js";
import { decode, encode } from "../values/codec.js";
import { isLasting, isSlctError, readError, SlctError, writeError } from "../values/errors.js";
import { prefixOf } from "../../protocol/names.js";
import { isProcessData, type Stored, type JournalEntry, type StoredData } from "../../protocol/run.js";
import { storedData } from "../values/stored.js";
import { Execution } from "../process/execution.js";
import { gate } from "../library/gate.js";
import { Outbox } from "../process/outbox.js";
import type { Effect } from "../process/records.js";
import type { Begun } from "../process/retry.js";
import type { DueStep, OpenStep } from "../process/step.js";
import { admission, removeIfIdle } from "./admission.js";
import { runAttempt, type StepEnd } from "./attempt.js";
import type { Holder } from "./holder.js";
import { subjectOf } from "./logger.js";
import { endedAgain, mended, open } from "./opening.js";
import { explained, warnOfSize, withoutFullest } from "./oversize.js";
import { batchesOf, patchOf } from "./patch.js";
import type { Runtime } from "./runtime.js";

/**
 * @throws SlctError `bad_id`, `bug`, `journal_mismatch`, `not_durable` or `unknown_process`, and errors of requests
 */
export async function activate(state: StateOut, holder: Holder, runtime: Runtime): Promise<void> {
  const data = (await decode(runtime.codecs, state.Data)) as unknown;
  if (!isProcessData(data)) throw new SlctError("unknown_process", `state ${state.ID} is not that of a process`);
  // Tokens have rights by ID. `Data` can name any process, also one that its writer may not start.
  if (!state.ID.startsWith(prefixOf(data.process)))
    throw new SlctError("bad_id", `state ${state.ID} names the process ${data.process}, but its ID is that of another`);
  holder.subject = subjectOf(state.ID, data.version);
  if ("result" in data) return holder.store(await endedAgain(state, data, holder, runtime));
  const first = await (data.gaps ? mended(state, data, holder, runtime) : admission(state, data, runtime));
  return first ? holder.store(first) : new Activation(state, data, holder, runtime).run(data);
}

interface Running {
  readonly step: OpenStep;
  readonly controller: AbortController;
}

class Activation {
  readonly #state: StateOut;
  readonly #holder: Holder;
  readonly #runtime: Runtime;
  readonly #outbox: Outbox;
  readonly #life: string;
  /** Running steps by operation, the oldest first. */
  readonly #steps = new Map<string, Running>();
  /** Attempts whose end is not stored, by operation. */
  readonly #begun = new Map<string, OpenStep & Begun>();
  /** The service has refused the last commit for its size or content, so a rescue leaves out the results of steps. */
  #isTooMuch = false;
  /** The service refused what the process would have stored. */
  #refused = false;

  constructor(state: StateOut, data: StoredData, holder: Holder, runtime: Runtime) {
    this.#outbox = new Outbox(data);
    this.#life = `${state.CreatedAt} ${data.seed}`;
    this.#state = state;
    this.#holder = holder;
    this.#runtime = runtime;
  }

  async run(data: StoredData): Promise<void> {
    const { ID, Attempt, Results } = this.#state;
    let execution =
      this.#runtime.take(ID, this.#life, data.turn) ?? (await open(this.#state, data, this.#holder, this.#runtime));
    try {
      execution.program.attempt = Attempt ?? 1;
      await execution.deliver(await this.#decoded(Results), execution.program.attempt > 1);
      for (let hasWorked = false; ;) {
        this.#holder.signal.throwIfAborted();
        for (const { step, controller } of this.#steps.values()) if (step.aborted) controller.abort(step.aborted);
        if (execution.program.broken) throw execution.program.broken;
        const isWorking = execution.hasStep("due", "running");
        // A step that publishes all the time must not keep other steps and events waiting.
        const isPublishing = hasWorked && this.#outbox.size > 0;
        hasWorked = false;
        if (isWorking && !execution.mustStore && !isPublishing) {
          await this.#work(execution);
          hasWorked = true;
          continue;
        }
        const stored = await this.#store(execution, isWorking);
        if (stored) execution = stored;
        else if (!isWorking || execution.program.outcome) return await this.#leave(execution);
      }
    } catch (error) {
      this.#abortSteps();
      if (!isSlctError(error, "lock_error", "not_found")) await this.#rescue(execution);
      throw error;
    } finally {
      this.#abortSteps();
      this.#outbox.release();
    }
  }

  #abortSteps(): void {
    for (const { controller } of this.#steps.values())
      controller.abort(new SlctError("lock_error", `process ${this.#state.ID} is no longer run here`));
  }

  /** Before a process is left, stores which steps have ended, and which attempts have begun. */
  async #rescue(execution: Execution): Promise<void> {
    if (this.#begun.size === 0) return;
    const { codecs } = this.#runtime;
    const isWhole = !this.#isTooMuch;
    const { published, ...streams } = this.#outbox.outgoing(this.#state.ID);
    const batches = published.size > 0 && { Close: await batchesOf(published, codecs), Own: [...published.keys()] };
    const data = { ...execution.rescued(this.#begun, isWhole), ...(isWhole && streams) };
    this.#holder.rescue = { Data: await encode(codecs, storedData(data)), ...(isWhole && batches) };
  }

  /** Starts the steps that are due, then waits for one of them to end, or for a new result. */
  async #work(execution: Execution): Promise<void> {
    const dues = execution.takeDue();
    const { process } = this.#holder.subject;
    const fresh = dues.filter(({ step, known }) => known === undefined && !this.#steps.has(step.op));
    if (fresh.length > 0)
      await this.#holder.start(fresh.map(({ step }) => ({ op: step.op, name: `${process} ${step.label}` })));
    for (const due of dues) {
      if (due.known) await execution.endStep(due.step.op, endOf(due.known));
      else this.#begin(due, execution);
    }
    if (execution.mustStore || !execution.hasStep("running")) return;
    const event = await this.#holder.next(() => this.#outbox.size > 0);
    if (event === undefined) return;
    if ("op" in event) {
      this.#steps.delete(event.op);
      this.#holder.subject = event.report(await execution.endStep(event.op, event.result), execution);
    } else {
      await execution.deliver(await this.#decoded(event));
      this.#holder.send({ kind: "delivered", selects: event.map(({ Select }) => Select) });
    }
  }

  #begin({ step, attempt, lastDetails }: DueStep, execution: Execution): void {
    // After a refused put-back the code runs again, and asks again for the steps that still run.
    const running = this.#steps.get(step.op);
    if (running) {
      if (step.aborted) running.controller.abort(step.aborted);
      return void this.#steps.set(step.op, { ...running, step });
    }
    const { LastDetails: last } = this.#state;
    // Of an attempt whose worker died. After a failed attempt they are stored with its error.
    const left = typeof last === "object" ? (last as { readonly [op: string]: Json } | null)?.[step.op] : undefined;
    const report = (details: Json) => this.#holder.send({ kind: "heartbeat", op: step.op, details });
    const controller = new AbortController();
    const publish = (stream: string, value: Stored) => {
      const isOver = controller.signal.aborted || this.#steps.get(step.op)?.controller !== controller;
      this.#holder.wake();
      return isOver ? Promise.resolve() : this.#outbox.add(stream, value, attempt);
    };
    const common = { attempt, publish, execution, controller, runtime: this.#runtime, process: this.#holder.subject };
    this.#begun.set(step.op, { ...step, is: step.label, attempt });
    this.#steps.set(step.op, { step, controller });
    void runAttempt(step, { report, lastDetails: left ?? lastDetails, ...common }).then((end) => {
      this.#holder.send({ kind: "stepEnded", op: step.op });
      this.#holder.wake(end);
    });
  }

  /** Stores the process. If the service refuses an effect, returns a new execution, whose code knows of the refusal. */
  async #store(execution: Execution, hold: boolean): Promise<Execution | undefined> {
    const { journal } = execution;
    if (!journal.isApart && journal.isLarge && (await this.#holder.journal?.isKnown())) journal.moveApart();
    const outgoing = this.#outbox.outgoing(this.#state.ID);
    const commit = execution.commit(outgoing);
    const { circle } = commit;
    if (circle) return execution.rewind((effect) => effect === circle.refused, circle.error);
    let patch = await patchOf(commit, this.#state, this.#runtime.codecs);
    const whole = { id: this.#state.ID, patch, commit };
    warnOfSize(whole, this.#runtime);
    for (;;) {
      try {
        await this.#holder.store(patch, hold);
        this.#isTooMuch = false;
        for (const op of this.#begun.keys()) if (!this.#steps.has(op)) this.#begun.delete(op);
        execution.stored(commit);
        this.#outbox.stored(outgoing);
        this.#refused = false;
        return undefined;
      } catch (error) {
        const why = explained(error, whole);
        this.#isTooMuch = isLasting(why);
        if (isLasting(why) && "run" in commit.data) {
          execution.program.keepsRun = false;
          return execution;
        } else if (isLasting(why)) {
          const lighter = why.code === "too_many" && withoutFullest(execution, commit);
          if (lighter) return lighter;
          if (!commit.mustEnd || this.#refused) throw why;
          this.#refused = true;
          return execution.rewind(() => false, writeError(why));
        } else if (isSlctError(error, "already_resolved")) {
          const [result] = (await this.#decoded([error.details["Result"] as ResultOut])) as [ResultOut];
          const select = result.Select;
          if (execution.needs(result)) {
            this.#holder.send({ kind: "delivered", selects: [select] });
            return execution.rewindWith(result);
          }
          if (execution.program.outcome) await execution.deliver([result]);
          // The code no longer waits for this result. It stays in the state, and the next run drops it.
          patch = { ...patch, Cancel: (patch.Cancel ?? []).filter((one) => one !== select) };
        } else if (isSlctError(error, "closed", "exists")) {
          const chan = error.details["Chan"] as string;
          const { message, code } = error;
          const isRefused = (effect: Effect) => effectChan(effect) === chan;
          const made = patch.Make?.find(({ Chan }) => Chan === chan);
          if (code === "exists" && made && (await this.#holder.client?.getChannel(chan))?.Buffer === made.Buffer) {
            // The channel has the right buffer. The service refuses to make it only because somebody waits there.
            patch = { ...patch, Make: (patch.Make ?? []).filter((one) => one !== made) };
            continue;
          }
          if (commit.effects.some(isRefused)) return execution.rewind(isRefused, { message, code });
          // Somebody else has closed the result channel. The result in `Data` is the valid one.
          patch = {
            ...patch,
            Close: (patch.Close ?? []).filter((one) => typeof one === "string" || one.Chan !== chan),
          };
        } else throw error;
      }
    }
  }

  async #leave(execution: Execution): Promise<void> {
    if (execution.program.outcome) this.#runtime.reports.ended(this.#holder.subject, execution.program);
    else this.#runtime.keep(this.#state.ID, execution, this.#life);
    const { client, subject } = this.#holder;
    const { program, received } = execution;
    if (program.outcome && execution.takesSignals)
      await this.#runtime.unread.report({ subject, hasInbox: program.hasInbox, received }, client);
    // A gate that stays does no harm.
    if (client && subject.process === gate.name && execution.program.vars["idle"] === true)
      await removeIfIdle(client, this.#state.ID).catch(() => undefined);
  }

  /** Decodes values that a codec has written, for example results of processes. */
  async #decoded(results: readonly ResultOut[]): Promise<readonly ResultOut[]> {
    const { codecs } = this.#runtime;
    if (codecs.length === 0) return results;
    return Promise.all(
      results.map(async (result) => {
        const Data = await decode(codecs, result.Data);
        return Data === undefined ? result : { ...result, Data };
      }),
    );
  }
}

function effectChan(effect: Effect): string | undefined {
  if (effect.kind === "make") return effect.make.Chan;
  return effect.kind === "close" ? effect.close.Chan : undefined;
}

function endOf(entry: JournalEntry): StepEnd["result"] {
  if ("value" in entry) {
    const { value, none, dates, lost } = entry;
    return { value, ...(none && { none }), ...(dates && { dates }), ...(lost !== undefined && { lost }) };
  }
  return { thrown: readError("error" in entry ? entry.error : undefined) };
}
