/**
 * Fails when a release of the AI SDK has an option that nobody has classified. Then decide whether `runAgent` honours it,
 * and add an agent to parity.test.ts, or refuse it in sdk/ai/agent/options.ts.
 */
import { fileURLToPath } from "node:url";
import ts from "typescript";
import { beforeAll, expect, test } from "vitest";
import { checkOptions } from "../../../sdk/ai/agent/options.ts";

const source = `
  import type { PrepareStepFunction, PrepareStepResult, StepResult, streamText, TimeoutConfiguration } from "ai";
  import type { Tool, ToolExecutionOptions, ToolSet } from "ai";
  type Names<T> = T extends object ? keyof T : never;
  type options = Names<Parameters<typeof streamText<ToolSet>>[0]>;
  type timeout = Names<TimeoutConfiguration<ToolSet>>;
  type tool = Names<Tool>;
  type execute = Names<ToolExecutionOptions<unknown>>;
  type preparing = Names<Parameters<PrepareStepFunction<ToolSet>>[0]>;
  type prepared = Names<PrepareStepResult<ToolSet>>;
  type step = Names<StepResult<ToolSet>>;
`;

/** The members of each type of `source`, by how the agent treats them. */
const classified: Record<string, Record<string, string>> = {
  timeout: {
    "for each model call": "firstChunkMs chunkMs",
    "for each tool call": "toolMs tools",
    "for each of both": "totalMs stepMs",
  },
  tool: {
    "used by the model's step": `type id args title description providerOptions metadata strict inputExamples inputSchema
      outputSchema isProviderExecuted needsApproval onInputStart onInputDelta onInputAvailable`,
    "used by the tool's step": "execute contextSchema replay",
    "a step of its own": "toModelOutput",
    "carried from call to call": "deferLoading supportsDeferredResults",
  },
  execute: { "given by the AI SDK": "toolCallId messages abortSignal context experimental_sandbox" },
  preparing: {
    "rebuilt from the journal": `steps stepNumber instructions initialInstructions messages initialMessages responseMessages
      toolsContext runtimeContext`,
    "from the options": "model experimental_sandbox",
    "absent, because its option is refused": "experimental_steeringMessages",
  },
  prepared: {
    "for this model call": `model toolChoice toolOrder providerOptions maxOutputTokens temperature topP topK presencePenalty
      frequencyPenalty stopSequences seed reasoning`,
    "also for its tools": "activeTools experimental_sandbox",
    "also for later calls": "instructions system messages toolsContext runtimeContext",
  },
  step: {
    stored: "callId model finishReason rawFinishReason usage performance warnings sources providerMetadata response",
    derived: `stepNumber toolsContext runtimeContext content text reasoning reasoningText files toolCalls staticToolCalls
      dynamicToolCalls toolResults staticToolResults dynamicToolResults`,
    empty: "request experimental_steeringMessages",
  },
};

const members = new Map<string, string[]>();

beforeAll(() => {
  const path = fileURLToPath(new URL("members.ts", import.meta.url));
  const options = { module: ts.ModuleKind.NodeNext, lib: ["lib.es2022.d.ts"], types: [], strict: true };
  const host = ts.createCompilerHost(options);
  const readFile = host.readFile.bind(host);
  host.readFile = (name) => (name === path ? source : readFile(name));
  const program = ts.createProgram([path], options, host);
  const checker = program.getTypeChecker();
  for (const { name } of program.getSourceFile(path)?.statements.filter(ts.isTypeAliasDeclaration) ?? []) {
    const type = checker.getTypeAtLocation(name);
    const names = (type.isUnion() ? type.types : [type]).map((one) => (one.isStringLiteral() ? one.value : "?"));
    members.set(name.text, names.sort());
  }
}, 60_000);

test.each(Object.keys(classified))("each member of %s is classified", (type) => {
  const names = Object.values(classified[type] ?? {}).flatMap((list) => list.split(/\s+/));
  expect(members.get(type)).toEqual(names.sort());
});

test("each option of streamText is accepted, or refused by name and with advice", () => {
  const verdictOn = (name: string) => {
    try {
      checkOptions({ [name]: undefined, model: "acme/model", prompt: "hi" });
      return "accepted";
    } catch (error) {
      return String(error).includes(`\`${name}\` (only \`streamText\` has it: `) ? "refused" : "unclassified";
    }
  };
  const names = members.get("options") ?? [];
  expect(names.filter((name) => verdictOn(name) === "unclassified")).toEqual([]);
  expect(names).toEqual(expect.arrayContaining(["temperature", "stopWhen"]));
  expect(["temperature", "stopWhen", "brandNew"].map(verdictOn)).toEqual(["accepted", "refused", "unclassified"]);
});
