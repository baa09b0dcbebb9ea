/**
 * The names that an agent (sdk/ai/) leaves in a journal, and what a timeline reads from them.
 */
import type { Json } from "./answers.js";
import { readAs } from "./format.js";
import type { PastEntry } from "./run.js";
import type { RecordOut, TimelineOut, TokensOut } from "./runs.js";

/** Names of steps. Those with `~` only serve the agent itself. */
export const agentSteps = {
  model: "model",
  /** The name of the tool follows. */
  tool: "tool ",
  /** The name of the tool follows. The result is the input of the call that waits for its approval. */
  ask: "ask to run ",
  convert: "~toModelOutput",
  ui: "~ui",
  // These follow an error. With their own names, a retry of the run does not take them for the steps that come instead.
  reset: "~ui reset",
  error: "~ui error",
  abort: "~ui abort",
} as const;

/** Whether a step has only served an agent. A timeline leaves it out, unless it has failed. */
export function isAgentsOwn(entry: PastEntry): boolean {
  return ownLabels.has(entry.is) && readAs(entry, "step")?.result !== undefined;
}

const ownLabels: ReadonlySet<string> = new Set(
  Object.values(agentSteps).flatMap((name) => (name.startsWith("~") ? `step ${name}` : [])),
);

/** The ID of the tool call follows. */
export const approvalInbox = "approve-";

/** What a timeline reads of `Answer` in sdk/ai/model.ts. */
interface Answer {
  readonly usage?: { readonly inputTokens?: number; readonly outputTokens?: number } | null;
  readonly content?: readonly ({ readonly [name: string]: Json } | null)[];
}

/** The members of the record of a model call. Other code may have a step of that name too, with any result. */
export function modelCallOf(entry: PastEntry): { readonly Tokens: TokensOut; readonly Output: Json } | undefined {
  const result = entry.is === `step ${agentSteps.model}` && readAs(entry, "step")?.result;
  if (!result) return undefined;
  const { usage, content } = (result.value ?? {}) as Answer;
  const { inputTokens: Input = NaN, outputTokens: Output = NaN } = usage ?? {};
  if (!Number.isInteger(Input) || !Number.isInteger(Output) || !(content instanceof Array)) return undefined;
  const partsOf = (type: string) => content.flatMap((part) => (part?.["type"] === type ? [part] : []));
  const textOf = (type: string) =>
    partsOf(type)
      .map(({ text }) => (typeof text === "string" ? text : ""))
      .join("");
  const calls = partsOf("tool-call").map(({ toolName: tool = null, input = null }) => ({ tool, input }));
  const [text, reasoning] = [textOf("text"), textOf("reasoning")];
  const said = { ...(text && { text }), ...(calls.length > 0 && { calls }), ...(reasoning && { reasoning }) };
  return { Tokens: { Input, Output }, Output: said };
}

/** The sum over the model calls of a whole timeline. Undefined if it has none. */
export function tokensOf({ Records, Totals = [] }: Pick<TimelineOut, "Records" | "Totals">): TokensOut | undefined {
  const all = [...Records, ...Totals].flatMap(({ Tokens }) => Tokens ?? []);
  const sum = (name: keyof TokensOut) => all.reduce((total, one) => total + one[name], 0);
  return all.length === 0 ? undefined : { Input: sum("Input"), Output: sum("Output") };
}

/** `1,204 in, 85 out` */
export function tokensText({ Input, Output }: TokensOut): string {
  return `${Input.toLocaleString("en")} in, ${Output.toLocaleString("en")} out`;
}

/** The tool call for which the wait `op` expects an approval. The step before the wait has asked for it. */
export function askedCall(records: readonly RecordOut[], op: string): { tool: string; input: string } | undefined {
  const before = op.replace(/\d+$/, (last) => String(Number(last) - 1));
  const { Name, Output, Cut } = records.find(({ Op }) => Op === before) ?? {};
  if (!Name?.startsWith(agentSteps.ask)) return undefined;
  const input = Cut !== undefined && typeof Output === "string" ? Output : JSON.stringify(Output ?? null);
  return { tool: Name.slice(agentSteps.ask.length), input };
}
