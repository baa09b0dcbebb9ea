/**
 * Carries what `toolSearch()` has found from one model call to the next. The search itself is that of the AI SDK.
 */
import type { ToolSet } from "ai";
import { isRecord } from "../../values/options.ts";
import type { Round } from "../agent/types.ts";

const searchMark = Symbol.for("vercel.ai.toolSearch");

export function isSearch(tool: object | undefined): boolean {
  return tool !== undefined && searchMark in tool;
}

/** The tools of the agent, in which those that a search has found no longer defer their loading. */
export function withFoundTools({ options: { tools = {} }, past }: Round): ToolSet {
  const found = past.flatMap(({ answer, outcomes }) =>
    answer.calls.flatMap(({ toolName }, at) => {
      const end = outcomes[at]?.end;
      return isSearch(tools[toolName]) && end && "output" in end ? namesIn(end.output) : [];
    }),
  );
  const entries = Object.entries(tools);
  return Object.fromEntries(
    entries.map(([name, tool]) => [name, found.includes(name) ? { ...tool, deferLoading: false } : tool]),
  );
}

function namesIn(output: unknown): unknown[] {
  const matches: unknown = isRecord(output) ? output["tools"] : undefined;
  return Array.isArray(matches) ? matches.filter(isRecord).map(({ name }) => name) : [];
}

/** Removes the mark of a search, so that `streamText` does not restore its `execute`. */
export function asOrdinary(tool: object): object {
  return isSearch(tool) ? { ...tool, [searchMark]: false } : tool;
}
