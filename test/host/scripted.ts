/**
 * A host on the cluster of `slct/testing`, and workers whose workflows are generators of commands.
 */
import { Ajv } from "ajv";
import { onTestFinished } from "vitest";
import { Host } from "../../src/host/worker/host.ts";
import { errorSchema } from "../../src/host/worker/protocol/schemas.ts";
import { hostMessage } from "../../src/host/worker/protocol/sent-schemas.ts";
import { createTestCluster, type TestCluster } from "../../src/testing/testing.ts";
import type { Line } from "./raw-worker.ts";

/** It yields the commands of a turn, and gets the next event. `Op` counts up by itself unless it is given. */
export type Code = (input: never) => Running;
type Running = Generator<Line | readonly Line[], unknown, Line>;

export interface ScriptedOptions {
  readonly name?: string;
  readonly hello?: Line;
  /** Gives the fields of `ended`, or nothing to leave the attempt running. Default: the result is the name of the operation. */
  readonly attempt?: (order: Line) => Line | undefined;
}

const stopping = new Set([
  "interrupt",
  "end",
  "bug",
  "refuse",
  "spawn",
  "promise",
  "tell",
  "close",
  "loop",
  "next",
  "map",
]);
const numbered = new Set(["step", "select", "call", "spawn", "promise", "close", "branch"]);

const ajv = new Ajv({ discriminator: true, code: { optimize: false } }).addSchema(errorSchema, "error");
const fitsSchema = ajv.compile(hostMessage);

interface HostOptions {
  readonly heldBytesMax?: number;
  /** Gets the method and the path of each request of the host that has its response, and can delay that response. */
  readonly onResponse?: (request: string) => unknown;
}

export function hostedCluster(options: HostOptions = {}): { readonly cluster: TestCluster; readonly host: Host } {
  const { heldBytesMax = 2 ** 26, onResponse } = options;
  const cluster = createTestCluster();
  const fetch = async (url: string, init: RequestInit) => {
    const response = await cluster.fetch(url, init);
    await onResponse?.(`${init.method} ${new URL(url).pathname}`);
    return response;
  };
  const watch = (worker: { readonly running: number }) => {
    cluster.guests.add(worker);
    return () => void cluster.guests.delete(worker);
  };
  const connect = () => ({ client: cluster.newClient(onResponse && { fetch }), clock: cluster.time, watch });
  // A scripted worker sends no empty requests, and a busy machine must not end its session.
  const limits = { sessionsMax: 10, heldBytesMax, bodyBytesMax: 2 ** 22, silenceMs: 86_400_000 };
  const host = new Host({ id: "h", connect, ...limits });
  onTestFinished(() => cluster.close());
  return { cluster, host };
}

export class Scripted {
  readonly lines: Line[] = [];
  requests = 0;
  session = "";
  readonly #host: Host;
  readonly #workflows: Readonly<Record<string, Code>>;
  readonly #options: ScriptedOptions;
  readonly #executions = new Map<unknown, { readonly code: Running; count: number }>();

  /** Each workflow has the version 1. */
  static async open(host: Host, workflows: Readonly<Record<string, Code>>, options: ScriptedOptions = {}) {
    const worker = new Scripted(host, workflows, options);
    const hello = {
      Epochs: true,
      Workflows: Object.keys(workflows).map((Name) => ({ Name, Version: "1" })),
      ...options.hello,
    };
    const outlet = { write: (text: string) => Promise.resolve(worker.#hear(text)), end: () => undefined };
    worker.session = await host.open({ worker: options.name ?? "w", token: undefined }, JSON.stringify(hello), outlet);
    onTestFinished(() => worker.close());
    return worker;
  }

  private constructor(host: Host, workflows: Readonly<Record<string, Code>>, options: ScriptedOptions) {
    this.#host = host;
    this.#workflows = workflows;
    this.#options = options;
  }

  all(kind: string): Line[] {
    return this.lines.filter(({ Is }) => Is === kind);
  }

  send(...messages: readonly Line[]): void {
    this.requests += 1;
    this.#host.post(this.session, undefined, JSON.stringify(messages));
  }

  close(): void {
    this.#host.close(this.session);
  }

  #hear(text: string): void {
    const lines = text.split("\n").flatMap((line) => (line ? [JSON.parse(line) as Line] : []));
    for (const line of lines)
      if (!fitsSchema(line)) throw new Error(`${JSON.stringify(line)}: ${ajv.errorsText(fitsSchema.errors)}`);
    this.lines.push(...lines);
    const answers = lines.flatMap((line) => this.#answer(line));
    if (answers.length > 0 && this.all("end").length === 0) this.send(...answers);
  }

  #answer(line: Line): Line[] {
    const { Is, N, Run, Op } = line;
    const ended = Is === "attempt" && (this.#options.attempt ?? (() => ({ Value: Op })))(line);
    if (Is !== "turns") return ended ? [{ Is: "ended", N, ...ended }] : [];
    const Turns: Line[][] = [];
    for (const events of line["Turns"] as Line[][]) {
      Turns.push(events.flatMap((event) => this.#commandsFor(Run, event)));
      if (Turns.at(-1)?.some(({ Do }) => stopping.has(Do as string))) break;
    }
    return [{ Is, N, Turns }];
  }

  #commandsFor(number: unknown, event: Line): Line[] {
    const { Workflow = "", Input } = (event["Start"] ?? {}) as { Workflow?: string; Input?: never };
    const code = this.#workflows[Workflow]?.(Input as never);
    if (code) this.#executions.set(number, { code, count: 0 });
    const execution = this.#executions.get(number);
    const next = execution?.code.next(event);
    if (execution === undefined || next === undefined) return [];
    if (next.done) return [{ Do: "end", Value: next.value }];
    const named = (one: Line) => (numbered.has(one["Do"] as string) ? { Op: String(++execution.count), ...one } : one);
    return [next.value].flat().map(named);
  }
}
