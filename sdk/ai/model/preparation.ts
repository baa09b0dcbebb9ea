/**
 * What one `streamText` keeps from step to step: the earlier steps, and what `prepareStep` has changed.
 *
 * Here each model call is a `streamText` of its own, perhaps on another worker. So it stores the changes, and later steps
 * apply them again. All of this runs inside steps.
 */
import type { Experimental_SandboxSession, Instructions, ModelMessage, PrepareStepFunction, ToolSet } from "ai";
import { present } from "../../../protocol/frozen/present.ts";
import { copyOf } from "../../values/stored/json.ts";
import { changedContext, contextChange, needsLive, snapshotOf, type ContextChange } from "./context-change.ts";
import { changedMessages, messagesChange } from "./messages-change.ts";
import { plain, withUrls } from "../agent/plain.ts";
import { stepResultOf } from "./step-result.ts";
import { forModel } from "./told.ts";
import type { ModelAnswer, Live, Prepared, ResponseMessage, Round } from "../agent/types.ts";

type Prepare = PrepareStepFunction<ToolSet>;
type Overrides = Awaited<ReturnType<Prepare>>;

/** All that a model call begins with. It is the argument of `prepareStep`. */
export type Start = Parameters<Prepare>[0];

/** The fields of {@link Start} that `prepareStep` changes for good. */
type Carried = Pick<Start, "instructions" | "messages" | "toolsContext" | "runtimeContext">;

/** All that the tools of a model call run with. */
export interface ToolSetting extends Carried {
  readonly activeTools: readonly string[] | undefined;
  readonly sandbox: Experimental_SandboxSession | undefined;
}

export async function startOf(round: Round): Promise<Start> {
  const { options, chat, past } = round;
  const { model, tools = {}, experimental_sandbox: sandbox } = options;
  const instructions = options.instructions ?? options.system;
  const messages = withUrls(await forModel(chat, tools));
  let start: Start = {
    model,
    steps: [],
    stepNumber: 0,
    responseMessages: [],
    instructions,
    initialInstructions: instructions,
    messages,
    initialMessages: messages,
    toolsContext: options.toolsContext ?? {},
    runtimeContext: options.runtimeContext ?? {},
    ...(sandbox && { experimental_sandbox: sandbox }),
  };
  for (const one of past) {
    const carried = await carriedBy(round, start, one.answer);
    const added = withUrls(one.messages) as ResponseMessage[];
    const { stepNumber } = start;
    const steps = options.prepareStep
      ? [stepResultOf({ ...one, messages: added }, tools, { ...carried, stepNumber })]
      : [];
    start = {
      ...start,
      ...carried,
      messages: [...carried.messages, ...added],
      responseMessages: [...start.responseMessages, ...added],
      steps: [...start.steps, ...steps],
      stepNumber: stepNumber + 1,
    };
  }
  return start;
}

export async function toolSettingOf(round: Round, answer: ModelAnswer): Promise<ToolSetting> {
  const start = await startOf(round);
  const { activeTools = round.options.activeTools, hasSandbox } = answer.prepared ?? {};
  const sandbox = hasSandbox ? (await liveOf(round, start)).sandbox : start.experimental_sandbox;
  return { ...(await carriedBy(round, start, answer)), activeTools, sandbox };
}

/**
 * Calls `prepareStep` for an attempt of a model call. Returns what it has returned, and what the journal needs of that.
 * @param own the model and the messages of this attempt's `streamText`, which resolves the name of a model and answers
 *   denied approvals
 */
export async function prepare(
  round: Round,
  start: Start,
  own: Pick<Start, "model" | "messages">,
  signal: AbortSignal,
): Promise<{ readonly overrides: Overrides; readonly prepared: Prepared }> {
  const before = { toolsContext: snapshotOf(start.toolsContext), runtimeContext: snapshotOf(start.runtimeContext) };
  const given = withCopiedMessages({ ...start, model: own.model, messages: own.messages });
  const returned: Overrides = await round.options.prepareStep?.(given);
  const live = liveIn(returned, start);
  // An aborted attempt must not change `round.live`, because the next attempt may have begun.
  signal.throwIfAborted();
  round.live.set(start.stepNumber, Promise.resolve(live));

  const { messages = given.messages, activeTools, system, instructions = system } = returned ?? {};
  const prepared: Prepared = {
    ...(isOther(instructions, start.instructions) && { instructions }),
    messages: messagesChange(knownMessages(start), { after: messages }),
    toolsContext: contextChange(before.toolsContext, live.toolsContext),
    runtimeContext: contextChange(before.runtimeContext, live.runtimeContext),
    ...present({
      activeTools: activeTools || undefined,
      hasSandbox: returned?.experimental_sandbox ? true : undefined,
    }),
  };
  return { overrides: { ...returned, messages }, prepared };
}

/** `prepareStep` may change messages in place, and these belong to the workflow's code. */
function withCopiedMessages(start: Start): Start {
  const { messages, initialMessages, responseMessages } = start;
  return { ...start, ...(copyOf({ messages, initialMessages, responseMessages }) as object) };
}

function isOther(given: Instructions | undefined, known: Instructions | undefined): given is Instructions {
  return given !== undefined && JSON.stringify(plain(given)) !== JSON.stringify(plain(known));
}

function knownMessages({ messages, initialMessages, responseMessages }: Start): ModelMessage[] {
  return [...messages, ...initialMessages, ...responseMessages];
}

async function carriedBy(round: Round, start: Start, { prepared = {} }: ModelAnswer): Promise<Carried> {
  const live = [prepared.toolsContext, prepared.runtimeContext].some(needsLive)
    ? await liveOf(round, start)
    : undefined;
  const context = <Name extends "toolsContext" | "runtimeContext">(name: Name) => {
    const change: ContextChange = prepared[name] ?? { is: "same" };
    return changedContext(change, { before: start[name], live: live?.[name] }) as Carried[Name];
  };
  return {
    instructions: prepared.instructions ?? start.instructions,
    messages: (prepared.messages && changedMessages(knownMessages(start), prepared.messages)) ?? start.messages,
    toolsContext: context("toolsContext"),
    runtimeContext: context("runtimeContext"),
  };
}

/** If this worker has not made the model call, or has forgotten the run since, it calls `prepareStep` again. */
function liveOf({ options, live }: Round, start: Start): Promise<Live> {
  const known = live.get(start.stepNumber);
  if (known) return known;
  const again = async () => liveIn(await options.prepareStep?.(withCopiedMessages(start)), start);
  const made = again();
  live.set(start.stepNumber, made);
  made.catch(() => live.delete(start.stepNumber));
  return made;
}

function liveIn(returned: Overrides, start: Start): Live {
  return {
    toolsContext: returned?.toolsContext ?? start.toolsContext,
    runtimeContext: returned?.runtimeContext ?? start.runtimeContext,
    sandbox: returned?.experimental_sandbox ?? start.experimental_sandbox,
  };
}
