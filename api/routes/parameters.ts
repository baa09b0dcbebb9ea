/**
 * The parameters of paths, queries and headers that the rows of routes name.
 */
import { askWaitMs } from "../../runs/format/ask.ts";
import { runStatuses, statusFilters } from "../../protocol/http/runs.ts";
import { servesLengthMax } from "../../protocol/serves.ts";
import { ranges, typesMax, type Range } from "../wire/query.ts";

interface Parameter {
  readonly name: string;
  readonly in: "path" | "query" | "header";
  readonly required?: true;
  readonly description: string;
  readonly schema: object;
}

const text = { type: "string" };
export const index = { type: "integer", minimum: 0 };

function ranged(type: "number" | "integer", { min, max, default: fallback }: Range): object {
  return { type, minimum: min, maximum: max, default: fallback };
}

function query(name: string, schema: object, description: string): Parameter {
  return { name, in: "query", description, schema };
}

function header(name: string, schema: object, description: string): Parameter {
  return { name, in: "header", description, schema };
}

/** Each parameter becomes a component of /openapi.json with this name. */
export const parameters = {
  id: {
    name: "id",
    in: "path",
    required: true,
    description:
      "The ID of the state, percent-encoded: 1–512 bytes of UTF-8 without control characters. It cannot be poll, one dot or two dots.",
    schema: text,
  },
  runId: {
    name: "id",
    in: "path",
    required: true,
    description: "The ID of the run: its type, a slash and a key, percent-encoded as order%2F17.",
    schema: text,
  },
  session: {
    name: "id",
    in: "path",
    required: true,
    description: "The field Session in the first line of the response to POST /session.",
    schema: text,
  },
  valueHash: {
    name: "key",
    in: "path",
    required: true,
    description: "The SHA-256 of the body, as 64 lower-case hex digits.",
    schema: text,
  },
  valueKey: {
    name: "key",
    in: "path",
    required: true,
    description: "The key of a large value: the field $slct of its reference.",
    schema: text,
  },
  dryRun: query("dryRun", { type: "boolean" }, "Change nothing, and report what would happen."),
  valueNamespace: query("namespace", text, "Only tokens with a right in this namespace can read the value."),
  node: {
    name: "node",
    in: "path",
    required: true,
    description: "The ID of the node.",
    schema: text,
  },
  chan: {
    name: "chan",
    in: "path",
    required: true,
    description: "The name of the channel: 1–256 bytes of UTF-8 without control characters, percent-encoded.",
    schema: text,
  },
  wait: query(
    "wait",
    ranged("number", ranges.wait),
    "Seconds to wait. The service ends a wait after 45 s, or after its --wait-max-ms.",
  ),
  askWait: query(
    "wait",
    ranged("number", { ...ranges.wait, default: askWaitMs / 1000 }),
    "Seconds for the run to take the request and to reply.",
  ),
  lease: query(
    "lease",
    ranged("number", ranges.lease),
    "Seconds for which you own what you get. After that, another poll can take it.",
  ),
  max: query("max", ranged("integer", ranges.max), "The most states or tasks in the response."),
  serves: query(
    "serves",
    { type: "string", maxLength: servesLengthMax },
    "The versions or activities of the worker, separated by commas. They only appear in GET /workers. <=3 means all versions up to 3.",
  ),
  prefix: query("prefix", text, "Only IDs or names that begin with this string."),
  types: query(
    "types",
    text,
    `Only these workflows and queues: up to ${typesMax} names with commas between them. Give their namespace as prefix.`,
  ),
  until: query(
    "until",
    text,
    "Wait until the state has this status. ended means done or failed, and stopped means ended or paused.",
  ),
  after: query("after", index, "Wait until the state has a newer version than this."),
  untilRun: query(
    "until",
    { enum: [...runStatuses, "ended"] },
    "Wait until the run has this status. Its end and a pause also end the wait.",
  ),
  runStatus: query(
    "status",
    { enum: statusFilters },
    "Only runs with this status. open means not ended, retrying that a step waits for its next attempt, and owed that a compensation has failed.",
  ),
  codeVersion: query("codeVersion", text, "Only runs with this version of their workflow."),
  where: query("where", text, "Only runs for which this query is true, such as vars.total > 50."),
  misplacedWhere: query("where", text, "This is refused. Send a query to /run/query."),
  columns: query(
    "columns",
    text,
    "Up to 10 expressions with commas between them. Each run has their values in Columns.",
  ),
  by: query("by", text, "Up to 10 expressions with commas between them. Runs with the same values form a group."),
  queryNamespace: query("namespace", text, "The names in the expressions are written without this namespace."),
  onlyRun: query("id", text, "Only the run with this ID. It takes no other filter than where."),
  timelineOrder: query(
    "order",
    { enum: ["oldest", "newest"] },
    "newest returns the last page first. Within a page, the oldest record always comes first.",
  ),
  values: query(
    "values",
    { enum: ["cut", "full", "none"] },
    "With the default, cut, a value above 1,024 characters becomes the beginning of its JSON, and Cut has its length.",
  ),
  items: query(
    "items",
    { type: "boolean" },
    "true gives each item of a map its own records. By default only failed and retrying items have them.",
  ),
  afterIndex: query(
    "after",
    index,
    "Only events after this log index. By default a page begins with the oldest event, and a stream with the next one.",
  ),
  status: query("status", text, "Only states with this status. open means neither done nor failed."),
  type: query("type", text, "Only IDs with this name before their first slash."),
  label: query(
    "label",
    { type: "array", items: text },
    "Only those with this label, written as name=value. Repeat it to require several.",
  ),
  since: query(
    "since",
    text,
    "Only those whose last change is at or after this time: unix milliseconds, or a time with its zone.",
  ),
  changedBefore: query("before", text, "Only those whose last change is before this time."),
  order: query(
    "order",
    { enum: ["id", "oldest", "newest"] },
    "Sort by ID, or by the last change. The default is id, or oldest if you give since or before.",
  ),
  holder: query(
    "holder",
    { type: "boolean" },
    "true adds Holder, with the Details of the last heartbeat, while the state is leased.",
  ),
  runValues: query("values", { enum: ["full", "none"] }, "none leaves out Input and Output."),
  brief: query("brief", { type: "boolean" }, "true responds with ID, Changed and Warnings, and does not read the run."),
  stored: query("stored", { type: "boolean" }, "For SDKs: true responds with Stored in place of Output and Error."),
  definedIn: query("namespace", { type: "string" }, "Default: the names without a namespace."),
  takes: query("takes", { type: "boolean" }, "true adds the limits that programs have created for their takes."),
  use: query(
    "use",
    { type: "boolean" },
    "true adds Use to each limit: its permits in use, and how many takes wait. It also adds the limits of steps that are in use.",
  ),
  limitKey: query("key", { type: "string" }, "The key whose holders and waiters are listed."),
  closedValue: query("value", { type: "boolean" }, "true adds the Value with which the channel was closed."),
  counts: query(
    "counts",
    { type: "boolean" },
    "true adds Counts for each status, whatever status and cursor say. It does not work with chan.",
  ),
  data: query("data", { type: "boolean", default: true }, "false leaves out the Data of the states."),
  chanFilter: query("chan", text, "Only those that wait on this channel."),
  before: query(
    "before",
    text,
    "Only channels that were closed before this time: unix milliseconds, or a time with its zone.",
  ),
  internal: query(
    "internal",
    { type: "boolean" },
    "false leaves out the channels that the SDK keeps for itself, such as the result of a run. Inboxes and promises stay.",
  ),
  cursor: query("cursor", text, "The Cursor of the previous page."),
  limit: query(
    "limit",
    { type: "integer", minimum: 1, maximum: 1000 },
    "The most items in a page. For states, channels, journals and buffers, the default is 100.",
  ),
  from: query("from", index, "The position of the first entry. The default is 0."),
  streamName: {
    name: "name",
    in: "path",
    required: true,
    description: "The name of the stream, percent-encoded.",
    schema: text,
  },
  offset: query("from", index, "The offset of the first value. The default is 0."),
  streamRun: query(
    "run",
    text,
    "The Run of the previous page. If that run was deleted or replaced since, the response is not_found.",
  ),
  force: query("force", { type: "boolean" }, "true deletes the state without its Lock."),
  delay: query("delay", ranged("number", ranges.delay), "Seconds during which no poll gets the state."),
  definedType: {
    name: "type",
    in: "path",
    required: true,
    description: "The name of a workflow or a queue, with its namespace.",
    schema: text,
  },
  definedVersion: query("version", text, "The version of the workflow."),
  definedActivity: query("activity", text, "The name of the activity."),
  queue: {
    name: "queue",
    in: "path",
    required: true,
    description: "The name of a queue, with its namespace.",
    schema: text,
  },
  activities: query(
    "serves",
    { ...text, maxLength: servesLengthMax },
    "The activities of the worker, separated by commas. By default it gets all.",
  ),
  older: query("older", ranged("number", ranges.older), "Seconds. Shorter waits are not reported."),
  consistency: query(
    "consistency",
    { enum: ["linearizable", "stale"] },
    "With stale the node responds from its own records, even without a leader.",
  ),
  RequestId: header(
    "Request-Id",
    { type: "string", minLength: 1, maxLength: 128 },
    "A retry with the same ID takes effect once, and gets the first response.",
  ),
  IfMatch: header("If-Match", text, 'Change the state only if it has this version, written in quotes: "12".'),
  IfNoneMatch: header(
    "If-None-Match",
    text,
    "The version that you have, in quotes. The response is 304 if the state still has it.",
  ),
  SlctLock: header("Slct-Lock", text, "The Lock, if it is not in the body."),
  SlctWorker: header(
    "Slct-Worker",
    text,
    "The name of the worker, for heartbeats and for the history of a state. The default is its address.",
  ),
  SlctValues: header(
    "Slct-Values",
    { enum: ["true"] },
    "The worker reads references and bytes in the input of a task.",
  ),
  SlctForms: header(
    "Slct-Forms",
    { enum: ["1"] },
    "The values of the request and of its response have forms, such as that of a date. Default: their plain view.",
  ),
  SlctBegun: header(
    "Slct-Begun",
    { enum: ["true"] },
    "The worker sends a heartbeat as soon as it has begun a task that has AwaitsBegin.",
  ),
  SessionWorker: {
    ...header("Slct-Worker", text, "The name of the worker, unique to one start of its program."),
    required: true,
  },
  SlctMinIndex: header("Slct-Min-Index", index, "Wait until this node has applied this log index."),
  LastEventId: header("Last-Event-ID", index, "The ID of the last event that you have. The stream continues after it."),
  LastValueId: header(
    "Last-Event-ID",
    text,
    "The ID of the last server-sent event that you have. It replaces from and run.",
  ),
} satisfies Record<string, Parameter>;
