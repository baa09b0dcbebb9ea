import { OptionDefaults } from "typedoc";

/** They are for /openapi.json: scripts/answer-schemas.ts. */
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
    "testkit/testing.ts",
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
    "src/options.ts:OptionName",
    "src/options.ts:Values",
    "src/embedded/settings.ts:managed",
    "sdk/client/handles.ts:ProcessOnly",
    "sdk/client/processes.ts:ProcessCalls",
    "sdk/process/context.ts:CheckedDuration",
    "sdk/process/context.ts:MissingInput",
    "protocol/definitions.ts:Stop",
    "protocol/run.ts:Epoch",
    "protocol/run.ts:Moment",
    "protocol/run.ts:Returning",
    "protocol/run.ts:Late",
    "protocol/run.ts:HostedCall",
    "protocol/run.ts:Path",
    "protocol/run.ts:Received",
    "protocol/runs.ts:runStatuses",
  ],
  out: "dist/reference",
};
