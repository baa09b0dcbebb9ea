/**
 * What a worker has declared, as definitions of the TypeScript SDK.
 */
import { present } from "../../../protocol/frozen/present.ts";
import type { Json } from "../../../protocol/http/responses.ts";
import { scheduler } from "../../../sdk/library/schedules/scheduler.ts";
import { batch, debounce } from "../../../sdk/library/windows.ts";
import { hostReadBytesMax } from "../../../sdk/values/codecs/coding.ts";
import { SlctError } from "../../../sdk/values/errors.ts";
import type { AnyDefinition } from "../../../sdk/workflow/definition.ts";
import type { Defaults, Keyed } from "../../../sdk/workflow/limits.ts";
import type { OwnContext } from "../../../sdk/workflow/replay/instance.ts";
import { workflow } from "../../../sdk/workflow/workflow.ts";
import { queuesFor } from "./activities.ts";
import { Execution, type Surroundings } from "./execution/execution.ts";
import { targetOf, type HostedWorkflow } from "./execution/starts.ts";
import type { DeclaredLimit, DeclaredWorkflow, Hello } from "./protocol/messages.ts";
import { wrong } from "./protocol/schemas.ts";
import type { Link } from "./session/link.ts";

/** @throws SlctError, RangeError or TypeError for a wrong declaration */
export function definitionsOf(hello: Hello, surroundings: Surroundings): readonly AnyDefinition[] {
  if (hello.Activities) return queuesFor(hello.Activities, surroundings);
  const { Workflows = [], Batches = [], Debounces = [], Schedules = [] } = hello;
  const own: HostedWorkflow[] = [];
  const fieldsOf = (input: Json, fields: readonly string[]) => askForFields(surroundings.link, input, fields);
  const common = {
    siblings: own,
    ...(hello.Codec && { fieldsOf }),
  };
  for (const declared of Workflows) own.push(Object.assign(hosted(declared, surroundings), common));
  const library = [
    ...Batches.map(({ Name, Workflow, Version, Options }) => batch(Name, targetOf(own, Workflow, Version), Options)),
    ...Debounces.map(({ Name, Workflow, Version, Options }) =>
      debounce(Name, targetOf(own, Workflow, Version), Options),
    ),
  ] as AnyDefinition[];
  const all = [...own, ...library.map(inHost)];
  return hello.Scheduler || Schedules.length > 0 ? withScheduler(all) : all;
}

export function withScheduler(definitions: readonly AnyDefinition[]): readonly AnyDefinition[] {
  const added = scheduler.workflows as readonly AnyDefinition[];
  return definitions.some(({ name }) => name === added[0]?.name) ? definitions : [...definitions, ...added.map(inHost)];
}

function inHost(definition: AnyDefinition): AnyDefinition {
  return { ...definition, readBytesMax: hostReadBytesMax };
}

function hosted(declared: DeclaredWorkflow, surroundings: Surroundings): AnyDefinition {
  const { Name, Version, Timeout, Priority, Keep, Labels, Migrate, Concurrency, Rate } = declared;
  const options = {
    version: Version,
    ...present({
      timeout: Timeout,
      priority: Priority,
      keep: Keep,
      labels: Labels as never,
      migrate: Migrate,
      requireCodec: declared.RequireCodec || undefined,
      concurrency: Concurrency ? [Concurrency].flat().map(limitOf) : undefined,
      rate: Rate ? [Rate].flat().map(limitOf) : undefined,
    }),
  };
  const run = (p: unknown, input: never) => new Execution(p as OwnContext, input, surroundings).result;
  return Object.assign(workflow(Name, options, run), { isHosted: true as const, readBytesMax: 0 });
}

function limitOf<Value>(declared: DeclaredLimit<Value>): Keyed<never, Value> & Defaults {
  const { Limit, Key, Weight, KeyDefault, WeightDefault, Name, Full } = declared;
  const defaults = present({ keyDefault: KeyDefault, weightDefault: WeightDefault });
  return { limit: Limit, ...present({ keyField: Key, weightField: Weight, name: Name, full: Full }), ...defaults };
}

/**
 * Asks the worker for the fields of an encoded input that limits read. The host gets nothing else of that input.
 *
 * @returns an input that has only these fields. @throws SlctError if the worker cannot read the input, or the session ends
 */
async function askForFields(link: Link, Value: Json, Fields: readonly string[]): Promise<Json> {
  const fields = await new Promise<Json | undefined>((resolve, fail) =>
    link.ask((N) => JSON.stringify({ Is: "fields", N, Value, Fields }), {
      fail,
      take: (message) => {
        if (message.Is !== "fields") throw wrong(`question ${message.N} needs fields, not ${message.Is}`);
        resolve(message.Value);
        return true;
      },
    }),
  );
  if (fields === undefined) throw new SlctError("bad_answer", "no codec of this worker reads the input");
  return fields;
}
