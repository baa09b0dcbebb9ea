/**
 * Makes the definitions of a program with the SDK of one release: its workflows, an activity, an object and the desk.
 */
import type * as sdk from "../../../sdk/sdk.ts";
import { numbersOf, ratePeriodMs, uses, workflowNames } from "../case.ts";
import type { Definition, Program, WorkflowName } from "../case.ts";
import type { Order, Output } from "../history.ts";
import { execute, retry, type Code, type Credit, type Input } from "./statements.ts";
import { beginTally } from "./tally.ts";
import type { Build, Sdk } from "./types.ts";
import { windowWorkflowsOf } from "./windows.ts";

export type Definitions = Pick<sdk.WorkerOptions, "workflows" | "activities">;

/** What a worker of this version serves. Version 2 corrects the bug, also in the version 1 that it keeps. */
export function definitionsOf(build: Build): Definitions {
  const { program, version } = build;
  const keepsEarlier = version > 1 && !program.migrates;
  return {
    workflows: [
      ...workflowsOf(build),
      ...(keepsEarlier ? workflowsOf({ ...build, version: 1 }) : []),
      ...(uses(program, "message") ? accountOf(build).workflows : []),
      ...windowWorkflowsOf(build),
    ],
    activities: uses(program, "activity") ? [build.sdk.implement(billOf(build), build.outside.callBank)] : [],
  };
}

/** The first one is `main`. */
export function workflowsOf(build: Build): sdk.Workflow<Input, Output>[] {
  const { program, version, hasBug, outside } = build;
  const { hasTally } = program;
  const { Failure, channel } = build.sdk;
  const numbers = numbersOf(program);
  const account = accountOf(build);
  const credit = (key: string) => account.of(key).credit;
  const shared = { ...outside, version, hasBug, hasTally, Failure, channel, numbers, bill: billOf(build), credit };
  const workflows: sdk.Workflow<Input, Output>[] = [];
  for (const name of workflowNames.toReversed()) {
    const definition = program[name];
    if (definition) workflows.unshift(workflowOf(build, name, definition, { ...shared, child: workflows[0] }));
  }
  return workflows;
}

function workflowOf({ sdk, program }: Build, name: WorkflowName, definition: Definition, code: Code) {
  const { body, rate, timeout } = definition;
  const change = name === "main" && code.version > 1 ? program.changedLimit : undefined;
  const concurrency = change === "none" ? undefined : definition.concurrency;
  const isKeyed = change === "other key" ? !definition.isKeyed : definition.isKeyed;
  const key = isKeyed ? { key: (input: Input) => input.tenant } : {};
  const options = {
    version: code.version,
    signals: { note: sdk.typed<string>() },
    requests: questions(sdk),
    ...(program.migrates && { migrate: true as const }),
    ...(concurrency !== undefined && { concurrency: { ...key, limit: concurrency } }),
    ...(rate !== undefined && { rate: { ...key, limit: `${rate}/${ratePeriodMs / 1000}s` } }),
    ...(timeout !== undefined && { timeout }),
  };
  const run = (p: sdk.WorkflowContext, input: Input): Promise<Output> => {
    const path = input.path ?? p.info.key + (input.life ?? "");
    code.report({ is: "begin", tenant: input.tenant }, p.info.id, path);
    if (code.hasTally) beginTally(p);
    return execute(body, { p, code, input, path, suffix: "", item: input.item, errorEndsPlaces: true });
  };
  return sdk.workflow(name, options, run) as sdk.Workflow<Input, Output>;
}

function questions(sdk: Sdk) {
  return { question: { input: sdk.typed<string>(), output: sdk.typed<string>() } };
}

function billOf({ sdk, program: { activityLimit } }: Build) {
  const limits = activityLimit === undefined ? {} : { concurrency: activityLimit };
  return sdk.activity<Order, string>("billing", "bill", { retry, ...limits });
}

function accountOf({ sdk, outside }: Build) {
  const credit = async (o: sdk.ObjectContext<null>, { order, sleep }: Credit): Promise<string> => {
    if (sleep !== undefined) await o.sleep(sleep);
    return o.step("credit", (step) => outside.callBank(order, step), { retry });
  };
  return sdk.object("account", { version: 1 }, { initial: () => null, handlers: { credit } });
}

/**
 * The desk replies to one request after a minute, and ends. Its worker never fails, so it can end while its caller has
 * no worker.
 */
export function deskOf(sdk: Sdk) {
  return sdk.workflow("desk", { version: 1, requests: questions(sdk) }, async (p) => {
    await p.sleep("1m");
    const question = await p.request("question");
    question.reply(question.value);
  });
}

/** Nodes cannot read its output. It needs no other thread, so that virtual time need not wait for it. */
export function codecOf(sdk: Sdk, { hasCodec }: Program): { readonly codec?: sdk.Codec } {
  if (!hasCodec) return {};
  const pack = (value: unknown) => Buffer.from(JSON.stringify(value)).reverse();
  const unpack = (bytes: Uint8Array): unknown => JSON.parse(Buffer.from(bytes).reverse().toString());
  return { codec: sdk.packed("reversed", { pack, unpack }) };
}
