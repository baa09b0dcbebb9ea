/**
 * Parameters of paths, queries and headers, for /openapi.json.
 */
import { askWaitMs } from "../../protocol/ask.js";
import { runStatuses, statusFilters } from "../../protocol/runs.js";
import { servesLengthMax } from "../../protocol/serves.js";
import { ranges, typesMax, type Range } from "../wire/query.js";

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

/** Each is a component of /openapi.json with this name. */
export const parameters = {
  id: {
    name: "id",
    in: "path",
    required: true,
    description: "ID of the state: 1–512 bytes of UTF-8 without control characters, percent-encoded; not poll, . or ..",
    schema: text,
  },
  runId: {
    name: "id",
    in: "path",
    required: true,
    description: "ID of the run: its type, a slash and a key, percent-encoded as order%2F17.",
    schema: text,
  },
  session: {
    name: "id",
    in: "path",
    required: true,
    description: "Session, from the first line of the response to POST /session.",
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
  dryRun: query("dryRun", { type: "boolean" }, "Only say what would happen."),
  valueNamespace: query("namespace", text, "Only tokens with a right in this namespace can read the value."),
  node: {
    name: "node",
    in: "path",
    required: true,
    description: "ID of the node.",
    schema: text,
  },
  chan: {
    name: "chan",
    in: "path",
    required: true,
    description: "Name of the channel: 1–256 bytes of UTF-8 without control characters, percent-encoded.",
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
    "Seconds for the run to take the request and to answer it.",
  ),
  lease: query("lease", ranged("number", ranges.lease), "Seconds until a state that is handed out is pending again."),
  max: query("max", ranged("integer", ranges.max), "States to take at most."),
  serves: query(
    "serves",
    { type: "string", maxLength: servesLengthMax },
    "For GET /workers: the versions or activities that the worker has, with commas between them. <=3: all up to 3.",
  ),
  prefix: query("prefix", text, "Only names that begin with this."),
  types: query(
    "types",
    text,
    `Only these workflows and queues: up to ${typesMax} names with commas between them. Give their namespace as prefix.`,
  ),
  until: query("until", text, "Wait until the state has this status; ended: done or failed; stopped: ended or paused."),
  after: query("after", index, "Wait until the state has a newer version than this."),
  untilRun: query(
    "until",
    { enum: [...runStatuses, "ended"] },
    "Wait until the run has this status. Its end and a pause also end the wait.",
  ),
  runStatus: query(
    "status",
    { enum: statusFilters },
    "Only runs of this status, open ones, those that are retrying a step, or those that owe a failed compensation.",
  ),
  codeVersion: query("codeVersion", text, "Only runs with this version of their workflow."),
  timelineOrder: query(
    "order",
    { enum: ["oldest", "newest"] },
    "Which end of the timeline the first page has. Each page has its oldest record first.",
  ),
  values: query("values", { enum: ["cut", "full", "none"] }, "By default each value is cut at 1 KiB."),
  items: query("items", { type: "boolean" }, "The items of a map get records of their own."),
  afterIndex: query("after", index, "Events behind this log index; default all that are kept, for a stream now."),
  status: query("status", text, "Only states of this status; open: neither done nor failed."),
  type: query("type", text, "Only states whose ID has this name before its first slash."),
  label: query("label", { type: "array", items: text }, "Only states with all of these labels, each as name=value."),
  since: query("since", text, "Only states last changed at or after this: unix milliseconds, or a time with its zone."),
  changedBefore: query("before", text, "Only states last changed before this."),
  order: query(
    "order",
    { enum: ["id", "oldest", "newest"] },
    "By ID, or by the last change. Default id; with a time, oldest.",
  ),
  holder: query("holder", { type: "boolean" }, "true adds Holder while somebody has the lock."),
  runValues: query("values", { enum: ["full", "none"] }, "none leaves out Input and Output."),
  closedValue: query("value", { type: "boolean" }, "true adds the Value with which the channel was closed."),
  counts: query("counts", { type: "boolean" }, "Also count the states that pass the other filters, by status."),
  data: query("data", { type: "boolean", default: true }, "false leaves out the Data of the states."),
  chanFilter: query("chan", text, "Only states that wait on this channel."),
  before: query("before", text, "Only channels closed before this: unix milliseconds, or a time with its zone."),
  cursor: query("cursor", text, "From the page before."),
  limit: query("limit", { type: "integer", minimum: 1, maximum: 1000 }, "Items of a page at most."),
  from: query("from", index, "Position of the first entry; default 0."),
  streamName: {
    name: "name",
    in: "path",
    required: true,
    description: "Name of the stream, percent-encoded.",
    schema: text,
  },
  offset: query("from", index, "Offset of the first value; default 0."),
  streamRun: query("run", text, "Run of the page before. If another run has the ID by now, the answer is not_found."),
  force: query("force", { type: "boolean" }, "Delete without holding the lock."),
  delay: query("delay", ranged("number", ranges.delay), "Seconds until it is pending again."),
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
    "The activities of the worker, with commas between them; default all.",
  ),
  older: query("older", ranged("number", ranges.older), "Seconds. Shorter waits are no findings."),
  consistency: query("consistency", { enum: ["linearizable", "stale"] }, "stale reads what this node has."),
  RequestId: header(
    "Request-Id",
    { type: "string", minLength: 1, maxLength: 128 },
    "A repetition gets the first answer.",
  ),
  IfMatch: header("If-Match", text, 'The version that is expected, in quotes: "12".'),
  IfNoneMatch: header("If-None-Match", text, "The version that the client has, in quotes."),
  SlctLock: header("Slct-Lock", text, "The lock, if it is not in the body."),
  SlctWorker: header("Slct-Worker", text, "The name of the worker in the history of a state; default its address."),
  SlctValues: header(
    "Slct-Values",
    { enum: ["true"] },
    "The worker reads references and bytes in the input of a task.",
  ),
  SessionWorker: {
    ...header("Slct-Worker", text, "The name of the worker, unique to one start of its program."),
    required: true,
  },
  SlctMinIndex: header("Slct-Min-Index", index, "Wait until this node has applied this index."),
  LastEventId: header("Last-Event-ID", index, "Resumes a stream."),
  LastValueId: header("Last-Event-ID", text, "Resumes server-sent events. It goes before from and run."),
} satisfies Record<string, Parameter>;
