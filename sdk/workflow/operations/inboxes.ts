/** The functions of `p` that send signals to other runs, and read those that a select has received. */
import { isBehindBug, lastOp, nextOp, opAhead, noteInbox, type Scope } from "../../interpreter/for-code.ts";
import type { ResultOut } from "../../../protocol/http/responses.ts";
import { recv } from "../../values/cases.ts";
import { validateStored } from "../../values/channel.ts";
import { SlctError } from "../../values/errors.ts";
import { delivery, endedError, topicName, type Topic } from "../../values/topics.ts";
import { unreadSignalsMax, type StoredSignal, type Stored } from "../../../runs/format/run.ts";
import { inboxChannel } from "../../../protocol/names.ts";
import { signalOf } from "../../values/shape.ts";
import { storedHeaders } from "../../values/start.ts";
import type { RunContext, Signalled } from "../context.ts";
import { unwatched } from "../replay/body.ts";
import type { Instance } from "../replay/instance.ts";
import { signalIdAt } from "./message-keys.ts";
import { outputOf } from "./outputs.ts";
import { screening } from "./received.ts";
import { causedInCompensation } from "../replay/thrown.ts";
import { awaitable, selectIn, synchronous } from "./waiting.ts";

export function inboxes(scope: Scope, instance: Instance): Pick<RunContext, "inbox"> {
  const { run, settings } = instance;
  const { id, workflow } = settings;
  return {
    inbox: <T>(given: Topic<never, T>) => {
      const name = topicName(given);
      const topic = typeof given === "string" ? (signalOf(workflow, name) as Topic<never, T>) : given;
      noteInbox(run, inboxChannel(id, name), name);
      const read = (result: ResultOut) => {
        const { stored, ...sender } = openStoredSignal(instance, name, result);
        const value = outputOf(instance, topic, {
          op: result.Select,
          stored,
          read: (one) => instance.values.read(one),
        });
        if (value instanceof Promise) return value.then((later) => ({ ok: true as const, value: later, ...sender }));
        return { ok: true as const, value, ...sender };
      };
      const one = { ...recv(inboxChannel(id, name)), read };
      return awaitable(scope, instance, topic === given ? one : screening(one), ({ value }) => value);
    },
  };
}

/** Sends a signal to the run with the ID `to`. It waits only if that inbox is full. @throws SlctError `ended` */
export async function tellRun(
  scope: Scope,
  instance: Instance,
  to: string,
  topic: Topic<unknown>,
  given: unknown,
): Promise<void> {
  const { run, values, settings } = instance;
  const { id, workflow } = settings;
  const Chan = inboxChannel(to, topicName(topic));
  noteInbox(run, Chan, topicName(topic));
  const stored = values.message(given ?? null, "a signal");
  synchronous(validateStored(topic, stored), `tell ${Chan}`);
  const make = { Chan, Buffer: unreadSignalsMax, KeepWaiters: true, Owner: to };
  instance.effect(scope, { kind: "make", chan: Chan }, () => ({ kind: "make", make }));
  const head = { from: id, t: run.worker.clockMs, id: signalIdAt(instance, opAhead(scope)) };
  const cases = delivery(to, Chan, { ...head, ...stored, ...storedHeaders(run.headers) });
  // Hosted code never interrupts a signal, so the run must leave it out. The select still takes its number.
  if (workflow.isHosted && isBehindBug(run, scope.branch)) {
    nextOp(scope);
    return;
  }
  const selected = selectIn(scope, instance, cases, { choice: "order" });
  const op = lastOp(scope);
  const outcome = await selected;
  if (outcome.tag === "ended")
    throw causedInCompensation(instance, endedError(`run ${to} has ended`, outcome.value), op);
}

/**
 * Reads a signal or a request that a select has received, and shows it to the interceptors.
 * @throws SlctError `closed`
 */
export function openStoredSignal(
  { run, values, settings: { id, interceptors } }: Instance,
  name: string,
  { Ok, Data }: ResultOut,
): { readonly stored: Stored } & Pick<Signalled<unknown>, "by" | "headers"> {
  if (!Ok) throw new SlctError("closed", `inbox ${name} is closed`);
  const { headers = {}, by = null, ...stored } = (Data ?? {}) as unknown as StoredSignal;
  for (const one of run.isReplay ? [] : interceptors)
    unwatched(() => one.message?.({ id, name, input: values.read(stored), headers }, { headers: run.headers }));
  return { stored, by, headers };
}
