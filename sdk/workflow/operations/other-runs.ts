/**
 * `p.run`: the handle through which a workflow signals, asks, awaits and cancels another run.
 */
import { brokenBy, lastOp, use, type Scope } from "../../interpreter/for-code.ts";
import type { Json, ResultOut } from "../../../protocol/http/responses.ts";
import { replyIn, askWaitMs, endedText, notTakenText, type Question } from "../../../runs/format/ask.ts";
import { isGoneResult } from "../../../protocol/frozen/gone.ts";
import { resultChannel } from "../../../protocol/frozen/names.ts";
import { replyChannel, requestChannel } from "../../../protocol/names.ts";
import { secret, inRound } from "../../../runs/format/random.ts";
import { after, recv, sending, type Case } from "../../values/cases.ts";
import { validateStored } from "../../values/channel.ts";
import { limitMs, type Duration } from "../../values/duration.ts";
import { Failure, readError, SlctError } from "../../values/errors.ts";
import { runIdOf } from "../../values/reference.ts";
import { rejectionError, requestOf, signalOf, type Untyped, type WorkflowRef } from "../../values/shape.ts";
import { storedHeaders } from "../../values/start.ts";
import { endedError, topicName, type Topic } from "../../values/topics.ts";
import type { OtherRun } from "../context.ts";
import { awaitRun, cancelRun, resultOfRun } from "./effects.ts";
import { tellRun } from "./inboxes.ts";
import type { Instance } from "../replay/instance.ts";
import { signalIdAt } from "./message-keys.ts";
import { causedBy, causesOf } from "../replay/thrown.ts";
import { endless, racing, selectIn, synchronous } from "./waiting.ts";

export function otherRun(
  scope: Scope,
  instance: Instance,
  workflow: WorkflowRef<never, unknown> | string,
  key = "",
): OtherRun<unknown, Untyped> {
  const id = typeof workflow === "string" ? workflow : runIdOf(workflow.name, key);
  const declared = typeof workflow === "string" ? {} : workflow;
  return {
    id,
    tell: (name: Topic<unknown>, value: unknown) =>
      racing(tellRun(scope, instance, id, signalOf(declared, name), value), instance, lastOp(scope)),
    ask: (name, value, { wait = askWaitMs } = {}) => {
      const asked = ask(scope, instance, { to: id, topic: requestOf(declared, name, "input"), value, wait });
      return racing(asked as Promise<never>, instance, lastOp(scope));
    },
    result: () => awaitRun(scope, instance, id),
    cancel: (reason) => cancelRun(scope, instance, id, reason),
  };
}

interface Asking {
  readonly to: string;
  readonly topic: Topic<unknown>;
  readonly value: unknown;
  readonly wait: Duration;
}

async function ask(scope: Scope, instance: Instance, { to, topic, value, wait }: Asking): Promise<unknown> {
  const { run, values, settings } = instance;
  if (brokenBy(run)) return endless("ask");
  const name = topicName(topic);
  const Chan = requestChannel(to, name);
  const stored = values.message(value ?? null, `the request ${name}`);
  synchronous(validateStored(topic, stored), `ask ${name}`);

  // The entry keeps the number of repairs so far (`round`), so that a request which a reset or a fork repeats gets a
  // reply of its own.
  const make = () => ({ kind: "make", make: { Chan, Buffer: 0, KeepWaiters: true, Owner: to } }) as const;
  const { seed, retried } = run.data;
  const { op, round } = instance.effect(scope, { kind: "make", chan: Chan }, make, retried && { round: retried.round });
  const reply = secret(seed, "ask", inRound(op, round));
  const question: Question = {
    reply,
    from: settings.id,
    t: run.worker.clockMs,
    ...stored,
    ...storedHeaders(run.headers),
    id: signalIdAt(instance, op),
  };

  const ended = failing(recv(resultChannel(to)), ({ Data }) => endedError(endedText(to, name), Data));
  const timer = limitMs(wait) < Infinity ? after(wait) : recv(null);
  const late = failing(timer, () => new SlctError("not_ready", notTakenText(to, name), { status: 409 }));
  const sent = withTime(sending(Chan, () => question as unknown as Json));
  use(run, scope, op, replyChannel(to, reply));
  const offered = selectIn(scope, instance, { ended, sent, late }, { choice: "order" });
  const offerOp = lastOp(scope);
  const offer = await offered;
  if (offer.tag !== "sent") throw offer.error;

  const read = ({ Data }: ResultOut): { readonly error: Error } | { readonly value: unknown } => {
    const answer = replyIn(Data);
    return "why" in answer ? { error: rejectionError(answer) } : { value: values.read(answer) };
  };
  const answered = { ...recv(replyChannel(to, reply)), read };
  const readEnd = (result: ResultOut) =>
    isGoneResult(result.Data, to) ? { error: readError(result.Data.error) } : ended.read(result);
  const over = { ...resultOfRun(to, offer.takenAt), read: readEnd };
  const outcome = await selectIn(scope, instance, { answered, over }, { choice: "order" });
  if (outcome.tag === "over" && !(outcome.error instanceof Failure)) throw outcome.error;
  // This reply is final, and a run that is gone never gives one. So a retry must send a new request.
  if ("error" in outcome) throw causedBy(outcome.error, op, offerOp, ...causesOf(outcome.error));
  return outcome.value;
}

/** The case, with the time at which the other run has taken the request. */
function withTime(sending: Case<unknown>): Case<{ readonly takenAt: number }> {
  const read = (result: ResultOut) => {
    // The case throws here if its channel is closed.
    sending.read(result);
    return { takenAt: result.At };
  };
  return { ...sending, read };
}

/** An error in the outcome of a case names its select as the cause, so that a retry repeats that select. */
function failing(one: Case<unknown>, errorOf: (result: ResultOut) => Error): Case<{ readonly error: Error }> {
  return { ...one, read: (result) => ({ error: errorOf(result) }) };
}
