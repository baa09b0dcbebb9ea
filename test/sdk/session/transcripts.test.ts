/**
 * Stories of one session. `r3` is a request, `h2` a delivery, and `job/a L1` a run with its lock.
 *
 *     worker [SETTING=VALUE…]        a new session, which starts
 *     pass MS · stop
 *     r3 ok [RUN LOCK [attempt=N] [data=N] [age=MS] [lease=MS] [result=SELECT]], …
 *     r3 error CODE [STATUS] · r3 unanswered · r3 unreachable
 *     h2 due STEP · ended STEP · heartbeat STEP N · checkpoint DATA · commit DATA · end DATA · closed · threw CODE [rescue]
 */
import { test } from "vitest";
import type { StateOut } from "../../../protocol/http/responses.ts";
import { WorkerHistory } from "../../../sdk/session/worker-history.ts";
import { Session } from "../../../sdk/session/session.ts";
import type { Call, Effect, Event, RunEvent } from "../../../sdk/session/types.ts";
import { SlctError, type SlctErrorCode } from "../../../sdk/values/errors.ts";
import { checkTranscript, listTranscripts } from "../../datadriven.ts";
import { settings } from "./settings.ts";

const folder = import.meta.dirname;
test.each(listTranscripts(folder))("%s", (name) => {
  const story = new Story();
  checkTranscript(folder, name, (command) => story.run(command));
});

class Story {
  #session!: Session;
  #nowMs = 0;
  #wakeMs = Infinity;
  #version = 0;
  #lines: string[] = [];
  readonly #calls = new Map<number, Call>();

  run(command: string): string {
    const [first = "", ...words] = command.split(" ");
    const number = Number(first.slice(1));
    if (first === "worker") {
      this.#session = new Session({ ...settings, probeEveryMs: Infinity, ...valuesOf(words) }, new WorkerHistory());
      [this.#nowMs, this.#wakeMs] = [0, Infinity];
      this.#step({ kind: "start" });
    } else if (first === "stop") this.#step({ kind: "stop" });
    else if (first === "pass") this.#pass(this.#nowMs + Number(words[0]));
    else if (first.startsWith("h")) this.#step({ kind: "run", delivery: number, event: runEventOf(words) });
    else this.#step(this.#respond(number, words));
    return this.#lines.splice(0).join("\n");
  }

  #pass(endMs: number): void {
    while (this.#wakeMs <= endMs) {
      this.#nowMs = this.#wakeMs;
      this.#step({ kind: "time" }, `at ${this.#nowMs}: `);
    }
    this.#nowMs = endMs;
  }

  #respond(request: number, [how = "", ...words]: string[]): Event {
    const call = this.#calls.get(request);
    if (call === undefined) throw new Error(`there is no request ${request}`);
    if (how === "unanswered" || how === "unreachable") return { kind: how, request };
    this.#calls.delete(request);
    if (how === "error") return { kind: "responded", request, outcome: { error: errorOf(words) } };
    const parts = words.length === 0 ? [] : words.join(" ").split(", ");
    const states = parts.map((part) => this.#state(part.split(" ")));
    const stored = { Version: ++this.#version, UpdatedAt: this.#nowMs, LockUntil: this.#nowMs + 4000 };
    const response =
      call.kind === "poll" ? states : call.kind === "leases" ? { Leases: states } : (states[0] ?? stored);
    return { kind: "responded", request, outcome: { response } };
  }

  #state([ID = "", Lock = "", ...words]: string[]): StateOut {
    const { attempt = 1, data = 0, age = 0, lease = 4000, result } = valuesOf(words) as Record<string, number>;
    const Results = result === undefined ? [] : [{ Select: String(result), Index: 1 }];
    const UpdatedAt = this.#nowMs - age;
    const times = { CreatedAt: 0, UpdatedAt, LockUntil: UpdatedAt + lease, Version: ++this.#version };
    return { ID, Lock, Attempt: attempt, Data: data, Selects: [], Results, ...times } as unknown as StateOut;
  }

  #step(event: Event, prefix = ""): void {
    this.#session.step(event, this.#nowMs);
    for (const effect of this.#session.takeReady()) {
      if (effect.kind === "wake") this.#wakeMs = this.#nowMs + effect.afterMs;
      if (effect.kind === "request") this.#calls.set(effect.request, effect.call);
      const line = lineOf(effect);
      if (line !== undefined) this.#lines.push(prefix + line);
    }
  }
}

function valuesOf(words: readonly string[]): object {
  const pairs = words.map((word) => word.split("="));
  return Object.fromEntries(pairs.map(([name = "", text]) => [name, Number.isNaN(Number(text)) ? text : Number(text)]));
}

function errorOf([code = "", status]: readonly string[]): SlctError {
  return new SlctError(code as SlctErrorCode, code, Number(status) ? { status: Number(status) } : {});
}

function runEventOf([kind, ...words]: string[]): RunEvent {
  const [op = "", value] = words;
  if (kind === "due") return { kind, steps: [{ op, name: op }] };
  if (kind === "ended") return { kind: "stepEnded", op };
  if (kind === "heartbeat") return { kind, op, details: Number(value) };
  if (kind === "closed") return { kind };
  if (kind === "threw") return { kind, error: errorOf(words), rescue: value === "rescue" ? { Data: -1 } : undefined };
  return {
    kind: "store",
    patch: { Data: Number(op) },
    keepsLease: kind === "checkpoint",
    ...(kind === "end" && { next: "never" }),
  };
}

function lineOf(effect: Effect): string | undefined {
  const about = (some: object) => ("error" in some ? `: ${(some.error as Error).message}` : "");
  switch (effect.kind) {
    case "request":
      return `r${effect.request} ${callText(effect.call)}`;
    case "cancel":
      return `r${effect.request} cancelled`;
    case "run":
      return `h${effect.delivery} ${effect.effect.kind}${about(effect.effect)}`;
    case "report": {
      const { report } = effect;
      if (report.kind === "polled") return undefined;
      return `report ${report.kind === "left" ? `${report.id} ${report.how}` : report.kind}${about(report)}`;
    }
    case "wake":
      return undefined;
    case "stopped":
      return "stopped";
  }
}

function callText(call: Call): string {
  const { id, lock, max, leaseMs, waitMs, delayMs, details, patch, keepsLease } = call as Record<string, unknown>;
  const kind = call.kind !== "store" ? call.kind : keepsLease ? "checkpoint" : "put-back";
  const values = Object.entries({ max, lease: leaseMs, wait: waitMs, delay: delayMs, details, patch });
  const named = values.flatMap(([name, value]) => (value ? `${name}=${JSON.stringify(value)}` : []));
  const once = call.kind === "store" && call.once.by !== "key" && `once by ${Object.values(call.once).join(" ")}`;
  return [kind, ...([id, lock] as string[]), ...named, once].filter(Boolean).join(" ");
}
