import { OptionDefaults } from "typedoc";

/** They are for /openapi.json: tools/reference/response-schemas.ts. */
const schemaTags = ["@format", "@jsonType", "@jsonAnyOf", "@jsonFirst"];

/** @type {Partial<import("typedoc").TypeDocOptions>} */
export default {
  name: "slct",
  entryPoints: [
    "sdk/client.ts",
    "sdk/sdk.ts",
    "sdk/otel.ts",
    "sdk/ai.ts",
    "sdk/ai/chat.ts",
    "sdk/schedules.ts",
    "src/embedded/embed.ts",
    "src/testing/testing.ts",
    "sdk/eslint.ts",
  ],
  readme: "none",
  excludeInternal: true,
  skipErrorChecking: true,
  treatValidationWarningsAsErrors: true,
  blockTags: [...OptionDefaults.blockTags, "@ts-ignore", ...schemaTags],
  excludeTags: [...OptionDefaults.excludeTags, ...schemaTags],
  intentionallyNotExported: [
    "cluster/environment.ts:Cancel",
    "sdk/values/web.ts:Request",
    "sdk/values/web.ts:RequestInit",
    "sdk/values/web.ts:Response",
    "sdk/library/schedules/scheduler.ts:Handlers",
    "sdk/ai/options.ts:settingNames",
    "sdk/ai/options.ts:StreamTextOptions",
    "src/node/options.ts:OptionName",
    "src/node/options.ts:Values",
    "src/embedded/settings.ts:managed",
    "sdk/client/handles.ts:UndeclaredRef",
    "sdk/client/workflows.ts:WorkflowCalls",
    "sdk/workflow/context.ts:CheckedDuration",
    "sdk/workflow/context.ts:MissingInput",
    "protocol/definitions.ts:Stop",
    "runs/format/run.ts:Epoch",
    "runs/format/run.ts:Moment",
    "runs/format/run.ts:Returning",
    "runs/format/run.ts:Late",
    "runs/format/run.ts:HostedCall",
    "runs/format/run.ts:Path",
    "runs/format/run.ts:Received",
    "protocol/runs.ts:runStatuses",
  ],
  out: "dist/reference",
};
