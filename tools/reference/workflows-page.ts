/**
 * docs/reference/workflows.md: the options of definitions, everything on `p`, and the exports of `slct/sdk`.
 */
import type { Declarations } from "./declarations.js";
import { callOptionsTable, exportsTable, membersTable, optionsTable, page, sectionsOf, without } from "./markdown.js";

const module = "sdk/sdk.ts";

const sections = {
  "Steps and control flow": "step defer loop map go scope since",
  Waiting: "select inbox request sleep after deadline at idle",
  "Other runs": "call spawn run",
  "Channels, promises and takes": "recv send range chan make close promise resolve reject take free",
  "The run": "vars info headers signal log now random uuid",
};

export function workflowsPage(declarations: Declarations): string {
  const members = (type: string) => declarations.members(module, type);
  const exported = declarations.values(module);
  const named = (...names: readonly string[]) => exported.filter(({ name }) => names.includes(name));
  const adding = members("Windows").filter(({ name }) => name === "add");
  return page(
    "Workflow reference",
    "the docstrings of `slct/sdk`",
    'The [guide](../sdk/guide.md) has examples. A `Duration` is a number of milliseconds, or a string such as `"500ms"`, `"1h30m"` or `"3 days"`.',
    "## Options of `workflow`",
    optionsTable(members("WorkflowOptions")),
    "## Options of a limit",
    "`concurrency` and `rate` take a value, an object with these fields, or a list of up to 16 of them. See [flow control](../sdk/limits.md).",
    optionsTable(members("Keyed")),
    ...contextParts(declarations),
    "## Options of `retry`",
    optionsTable(members("RetryPolicy")),
    "## The argument of a step",
    membersTable("step", members("StepContext")),
    "`step.publish` has these options:",
    optionsTable(members("PublishOptions")),
    "## Notes of a step",
    "The option `notes` of `p.step` returns these fields. The workflow still gets the whole.",
    optionsTable(members("StepNotes")),
    "## The handle of another run",
    "`p.run` returns this handle.",
    membersTable("other", members("OtherRun")),
    "## Options of `activity`",
    optionsTable(members("ActivityOptions")),
    "The function of an activity gets all that a step gets, and:",
    membersTable("a", without(members("ActivityContext"), members("StepContext"))),
    "## Options of `object`",
    optionsTable(members("ObjectOptions")),
    "The third argument of `object` has `initial`, which gives the first state of a key, and the `handlers`.",
    "A handler gets `o`, which has the methods of `p` except for `request`, and:",
    membersTable("o", without(members("ObjectContext"), members("RunContext"))),
    "## Options of `debounce` and `batch`",
    callOptionsTable(named("debounce", "batch")),
    "Both return a definition for a worker, which also has this method:",
    membersTable("windows", adding),
    callOptionsTable(adding),
    ...flowParts(declarations),
    "## Exports",
    "`slct/sdk` also has `createClient`, `channel`, `typed`, the cases, the codecs and the errors of [`slct/client`](client.md#exports).",
    exportsTable(without(exported, declarations.values("sdk/client.ts"))),
  );
}

function flowParts(declarations: Declarations): string[] {
  const members = (type: string) => declarations.members(module, type);
  return [
    "## Flows",
    "A step of a [flow](../sdk/objects.md#flows) has these options:",
    optionsTable(members("FlowStepOptions")),
    "Its endpoint gets this input:",
    membersTable("input", members("StepInput")),
    "`flows(client)` has these methods:",
    membersTable("flows", members("Flows")),
    "`execute` has these options:",
    optionsTable(members("ExecuteOptions")),
    "`status` and `executions` give these fields:",
    membersTable("view", members("FlowView")),
    "`flowWorkflows` has these options:",
    optionsTable(members("FlowCallOptions")),
  ];
}

function contextParts(declarations: Declarations): string[] {
  const members = (type: string) => declarations.members(module, type);
  // `WorkflowContext` repeats some members only to give them the declared types.
  const general = members("RunContext");
  const added = members("WorkflowContext").filter(({ name }) => general.every((one) => one.name !== name));
  const parts = sectionsOf([...general, ...added], sections).flatMap(([heading, calls]) => [
    `### ${heading}`,
    membersTable("p", calls),
    ...(calls.some((call) => call.options().length > 0) ? [callOptionsTable(calls)] : []),
  ]);
  return ["## The context `p`", ...parts, membersTable("p.info", members("RunInfo"))];
}
