/** docs/reference/workflows.md: the options of definitions, everything on `p`, and the exports of `slct/sdk`. */
import type { Declarations } from "./declarations.ts";
import { CallLists, exportsList, membersList, optionsList, page, sectionsOf, without } from "./markdown.ts";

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
  const windows = exported.filter(({ name }) => name === "debounce" || name === "batch");
  const adding = members("Windows").filter(({ name }) => name === "add");
  return page(
    "Workflow reference",
    "the docstrings of `slct/sdk`",
    'The [guide](../sdk/guide.md) has the rules and examples. A `Duration` is a number of milliseconds, or a string such as `"500ms"`, `"1h30m"` or `"3 days"`.',
    "## Options of `workflow`",
    optionsList(members("WorkflowOptions")),
    "## Options of a limit",
    "`concurrency` and `rate` take a value, an object with these fields, or a list of up to 16 of them. See [flow control](../sdk/limits.md).",
    optionsList(members("Keyed")),
    ...contextParts(declarations),
    "## Options of `retry`",
    optionsList(members("RetryPolicy")),
    "## The argument of a step",
    membersList("step", members("StepContext")),
    "`step.publish` has these options:",
    optionsList(members("PublishOptions")),
    "## Notes of a step",
    "The option `notes` of `p.step` returns these fields. The workflow still gets the whole.",
    optionsList(members("StepNotes")),
    "## The handle of another run",
    "`p.run` returns this handle.",
    membersList("other", members("OtherRun")),
    "## Options of `activity`",
    optionsList(members("ActivityOptions")),
    "The function of an activity gets all that a step gets, and:",
    membersList("a", without(members("ActivityContext"), members("StepContext"))),
    "## Options of `object`",
    optionsList(members("ObjectOptions")),
    "The third argument of `object` has `initial`, which gives the first state of a key, and the `handlers`.",
    "A handler gets `o`, which has the methods of `p` except for `request`, and:",
    membersList("o", without(members("ObjectContext"), members("RunContext"))),
    "## `debounce` and `batch`",
    new CallLists().of("", windows),
    "Both return a definition for a worker, which also has this method:",
    new CallLists().of("windows.", adding),
    ...flowParts(declarations),
    "## Exports",
    "`slct/sdk` also has `createClient`, `channel`, `typed`, the cases, the codecs and the errors of [`slct/client`](client.md#exports).",
    exportsList(without(exported, [...windows, ...declarations.values("sdk/client.ts")])),
  );
}

function flowParts(declarations: Declarations): string[] {
  const members = (type: string) => declarations.members(module, type);
  return [
    "## Flows",
    "A step of a [flow](../sdk/objects.md#flows) has these options:",
    optionsList(members("FlowStepOptions")),
    "Its endpoint gets this input:",
    membersList("input", members("StepInput")),
    "`flows(client)` has these methods:",
    membersList("flows", members("Flows")),
    "`execute` has these options:",
    optionsList(members("ExecuteOptions")),
    "`status` and `executions` give these fields:",
    membersList("view", members("FlowView")),
    "`flowWorkflows` has these options:",
    optionsList(members("FlowCallOptions")),
  ];
}

function contextParts(declarations: Declarations): string[] {
  const members = (type: string) => declarations.members(module, type);
  // `WorkflowContext` repeats some members only to give them the declared types.
  const general = members("RunContext");
  const added = members("WorkflowContext").filter(({ name }) => general.every((one) => one.name !== name));
  const lists = new CallLists();
  const parts = sectionsOf([...general, ...added], sections).flatMap(([heading, calls]) => [
    `### ${heading}`,
    lists.of("p.", calls),
  ]);
  return ["## The context `p`", ...parts, "### `p.info`", membersList("p.info", members("RunInfo"))];
}
