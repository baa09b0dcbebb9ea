/**
 * `p.request`: takes a request in a select, and replies to it. The reply is stored in the same write as what the code
 * does next.
 */
import { branchOf, isRecorded, newScope, type Scope } from "../../interpreter/for-code.ts";
import type { ResultOut } from "../../../protocol/http/responses.ts";
import { rejection, replyKeyIn, type AskReply } from "../../../runs/format/ask.ts";
import { replyChannel, requestChannel } from "../../../protocol/names.ts";
import type { WrittenError } from "../../../runs/format/run.ts";
import { shortError } from "../../../runs/format/values/shorten.ts";
import { recv } from "../../values/cases.ts";
import { checked, validate, type StandardSchema } from "../../values/channel.ts";
import { requestOf } from "../../values/shape.ts";
import type { Asked, Requested } from "../context.ts";
import { unlessClosed } from "./effects.ts";
import { openStoredSignal } from "./inboxes.ts";
import type { Instance, TakenRequest } from "../replay/instance.ts";
import { outputOf } from "./outputs.ts";
import { screening } from "./received.ts";
import { awaitable } from "./waiting.ts";

/** Refuses a value that was sent straight to the channel, because nobody waits for a reply to that. */
const hasCaller: StandardSchema = {
  "~standard": {
    version: 1,
    vendor: "slct",
    validate: (value) => (value === undefined ? { issues: [{ message: "it was not sent with ask" }] } : { value }),
  },
};

/** @throws TypeError if the workflow does not declare the request */
export function request(scope: Scope, instance: Instance, name: string): Requested<unknown, unknown> {
  const { id, workflow } = instance.settings;
  const input = requestOf(workflow, name, "input");
  if (input === name && !workflow.isHosted)
    throw new TypeError(`p.request: declare ${name} in the option requests of ${workflow.name}`);

  const read = (result: ResultOut): Asked<unknown, unknown> => {
    const { stored, ...sender } = openStoredSignal(instance, name, result);
    void checked(hasCaller, replyKeyIn(result.Data), { what: `the request ${name}` });
    const value = settled(
      outputOf(instance, input, { op: result.Select, stored, read: (one) => instance.values.read(one) }),
      name,
    );
    const answer = answering(scope, instance, name, result);
    let isGivenUp = false;
    const giveUp: TakenRequest["giveUp"] = (what, hasThrown) => {
      isGivenUp = true;
      const message = `${what} of ${id} has ended without an answer to the request ${name}.`;
      answer(() => rejection("unanswered", message), hasThrown);
    };
    // A select that waits again is numbered below its first operation.
    const [select = ""] = result.Select.split(".0.");
    (instance.unanswered ??= new Map()).set(result.Select, { holder: branchOf(select), giveUp });
    const answerInTime = (make: () => AskReply) => {
      if (isGivenUp && !instance.run.isReplay) instance.warnOnce(lateText(name));
      answer(make);
    };
    const valueOf = (given: unknown) => settled(validate(requestOf(workflow, name, "output"), given), name);
    return {
      ok: true,
      value,
      ...sender,
      reply: (given) => answerInTime(() => instance.values.stored(valueOf(given), `the answer to ${name}`)),
      refuse: (message, code) => answerInTime(() => rejection("refused", String(message), code)),
    };
  };
  const onRefusal = (result: ResultOut, { message }: WrittenError) =>
    answering(scope, instance, name, result)(() => rejection("invalid_value", message));
  return awaitable(
    scope,
    instance,
    screening({ ...recv(requestChannel(id, name)), read }, onRefusal),
    (asked) => asked,
  );
}

/**
 * The callers of the requests that this iteration has not answered get an error. If it has thrown and the run fails
 * with that, the requests stay open, because a retry continues with them.
 */
export function endRequests({ unanswered, run }: Instance, iteration: Scope, { hasThrown = false } = {}): void {
  if (unanswered === undefined) return;
  for (const [op, { giveUp }] of unanswered) {
    if (!op.startsWith(`${iteration.path}.`)) continue;
    unanswered.delete(op);
    // The next receive gets a request that has returned to the run.
    if (!run.journal.get(op)?.returned) giveUp("An iteration", hasThrown);
  }
}

/**
 * Call it when a branch has returned, thrown or been stopped. A result that can reply passes the open requests of the
 * branch on to the code around it. Otherwise they are abandoned.
 * @param withInner the branches within it end too
 */
export function leaveRequests({ unanswered }: Instance, { path }: Scope, withInner: boolean, result?: unknown): void {
  if (!unanswered?.size) return;
  const isHeld = ({ holder }: TakenRequest) => holder === path || (withInner && holder?.startsWith(`${path}.`));
  const held = [...unanswered.values()].filter(isHeld);
  const heir = held.length > 0 && hasFunction(result) ? branchOf(path) : undefined;
  for (const request of held) request.holder = heir;
}

/** A select copies a request, so only its functions tell it from plain data. */
function hasFunction(value: unknown): boolean {
  const parts = new Set([value]);
  for (const part of parts) {
    if (typeof part === "function") return true;
    if (typeof part !== "object" || part === null || ArrayBuffer.isView(part)) continue;
    for (const inner of part instanceof Map || part instanceof Set ? part.values() : Object.values(part))
      parts.add(inner);
  }
  return false;
}

/**
 * Takes the abandoned requests, whose callers must get an error. Call it at the end of a turn, because the code that follows a
 * branch may still reply. If the run has ended or failed in that turn, a retry continues with its requests.
 */
export function takeAbandoned({ unanswered, run }: Instance): TakenRequest[] {
  if (!unanswered?.size || run.phase.is !== "running") return [];
  const abandoned: TakenRequest[] = [];
  for (const [op, request] of unanswered) {
    if (request.holder !== undefined) continue;
    // A stored turn that has left a request open stays as it is, because later code may reply.
    if (isRecorded(run) && run.journal.get(`${op}.2.1`) === undefined) request.holder = "";
    else if (unanswered.delete(op) && !run.journal.get(op)?.returned) abandoned.push(request);
  }
  return abandoned;
}

function lateText(name: string): string {
  const advice = "Reply in the branch, scope or iteration that has taken it, or return it from that branch";
  return `the reply to the request ${name} comes too late, so its caller has got the error unanswered. ${advice}`;
}

/** The function that answers the request in `result`. Only its first answer counts. */
function answering(scope: Scope, instance: Instance, name: string, result: ResultOut) {
  const key = replyKeyIn(result.Data);
  // The reply is numbered below its select, so the code can give it at any point without changing other numbers.
  const own = newScope(`${result.Select}.2`, scope.branch, scope);
  return (make: () => AskReply, unlessFailed = false): void => {
    if (key === undefined || own.count > 0) return;
    const Chan = replyChannel(instance.settings.id, key);
    // A replay does not check the reply again, because schemas change.
    const Value = instance.run.journal.get(`${own.path}.1`) ? undefined : make();
    const answer = { name, ...(Value && "why" in Value && { error: shortError(Value.error) }) };
    const effect = () => ({ kind: "close", close: { Chan, Value }, unlessFailed }) as const;
    unlessClosed(() => instance.effect(own, { kind: "close", chan: Chan }, effect, { answer }));
    instance.unanswered?.delete(result.Select);
  };
}

function settled(verdict: unknown, name: string): unknown {
  if (!(verdict instanceof Promise)) return verdict;
  verdict.catch(() => undefined);
  throw new TypeError(
    `A schema of the request ${name} is asynchronous. Make it synchronous, and check the rest in a step.`,
  );
}
