/**
 * Tells the kinds of tools apart: with `execute`, with an activity, and without code.
 */
import type { FlexibleSchema, Tool, ToolSet } from "ai";
import type { DefinitionRef } from "../../values/reference.ts";

/** What the model learns of an activity. */
export interface ActivityToolOptions<Input, Output> {
  readonly description?: string;
  readonly inputSchema: FlexibleSchema<Input>;
  readonly toModelOutput?: Tool<Input, Output>["toModelOutput"];
}

/** `import` and `require` get the same symbol. */
const target = Symbol.for("slct.tool");

/**
 * A tool for {@link runAgent} that calls an activity, in any language, or another workflow.
 * ```ts
 * const scan = activityTool(activity<{ url: string }, string>("ocr", "scan"), { inputSchema: z.object({ url: z.url() }) });
 * ```
 */
export function activityTool<Input, Output>(
  activity: DefinitionRef<Input, Output>,
  options: ActivityToolOptions<NoInfer<Input>, NoInfer<Output>>,
): Tool<Input, Output> {
  return { ...options, [target]: activity } as unknown as Tool<Input, Output>;
}

export function activityOf(tool: Tool | undefined): DefinitionRef<unknown, unknown> | undefined {
  return (tool as { readonly [target]?: DefinitionRef<unknown, unknown> } | undefined)?.[target];
}

/** Whether the user's code has to answer the calls of this tool. */
export function lacksCode(tool: Tool | undefined): boolean {
  return tool !== undefined && tool.execute === undefined && activityOf(tool) === undefined;
}

/** The tool of this name. A model may ask for any name, such as `constructor`. */
export function toolNamed(tools: ToolSet | undefined, name: string): Tool | undefined {
  return tools && Object.hasOwn(tools, name) ? (tools[name] as Tool) : undefined;
}
