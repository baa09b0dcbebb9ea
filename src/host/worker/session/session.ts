/**
 * One session, from its first request to its end: it routes the messages of the worker, and knows what its executions hold.
 *
 * After its end it sends nothing to the cluster, not even a release, because another host may continue its runs.
 */
import { present } from "../../../../protocol/frozen/present.ts";
import type { AnyDefinition } from "../../../../sdk/workflow/definition.ts";
import { isSlctError, SlctError, writeError } from "../../../../sdk/values/errors.ts";
import { check } from "../../../../sdk/worker/check/check.ts";
import { Attempts } from "../execution/attempts.ts";
import type { Caller, Connect, Connection } from "./connect.ts";
import { definitionsOf } from "../definitions.ts";
import type { Numbers } from "../execution/dialogue.ts";
import type { Execution, Surroundings } from "../execution/execution.ts";
import { Journals } from "./journals.ts";
import { Link, type Outlet } from "./link.ts";
import type { Hello, Refused, WorkerMessage } from "../protocol/messages.ts";
import { prepare, type Serving, type ServingOptions } from "./serving.ts";

export interface End {
  readonly code: string;
  readonly reason: string;
}

export interface SessionOptions {
  readonly id: string;
  readonly caller: Caller;
  readonly hello: Hello;
  /** The memory that the body with `hello` counts for. */
  readonly helloWeight: number;
  readonly outlet: Outlet;
  readonly bodyBytesMax: number;
  readonly silenceMs: number;
  readonly runWeightMax: number;
  /** Is called when the session holds more memory than before. */
  readonly onGrowth: () => void;
  readonly onEnd: (end: End) => void;
}

export class Session implements Surroundings {
  readonly caller: Caller;
  readonly link: Link;
  readonly attempts: Attempts;
  readonly journals: Journals;
  readonly weightMax: number;
  readonly definitions: readonly AnyDefinition[];
  readonly #options: SessionOptions;
  readonly #life = new AbortController();
  readonly #executions = new Map<number, Execution>();
  #serving: Serving | undefined;
  #weight: number;
  #count = 0;

  /** @throws what a wrong declaration causes */
  constructor(options: SessionOptions) {
    const { hello, outlet } = options;
    this.#options = options;
    this.caller = options.caller;
    this.weightMax = options.runWeightMax;
    this.#weight = options.helloWeight;
    const silenceMs = Math.max(options.silenceMs, hello.Lease ?? 0);
    this.link = new Link(outlet, { silenceMs, onSilence: (error) => this.end(endOf(error)) });
    this.attempts = new Attempts(this.link, hello.Attempts ?? []);
    this.journals = new Journals(this.weightMax, (change) => this.onWeight(change));
    this.definitions = definitionsOf(hello, this);
  }

  /** The memory that the session holds, as characters of JSON. */
  get weight(): number {
    return this.#weight + this.attempts.weight + this.link.unsentLength;
  }

  get kind(): "check" | "workflows" | "activities" {
    const { Check, Activities } = this.#options.hello;
    if (Check) return "check";
    return Activities ? "activities" : "workflows";
  }

  get executions(): number {
    return this.#executions.size;
  }

  /** Connects the session. @returns a function that begins it @throws SlctError if it cannot begin */
  async prepare(given: Connection): Promise<() => void> {
    const connection = { ...given, client: this.journals.limiting(given.client) };
    this.attempts.client = given.client;
    const { id: Session, bodyBytesMax: BytesMax, hello } = this.#options;
    const { signal } = this.#life;
    const work = hello.Check ? await this.#prepareCheck(connection) : await this.#prepareServing(connection);
    if (signal.aborted) throw signal.reason;
    return () => {
      this.link.begin({ Is: "session", Session, BytesMax, ...(hello.Reports && { Reports: true }) });
      if (!signal.aborted) work();
    };
  }

  /** Serves a further cluster too, until `signal` aborts. A test needs that for each play of an exploration. */
  async serveAlso(connect: Connect, signal: AbortSignal): Promise<void> {
    const own = this.#servingOptions(connect(this.caller, this.#options.hello.Namespace));
    (await prepare({ ...own, signal: AbortSignal.any([signal, own.signal]), onEnd: () => undefined }))();
  }

  /** @throws SlctError `bad_request` */
  take(messages: readonly (WorkerMessage | Refused)[]): void {
    this.link.heard();
    for (const message of messages) {
      if (message.Is === "stop") this.#stop(message.Grace);
      else if (message.Is === "evict") this.#evict(this.#executions.get(message.Run));
      else this.link.take(message);
    }
    this.#options.onGrowth();
  }

  /** Drops the executions that wait, the oldest first, until the session has freed this weight. */
  shed(weight: number): void {
    const goal = this.weight - weight;
    for (const { id } of this.#executions.values()) if (this.weight > goal) this.#serving?.evict(id);
  }

  end(end: End): void {
    if (this.#life.signal.aborted) return;
    const error = new SlctError("unreachable", `The session has ended: ${end.reason}`, { status: 503 });
    this.link.close(error, { Is: "end", Code: end.code, Reason: end.reason });
    this.#life.abort(error);
    this.#options.onEnd(end);
  }

  numbersFor(execution: Execution): Numbers {
    return {
      take: () => {
        this.#executions.set(++this.#count, execution);
        return this.#count;
      },
      forget: (Run) => {
        if (this.#executions.delete(Run)) this.link.send({ Is: "forget", Run });
      },
    };
  }

  onWeight(change: number): void {
    this.#weight += change;
    if (change > 0) this.#options.onGrowth();
  }

  #servingOptions(connection: Connection): ServingOptions {
    return {
      ...connection,
      worker: this.caller.worker,
      hello: this.#options.hello,
      workflows: this.definitions,
      link: this.link,
      signal: this.#life.signal,
      log: (Level, Text) => this.link.send({ Is: "log", Level, Text }),
      report: (report) => this.link.send(report),
      onEnd: (refusal) => this.end(refusal ? endOf(refusal) : stopped),
    };
  }

  async #prepareServing(connection: Connection): Promise<() => void> {
    const begin = await prepare(this.#servingOptions(connection));
    return () => {
      const serving = (this.#serving = begin());
      this.attempts.onOverdue = (count) => serving.occupy(count);
    };
  }

  async #prepareCheck({ client }: Connection): Promise<() => void> {
    const { Types: types, Ignore: ignore, Samples: samples } = this.#options.hello.Check ?? {};
    const { signal } = this.#life;
    // A wrong token is refused before the first line, also by a host that has no tokens itself.
    await client.getToken({ signal });
    const options = { client, workflows: this.definitions, signal, ...present({ types, ignore, samples }) };
    const run = async () => {
      this.link.send({ Is: "report", Report: await check(options) });
      this.end(stopped);
    };
    return () => void run().catch((error: unknown) => this.end(endOf(error)));
  }

  #stop(graceMs: number | undefined): void {
    if (this.#serving) this.#serving.stop(graceMs);
    else this.end(stopped);
  }

  #evict(execution: Execution | undefined): void {
    if (execution === undefined) return;
    execution.mayStay = false;
    this.#serving?.evict(execution.id);
  }
}

const stopped: End = { code: "stopped", reason: "The work of the session is done." };

export function endOf(error: unknown): End {
  return { code: isSlctError(error) ? error.code : "internal", reason: writeError(error).message };
}
