/**
 * `p.request`: takes a request in a select, and replies to it. The reply is stored in the same write as what the code
 * does next.
 */
import { newScope, type Scope } from "../interpreter/for-code.js";
import type { ResultOut } from "../../protocol/responses.js";
import { rejection, replyKeyIn, type AskReply } from "../../runs/format/ask.js";
import { replyChannel, requestChannel } from "../../protocol/names.js";
import type { WrittenError } from "../../runs/format/run.js";
import { shortError } from "../../runs/format/shorten.js";
import { recv } from "../values/cases.js";
import { checked, validate, validateStored, type StandardSchema } from "../values/channel.js";
import { requestOf } from "../values/shape.js";
import type { Asked, Requested } from "./context.js";
import { unlessClosed } from "./effects.js";
import { openStoredSignal } from "./inboxes.js";
import type { Instance } from "./instance.js";
import { screening } from "./received.js";
import { awaitable } from "./waiting.js";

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
    const { stored, headers } = openStoredSignal(instance, name, result);
    void checked(hasCaller, replyKeyIn(result.Data), { what: `the request ${name}` });
    const value = settled(validateStored(input, stored), name);
    const answer = answering(scope, instance, name, result);
    const unanswered = `An iteration of ${id} has ended without an answer to the request ${name}.`;
    instance.unanswered.set(result.Select, (hasThrown) => answer(() => rejection("unanswered", unanswered), hasThrown));
    const valueOf = (given: unknown) => settled(validate(requestOf(workflow, name, "output"), given), name);
    return {
      ok: true,
      value,
      headers,
      reply: (given) => answer(() => instance.values.stored(valueOf(given), `the answer to ${name}`)),
      refuse: (message, code) => answer(() => rejection("refused", String(message), code)),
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
export function endRequests({ unanswered }: Instance, iteration: Scope, { hasThrown = false } = {}): void {
  for (const [op, end] of unanswered) if (op.startsWith(`${iteration.path}.`)) end(hasThrown);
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
    instance.unanswered.delete(result.Select);
  };
}

function settled(verdict: unknown, name: string): unknown {
  if (!(verdict instanceof Promise)) return verdict;
  verdict.catch(() => undefined);
  throw new TypeError(
    `A schema of the request ${name} is asynchronous. Make it synchronous, and check the rest in a step.`,
  );
}
