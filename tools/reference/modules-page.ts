/**
 * docs/reference/modules.md: the modules of the package besides `slct/client` and `slct/sdk`.
 */
import type { Declarations } from "./declarations.ts";
import { code, exportsList, membersList, optionsList, page } from "./markdown.ts";

interface Module {
  readonly name: string;
  readonly file: string;
  /** The page of the manual that explains the module, as a link. */
  readonly guide: string;
  /** The types of options that the page lists, by the function that takes them. */
  readonly options?: Readonly<Record<string, string>>;
  /** The types whose members the page lists, by the usual name of such an object. */
  readonly objects?: Readonly<Record<string, string>>;
}

export const modules: readonly Module[] = [
  {
    name: "slct/ai",
    file: "sdk/ai.ts",
    guide: "[AI agents](../sdk/agents.md)",
    options: { runAgent: "AgentOptions", chatHandler: "ChatHandlerOptions" },
    objects: { result: "AgentResult" },
  },
  {
    name: "slct/ai/chat",
    file: "sdk/ai/chat.ts",
    guide: "[AI agents](../sdk/agents.md#a-chat-in-the-browser-typescript)",
    options: { DurableChatTransport: "DurableChatTransportOptions" },
    objects: { transport: "DurableChatTransport" },
  },
  {
    name: "slct/schedules",
    file: "sdk/schedules.ts",
    guide: "[Schedules](../sdk/schedules.md)",
    options: { "plans.set": "ScheduleOptions" },
    objects: { plans: "Schedules" },
  },
  {
    name: "slct/testing",
    file: "src/testing/testing.ts",
    guide: "[Testing](../sdk/testing.md)",
    options: { createTestCluster: "TestClusterOptions", explore: "ExploreOptions" },
    objects: { cluster: "TestCluster", "expect(state)": "RunMatchers" },
  },
  { name: "slct/otel", file: "sdk/otel.ts", guide: "[Workers](../sdk/workers.md#interceptors-and-tracing)" },
  {
    name: "slct/embedded",
    file: "src/embedded/embed.ts",
    guide: "[No server to start](../embedded.md)",
    objects: { embedded: "Embedded" },
  },
];

export function modulesPage(declarations: Declarations): string {
  const parts = modules.flatMap(({ name, file, guide, options = {}, objects = {} }) => [
    `## ${code(name)}`,
    `${guide} has examples.`,
    exportsList(declarations.values(file)),
    ...Object.entries(options).flatMap(([taker, type]) => [
      `### Options of ${code(taker)}`,
      optionsList(declarations.members(file, type)),
    ]),
    ...Object.entries(objects).flatMap(([owner, type]) => [
      `### Members of ${code(type)}`,
      membersList(owner, declarations.members(file, type)),
    ]),
  ]);
  return page("Other modules", "the docstrings of these modules", ...parts);
}
