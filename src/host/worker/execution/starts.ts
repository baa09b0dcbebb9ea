/**
 * What a `call` or a `spawn` starts, as the arguments of `p`.
 */
import { activity } from "../../../../sdk/library/activity.ts";
import type { SpawnOptions } from "../../../../sdk/workflow/context.ts";
import type { AnyDefinition } from "../../../../sdk/workflow/definition.ts";
import type { Instance } from "../../../../sdk/workflow/replay/instance.ts";
import type { DefinitionRef } from "../../../../sdk/values/reference.ts";
import { refOf } from "../../../../sdk/values/start.ts";
import type { Start } from "../protocol/messages.ts";

type Ref = DefinitionRef<unknown, unknown>;

/** A hosted workflow, which knows the others of its session. */
export interface HostedWorkflow extends AnyDefinition {
  readonly siblings: readonly AnyDefinition[];
}

export function startOf(
  { Name, Version, Queue, Options = {} }: Start,
  { settings }: Instance,
): { readonly ref: Ref; readonly options: SpawnOptions } {
  const { retry, heartbeat, within, ...options } = Options;
  if (Queue === undefined) {
    const { siblings } = settings.workflow as HostedWorkflow;
    return { ref: Version === undefined ? (refOf(Name) as Ref) : targetOf(siblings, Name, Version), options };
  }
  const { timeout, ...others } = options;
  const given = Object.entries({ retry, heartbeat, within, timeout }).filter(([, value]) => value !== undefined);
  return { ref: activity<unknown, unknown>(Queue, Name, Object.fromEntries(given)), options: others };
}

/**
 * Returns the definition if the session has it, because then a start can carry its limits. Otherwise it returns a
 * reference.
 */
export function targetOf(definitions: readonly AnyDefinition[], name: string, version: string | undefined): Ref {
  const own = definitions.findLast((one) => one.name === name && one.version === (version ?? one.version));
  return (own ?? (version === undefined ? refOf(name) : { name, version })) as Ref;
}
