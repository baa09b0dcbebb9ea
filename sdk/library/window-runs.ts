/**
 * Starts the run of a window. A window can outlive a deployment, so it stores the target for which it collects.
 */
import { present } from "../../protocol/frozen/present.ts";
import type { Json } from "../../protocol/http/responses.ts";
import { partOf } from "../../protocol/frozen/names.ts";
import { runId } from "../../protocol/names.ts";
import type { RunHeaders } from "../../runs/format/run.ts";
import type { RunContext } from "../workflow/context.ts";
import type { OwnContext } from "../workflow/replay/instance.ts";
import { isLimit } from "../values/duration.ts";
import { Failure, writeError } from "../values/errors.ts";
import { isRecord } from "../values/options.ts";
import type { DefinitionRef } from "../values/reference.ts";
import { external, type MessageRef } from "../values/start.ts";

export type Target = DefinitionRef<never, unknown>;

export interface StoredTarget extends Pick<
  MessageRef,
  "name" | "version" | "task" | "timeout" | "priority" | "isExternal" | "isUnpinned" | "isByName"
> {
  /** What an activity or a handler has around its `input`. */
  readonly wrapper?: { readonly [field: string]: Json };
}

/** What the run of a window takes from its last event. */
export interface Sender {
  readonly headers: RunHeaders;
  /** The event has the form that the schema of the target takes. */
  readonly isExternal?: true;
}

/** The input of a run that only keeps the events of a window, and fails. */
interface Unstarted {
  readonly notStarted: string;
  /** The events as JSON text, because the value itself may be why the start has failed. */
  readonly events: string;
}

/** Undefined if the target has a `wrap` of the user, which cannot be stored. */
export function storedTarget(target: MessageRef): StoredTarget | undefined {
  const { name, version, task, to, timeout, priority, isExternal, isUnpinned, isByName, wrap } = target;
  if (wrap && !task && !to) return undefined;
  const wrapper = wrap?.(null as never);
  return present({
    name,
    version,
    task: task || undefined,
    timeout: isLimit(timeout) ? timeout : undefined,
    priority,
    isExternal: isExternal || undefined,
    isUnpinned,
    isByName,
    wrapper: isRecord(wrapper) ? wrapper : undefined,
  });
}

export function restoredTarget({ wrapper, ...target }: StoredTarget): Target {
  return wrapper ? { ...target, wrap: (input) => ({ ...wrapper, input }) } : target;
}

/** Whether both name the same code. Their options may differ. */
export function isSameTarget(one: StoredTarget, other: StoredTarget): boolean {
  const textOf = ({ name, version, wrapper: { activity, key, handler } = {} }: StoredTarget) =>
    JSON.stringify([name, version, activity, key, handler]);
  return textOf(one) === textOf(other);
}

/**
 * If the run cannot start, a failed run keeps its input. The run of the key continues, because it has further events.
 */
export function startRun(p: RunContext, target: Target, input: unknown, { headers, isExternal }: Sender): void {
  // The headers of the sender who has started the key's run must not reach later windows.
  (p as OwnContext).instance.setHeaders(headers);
  try {
    spawn(p, isExternal ? external(target) : target, input);
  } catch (error) {
    const { id, name, version } = p.info;
    const notStarted = `a window of ${id} cannot start ${target.name}: ${writeError(error).message}`;
    spawn(p, { name, version }, { notStarted, events: JSON.stringify(input) } satisfies Unstarted);
  }
}

/** @throws Failure if this is the input of a run that only keeps events */
export function failIfUnstarted(input: unknown): void {
  const { notStarted } = (input ?? {}) as Partial<Unstarted>;
  if (typeof notStarted === "string") throw new Failure(notStarted, { code: "invalid_value" });
}

/** The ID begins with the key if there is room for it, so that lists find the run. */
function spawn(p: RunContext, target: Target, input: unknown): void {
  const unique = p.uuid();
  const keyed = `${partOf(p.info.key)}/${unique}`;
  const { id } = p.spawn(target, input as never, { id: runId(target.name, keyed) ? keyed : unique });
  // Without this, the scope would remember the new run, and cancel it after an error.
  (p as OwnContext).instance.release(id);
}
