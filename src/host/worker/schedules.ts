/**
 * Sets the schedules that a worker declares, and ends those that its code no longer has.
 *
 * As with limits, the code of the highest version counts. A schedule belongs to the workflow that it starts. If its
 * worker does not serve that one, it belongs to all workflows of that worker together.
 */
import { prefixOf, scheduleName } from "../../../protocol/names.ts";
import { isOlder } from "../../../protocol/serves.ts";
import type { CallOptions, Client } from "../../../sdk/client.ts";
import { declaredBy } from "../../../sdk/library/schedules/plan.ts";
import { messages, type Plan } from "../../../sdk/library/schedules/scheduler.ts";
import { schedules } from "../../../sdk/schedules.ts";
import { isSlctError } from "../../../sdk/values/errors.ts";
import type { AnyDefinition } from "../../../sdk/workflow/definition.ts";
import type { Hello } from "./protocol/messages.ts";
import { targetOf } from "./execution/starts.ts";
import { fromWire } from "./protocol/values.ts";

type Versions = NonNullable<Plan["declared"]>;

/** @returns whether it has asked for the end of a schedule, which needs a worker with the scheduler */
export async function declareSchedules(
  client: Client,
  { hello, workflows }: { readonly hello: Hello; readonly workflows: readonly AnyDefinition[] },
  options: CallOptions,
): Promise<boolean> {
  if (hello.Resumed) return false;
  const served = newestVersions(hello);
  const set = (hello.Schedules ?? []).map(({ Name, Workflow, Version, Input = null, Options }) => {
    const version = served[Workflow];
    const own = { ...Options, wait: false, [declaredBy]: version === undefined ? served : { [Workflow]: version } };
    return schedules(client).set(Name, targetOf(workflows, Workflow, Version), fromWire(Input), own);
  });
  await Promise.all(set);
  const dropped = await droppedSchedules(client, hello, options);
  await Promise.all(dropped.map((name) => client.start(messages.of(name).remove, null as never)));
  return dropped.length > 0;
}

function newestVersions({ Workflows = [] }: Hello): Versions {
  const newest = new Map<string, string>();
  for (const { Name, Version } of Workflows)
    if (!isOlder(Version, newest.get(Name) ?? Version)) newest.set(Name, Version);
  return Object.fromEntries(newest);
}

/** A worker whose token may not read schedules has declared none. */
async function droppedSchedules(client: Client, hello: Hello, options: CallOptions): Promise<string[]> {
  const prefix = prefixOf(scheduleName);
  const kept = new Set(hello.Schedules?.map(({ Name }) => Name));
  const served = newestVersions(hello);
  const dropped: string[] = [];
  try {
    for await (const { ID, Vars } of client.states({ ...options, prefix })) {
      const { declared, process } = (Vars ?? {}) as { readonly declared?: Versions; readonly process?: string };
      const name = ID.slice(prefix.length);
      if (declared && !kept.has(name) && succeeds(served, declared, process ?? "")) dropped.push(name);
    }
  } catch (error) {
    if (!isSlctError(error, "forbidden")) throw error;
  }
  return dropped;
}

function succeeds(served: Versions, declared: Versions, target: string): boolean {
  const owners = Object.entries(declared);
  if (!(target in declared) && owners.length !== Object.keys(served).length) return false;
  return owners.every(([name, version]) => served[name] !== undefined && !isOlder(served[name], version));
}
