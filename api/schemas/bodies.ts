/**
 * Schemas of request bodies: for the check of a request (wire/checks.ts) and for /openapi.json. Their types: requests.ts.
 *
 * These are shapes only. Rules that concern two fields are checked where a body becomes a command (wire/commands.ts).
 * `null` means the same as a missing field. JSON of users is `unknown` here, because the service keeps its text and
 * does not look inside.
 */
import type {
  BoundBody,
  CallbackBody,
  CaseBody,
  CloseItem,
  IfBody,
  JournalBody,
  LimitBody,
  MakeBody,
  NeedBody,
  RestBody,
  RetryBody,
  SelectBody,
  SendItem,
  SpawnBody,
} from "../../protocol/requests.js";
import { Type, type Schema, type Static } from "./schema.js";

/** The schema that has this name in the components of /openapi.json. */
export const ref = <T>(name: string) => Type.Unsafe<T>({ $ref: `#/components/schemas/${name}` });

interface Types {
  string: string;
  number: number;
  integer: number;
  boolean: boolean;
}

/** A field of one of these types that may be null or left out. */
function maybe<T extends keyof Types>(types: readonly T[], options: object = {}) {
  return Type.Optional(Type.Unsafe<Types[T] | null | undefined>({ type: [...types, "null"], ...options }));
}

function maybeList<T extends Schema>(items: T, description?: string) {
  const about = description === undefined ? {} : { description };
  const schema = { type: ["array", "null"], items, ...about };
  return Type.Optional(Type.Unsafe<readonly Static<T>[] | null | undefined>(schema));
}

/** A field that has the schema with this name in the components, and may be null or left out. */
function maybeRef<T>(name: string) {
  return Type.Optional(Type.Unsafe<T | null | undefined>({ anyOf: [{ type: "null" }, ref(name)] }));
}

function maybeOneOf<const T extends string>(values: readonly T[], description: string) {
  return Type.Optional(Type.Unsafe<T | null | undefined>({ enum: [...values, null], description }));
}

function json(description = "Any JSON. slct keeps its text, so numbers and the order of keys come back unchanged.") {
  return Type.Optional(Type.Unknown({ description }));
}

/** Values that a channel can hold at most. */
export const bufferMax = 1_000_000;

const name = Type.String();
const choice = Type.Optional(
  Type.Unsafe<"random" | "order" | "timely" | null | undefined>({ enum: ["random", "order", "timely", null] }),
);
const instant = (description = "Unix milliseconds, or a date and time with its zone (RFC 3339).") =>
  maybe(["integer", "string"], { description });

const leaseTime = maybe(["number", "string"], { description: 'From "1s" to "1h", or seconds; default "30s".' });

const Case = Type.Object({
  Op: Type.Enum([1, 2, 3, 4, 5, "recv", "send", "time", "default", "take"]),
  Chan: maybe(["string", "number"], { description: "Channel; null is nil. Op 3: unix seconds." }),
  Data: json("Op 2 only: the value sent."),
  At: instant(),
  After: maybe(["number", "string"], { description: 'Milliseconds or "500ms", "1h30m", "5 min", "7 days".' }),
  NotBefore: instant("The receive, send or take takes part from then on."),
  OfRun: maybe(["number", "string"], {
    description:
      'Op 1 at a result channel only: which run it means. "spawned", "unread", or a time at which the run existed.',
  }),
  Needs: maybeList(ref<NeedBody>("Need"), "Op 5 only: it gets a place at all of these limits, or at none."),
  As: maybe(["string"], { description: "Op 5 only: the name of the places; default the ID of the select." }),
  Evict: maybeRef<CloseItem>("CloseItem"),
  Revocable: maybe(["boolean"], {
    description: "Op 5 only: a pause or a release before the next commit frees the places.",
  }),
});

/** These bodies refuse unknown names, because a name that is ignored could be meant to narrow the change. */
const strict = { additionalProperties: false };

const bound = {
  Count: Type.Unsafe<number | null>({ type: ["integer", "null"], description: "null: there is no limit." }),
  Period: maybe(["number", "string"], { description: 'Makes it a rate: seconds or "15m".' }),
};

const Bound = Type.Object(bound, strict);

const Limit = Type.Object({ ...bound, Keys: json('Keys with a value of their own: {"shop": {"Count": 0}}.') }, strict);

const pool = { Limit: Type.String({ description: "The ID of a state with a Limit." }), Key: maybe(["string"]) };

const Need = Type.Object(
  {
    ...pool,
    Weight: maybe(["integer"], { description: "Default 1." }),
    Full: maybeOneOf(["wait", "drop", "replace"], "What the take does at a full limit; default wait."),
    Default: maybeRef<BoundBody>("Bound"),
  },
  strict,
);

const Rest = Type.Object(
  {
    ...pool,
    For: Type.Unsafe<number | string | null>({
      type: ["number", "string", "null"],
      description: 'Seconds or "90s". null ends the rest.',
    }),
  },
  strict,
);

const Select = Type.Object({
  ID: Type.String({ minLength: 1, maxLength: 256, description: "1 to 256 characters." }),
  Cases: maybeList(ref<CaseBody>("Case")),
  Choice: choice,
  Result: json("Only in responses: a select that still carries it was not handled."),
});

const Retry = Type.Object({
  For: maybe(["number", "string"], {
    description: 'After failing for so long the state is paused: milliseconds or "3 days"; default a day.',
  }),
});

const Callback = Type.Object({
  Type: Type.Unsafe<1>({ const: 1 }),
  URI: Type.String({ minLength: 1, maxLength: 2048 }),
  Retry: Type.Optional(Type.Unsafe<RetryBody | null | undefined>({ anyOf: [{ type: "null" }, Retry] })),
});

const makeOptions = {
  Owner: maybe(["string"], { description: "The channel belongs to this state, if it exists." }),
  KeepWaiters: maybe(["boolean"], { description: "Make it even if selects wait at the channel. They keep waiting." }),
};

const Make = Type.Object({ Chan: name, Buffer: maybe(["integer"]), ...makeOptions });

const CloseItem = Type.Object({
  Chan: name,
  Value: json(),
  IfOpen: maybe(["boolean"], { description: "A channel that is closed already is no reason to refuse the request." }),
});

const closeItem = Type.Union([name, ref<CloseItem>("CloseItem")]);

const If = Type.Object(
  {
    Life: maybe(["integer"], { minimum: 0, description: "As in the responses. A state without Life has 0." }),
    Is: maybeOneOf(["open", "ended", "failed"], "ended is done or failed, and open is any other status."),
  },
  strict,
);

const SendItem = Type.Object({
  Chan: name,
  Data: json(),
  Buffer: maybe(["integer"], {
    description: "If nobody has made the channel, it gets this buffer and belongs to the state.",
  }),
});

/** These fields come after the other fields of a body, because generated clients depend on the order. */
const laterTraits = {
  AtEnd: maybeList(
    closeItem,
    "The change that ends or deletes the state closes these channels. It stays if it is left out.",
  ),
  ResumeOn: maybe(["string"], { description: "A result of this select ends a pause. It stays if it is left out." }),
  Limit: maybeRef<LimitBody>("Limit"),
};

const content = {
  Data: json(),
  Vars: json("A small JSON object that shows the progress of the run."),
  Callback: maybeRef<CallbackBody>("Callback"),
  Labels: json(
    "An object of at most 16 strings, by which lists find the state. It stays if it is left out, a new object replaces all labels, and null removes them. The label slct=owed is not counted. Retention does not delete a state with that label, and IfEnded or a DELETE without force gets 409 owed.",
  ),
  Priority: maybe(["integer"], {
    description:
      "Higher ones are delivered first, however long other states have waited. The default is 0. It stays if it is left out.",
  }),
  AttemptsMax: maybe(["integer"], {
    minimum: 0,
    maximum: Number.MAX_SAFE_INTEGER,
    description: "Deliveries without a commit until the state is paused; 0: it never is. null: as the cluster says.",
  }),
};

const Journal = Type.Object({
  Keep: maybe(["integer"], { minimum: 0, description: "Keep the first entries only; default all." }),
  Add: maybeList(Type.Unknown(), "Entries to append: any JSON."),
});

const ownedNames = maybeList(name, "Channels that belong to the state: they go with it.");

const Spawn = Type.Object({
  ID: name,
  ...content,
  Selects: maybeList(ref<SelectBody>("Select")),
  Own: ownedNames,
  Lock: Type.Optional(Type.Null({ description: "Only a new state can be spawned, and it has no lock." })),
  ...laterTraits,
});

const Extras = Type.Object({
  ID: maybe(["string"], { description: "If present: the ID of the path." }),
  Lock: maybe(["string"], { description: "The lock of the delivery; also accepted as header Slct-Lock." }),
  CommitID: maybe(["string"], { description: "Tells this commit from the others under its lock." }),
  Hold: maybe(["boolean"], { description: "Store, keep the lease and extend it." }),
  Failed: maybe(["boolean"], { description: "The state has no selects any more, and is failed instead of done." }),
  Cancel: maybeList(name),
  Make: maybeList(ref<MakeBody>("Make")),
  Close: maybeList(closeItem),
  Journal: maybeRef<JournalBody>("Journal"),
  Own: ownedNames,
  Disown: maybeList(name),
  Spawn: maybeList(ref<SpawnBody>("Spawn")),
  Strict: maybe(["boolean"], { description: "A spawned state that exists refuses the whole request." }),
  ...laterTraits,
  If: maybeRef<IfBody>("If"),
  Reopen: maybeList(name, "Channels to delete first, if they are closed."),
  Replace: maybeList(name, "IDs of selects to withdraw, which the request lists again with other cases."),
  Free: maybeList(name, "Names of places to release."),
  Spend: maybeList(name, "Names of places whose work has begun. Those at rates count as starts from now on."),
  SpendAfter: maybe(["string"], {
    description: 'A duration such as "1s". Spend takes effect then, unless a later commit spends the places before.',
  }),
  Rest: maybeList(ref<RestBody>("Rest"), "No take passes these limits for a time."),
});

const PutBody = Type.Object({
  ...content,
  Selects: maybeList(ref<SelectBody>("Select")),
  ...Extras.properties,
  Send: maybeRef<SendItem>("SendItem"),
  IfEnded: maybeOneOf(["replace"], "The new state takes the place of one that has ended."),
  Inherit: maybe(["string"], {
    description: "If the replaced state had failed, the new one keeps its channels under this prefix.",
  }),
});

const PatchBody = Type.Object({
  ...content,
  Add: maybeList(ref<SelectBody>("Select")),
  ...Extras.properties,
  Force: maybe(["boolean"], { description: "Needs no lock. Ends the lease and the pause, and removes all selects." }),
  Amend: maybe(["boolean"], {
    description:
      "It needs no lock, ends the pause, and keeps the selects. Data, Journal, Callback or Priority ends the lease.",
  }),
  Nest: maybe(["string"], { description: "The old Data becomes the field with this name of the new Data." }),
});

const addresses = {
  Peer: Type.String({ description: "host:port where the other members reach it." }),
  API: Type.String({ description: "Base URL of its API." }),
};

const BatchItem = Type.Object({
  Method: Type.Enum(["PUT", "PATCH", "POST", "DELETE"]),
  Path: Type.String({ maxLength: 16 * 1024, description: "As in a URL: percent-encoded, with its query." }),
  Body: json("The body of that route."),
  RequestId: maybe(["string"], { description: "Default: made from the Request-Id of the batch and the position." }),
  IfVersion: maybe(["integer"], { description: "As the header If-Match." }),
});

const LinesItem = Type.Object({
  ...BatchItem.properties,
  Method: Type.Enum(["GET", "PUT", "PATCH", "POST", "DELETE"]),
  RequestId: maybe(["string"], { description: "As the header Request-Id." }),
});

const point = maybe(["string", "integer"], { description: "An Op of the timeline, or the name of a step." });
const headers = json("An object of strings that the run passes on to everything that it starts.");
const reason = maybe(["string"], { maxLength: 1024, description: "A text for people, of up to 1,024 characters." });
const taskLock = maybe(["string"], { description: "From the poll." });
const dryRun = Type.Optional(Type.Boolean({ description: "Only say what would happen." }));
const now = Type.Optional(Type.Boolean({ description: "Steps in backoff try at once, also in awaited runs." }));
const force = Type.Optional(Type.Boolean({ description: "Accept the risk that a refusal has named." }));
const dropSignals = Type.Optional(
  Type.Boolean({ description: "Discard the signals that it has read in the part that it repeats." }),
);
const repair = { Reason: reason, DryRun: dryRun };
const fork = {
  ID: maybe(["string"], { description: "Of the new run, or only its key. Default: a new key." }),
  From: point,
  CodeVersion: maybe(["string", "integer"], { description: "Of the new run." }),
  Force: force,
};
/** A field that the route knows only to refuse it with advice. */
const mustBeFalse = (advice: string) => Type.Optional(Type.Boolean({ description: `True is refused. ${advice}` }));

const selection = {
  Type: Type.Optional(Type.String({ description: "The workflow or queue. This or Prefix is needed." })),
  Prefix: Type.Optional(Type.String({ description: "Only runs whose ID begins with this." })),
  Labels: json("Only runs with all of these labels: an object of strings."),
  Status: Type.Optional(Type.String({ description: "Only runs of this status, or those that are retrying." })),
  CodeVersion: maybe(["string", "integer"], { description: "Only runs with this version of their workflow." }),
  DryRun: dryRun,
  Limit: maybe(["integer"], { description: "Runs to look at, 1–1000; default 100." }),
  Cursor: maybe(["string"], { description: "From the previous response." }),
};

const StartBody = Type.Object({
  Input: json("Any JSON. The worker applies the schema of the workflow."),
  CodeVersion: maybe(["string", "integer"], { description: "Default: the newest that the first worker has." }),
  Activity: maybe(["string"], { description: "Starts a task of this activity. The type in the ID is its queue." }),
  StartAt: instant(),
  Timeout: maybe(["number", "string"], { description: 'Time limit of the run: milliseconds or "1h30m".' }),
  Labels: json("An object of at most 16 strings, by which lists find the run."),
  Priority: maybe(["integer"], { description: "Workers get higher ones first; default 0." }),
  Headers: headers,
  Callback: content.Callback,
});

const inputPart = (what: string) =>
  json(`The ${what} of a run: {"Field": "name"} in its input, or "code" if only a worker can compute it.`);

const DefinitionBody = Type.Object({
  Version: maybe(["string", "integer"], { description: "Of a workflow." }),
  Activity: maybe(["string"], { description: "In place of Version. The type in the path is its queue." }),
  Timeout: maybe(["number", "string"], { description: 'Time limit of each run: seconds or "1h30m".' }),
  Priority: maybe(["integer"]),
  Schema: maybe(["boolean"], { description: "Its worker can convert or refuse an input." }),
  RequireCodec: maybe(["boolean"], { description: "The nodes refuse values for its runs that no codec has encoded." }),
  Limits: maybeList(
    Type.Object({
      Kind: Type.Unsafe<"concurrency" | "rate">({ enum: ["concurrency", "rate"] }),
      Name: maybe(["string"], { description: "All definitions with this name share the limit." }),
      Value: Type.Unsafe<string | number>({
        type: ["string", "integer"],
        description: 'Such as 5, "100/15m" or "none".',
      }),
      Key: inputPart("key"),
      Weight: inputPart("weight"),
      Full: maybeOneOf(["wait", "drop", "replace"], "What a new run does at a full limit. Default: it waits."),
      Attempts: maybe(["boolean"], { description: "Each attempt of the activity counts for the rate." }),
    }),
  ),
});

export const runBodies = {
  DefinitionBody,
  StartBody,
  AskBody: Type.Object({ Name: name, Data: json("Any JSON: the value that p.request gives."), Headers: headers }),
  TellBody: Type.Object({
    Inbox: name,
    Data: json("Any JSON: what p.inbox gives."),
    Headers: headers,
    Start: Type.Optional(
      Type.Unsafe<Static<typeof StartBody> | null | undefined>({
        anyOf: [{ type: "null" }, ref("StartBody")],
        description: "If there is no such run, it is started with the signal.",
      }),
    ),
    IfEnded: Type.Optional(
      Type.Unsafe<"restart" | null | undefined>({
        enum: ["restart", null],
        description: "With Start: a run that has ended is deleted, and a new one starts.",
      }),
    ),
  }),
  CancelBody: Type.Object({ Reason: json("Any JSON. The code of the run gets it.") }),
  TerminateBody: Type.Object({ Reason: reason }),
  RetryRunBody: Type.Object({ From: point, Now: now, DropSignals: dropSignals, Force: force, ...repair }, strict),
  SettleBody: Type.Object(
    {
      Step: point,
      Value: json("Any JSON: what the step returns."),
      Error: json("In place of Value, what it throws: a string, or an object with Message, Code and Details."),
      Force: force,
      ...repair,
    },
    strict,
  ),
  ResetBody: Type.Object(
    {
      From: point,
      CodeVersion: maybe(["string", "integer"], { description: "The run continues with this version." }),
      DropSignals: dropSignals,
      Force: force,
      ...repair,
    },
    strict,
  ),
  ResumeRunBody: Type.Object(repair, strict),
  ForkBody: Type.Object({ ...fork, DryRun: mustBeFalse("Use /run/{id}/fork/preview.") }),
  PreviewForkBody: Type.Object(fork, strict),
  EndRunsBody: Type.Object({ ...selection, Reason: reason }, strict),
  RetryRunsBody: Type.Object(
    {
      ...selection,
      From: point,
      Now: now,
      DropSignals: dropSignals,
      Force: mustBeFalse("Force the runs one by one."),
      Reason: reason,
    },
    strict,
  ),
  TellRunsBody: Type.Object(
    { ...selection, Inbox: name, Data: json("Any JSON: what p.inbox gives."), Headers: headers },
    strict,
  ),
  HeartbeatBody: Type.Object({
    Lock: taskLock,
    Details: json("Any JSON: how far the attempt is. The next one gets it as LastDetails."),
    For: leaseTime,
    KeepAlive: maybe(["boolean"], { description: "Only extend the lease: the activity counts as silent." }),
    Begun: maybe(["boolean"], {
      description: "False: the worker still prepares the attempt, so no rate counts it yet.",
    }),
  }),
  CompleteBody: Type.Object({ Lock: taskLock, Output: json("Any JSON: the result of the activity.") }),
  FailBody: Type.Object({
    Lock: taskLock,
    Error: Type.Object({
      Message: Type.String(),
      Code: maybe(["string"]),
      Details: json("Any JSON."),
      Class: json("Text: the class of what the code threw. Other JSON is ignored."),
      Frames: json("A list of texts: the stack frames of the user's code, the innermost first. Other JSON is ignored."),
      Cause: json("An object with Message, and optionally Code, Class, Frames and Cause. Other JSON is ignored."),
    }),
    Final: maybe(["boolean"], { description: "No further attempt follows." }),
    RetryAfter: maybe(["number", "string"], {
      description: 'The pause before the next attempt: milliseconds or "1m".',
    }),
  }),
  ReleaseBody: Type.Object({
    Lock: taskLock,
    Begun: maybe(["boolean"], { description: "The activity has begun, so the attempt counts as lost." }),
  }),
};

/** Every body by its name in the components of /openapi.json. */
export const bodySchemas = {
  Case,
  Select,
  Callback,
  Make,
  CloseItem,
  If,
  SendItem,
  Bound,
  Limit,
  Need,
  Rest,
  Journal,
  Spawn,
  PutBody,
  PatchBody,
  LockBody: Type.Object({
    Lock: maybe(["string"]),
    For: leaseTime,
    Details: json("Any JSON; the next holder sees it as LastDetails."),
    Paused: maybe(["boolean"], { description: "Take the state even if it is paused. It stays paused." }),
  }),
  HolderBody: Type.Object({ Lock: maybe(["string"]) }),
  PauseBody: Type.Object({ Reason: maybe(["string"], { maxLength: 1024 }) }),
  ResumeBody: Type.Object({ Callback: content.Callback }),
  ResumeAllBody: Type.Object({
    Prefix: maybe(["string"], { description: "Only states whose ID begins with this." }),
    URI: maybe(["string"], { description: "Only states whose callback URL begins with this." }),
    Error: maybe(["string"], { description: "Only states whose LastError contains this." }),
    Reason: maybe(["string"], { description: "Only states with this PausedReason; default: those that failed." }),
    Callback: content.Callback,
    Limit: maybe(["integer"], { description: "States to resume at most, 1–1000; default 100." }),
    Cursor: maybe(["string"], { description: "From the previous response." }),
  }),
  BufferBody: Type.Object({ Buffer: maybe(["integer"], { minimum: 0, maximum: bufferMax }), ...makeOptions }),
  CloseBody: Type.Object({
    Value: json("What receivers get, those that wait and those that come."),
    KeepFor: maybe(["string"], {
      description: 'The channel is deleted after this time, such as "30d". Default: it stays.',
    }),
  }),
  SendBody: Type.Object({ Data: json() }),
  EmptyBody: Type.Object({}, { description: "May be left out." }),
  MemberBody: Type.Object({
    ID: Type.String({ description: "1–64 letters, digits, dots, dashes or underscores; never used before." }),
    ...addresses,
  }),
  AddressBody: Type.Object(addresses),
  TransferBody: Type.Object({ To: Type.String({ description: "The member that is to lead." }) }),
  ...runBodies,
  BatchItem,
  BatchBody: Type.Object({
    Requests: Type.Unsafe<readonly Static<typeof BatchItem>[]>({ type: "array", items: ref("BatchItem") }),
    ShareIndex: maybe(["boolean"], { description: "Small requests share log entries, and so their Index." }),
  }),
  LinesItem,
  LinesBody: Type.Object({
    Requests: Type.Unsafe<readonly Static<typeof LinesItem>[]>({ type: "array", items: ref("LinesItem") }),
  }),
  // The host checks these two bodies, and docs/api/sessions.md describes them.
  SessionBody: Type.Unsafe<object>({
    type: "object",
    description: "What the worker serves: Workflows, Schedules and more. See docs/api/sessions.md.",
  }),
  SessionMessages: Type.Unsafe<readonly object[]>({
    type: "array",
    items: { type: "object" },
    description: "Messages of the worker, each with its kind in Is. See docs/api/sessions.md.",
  }),
  PlainSelectBody: Type.Object({
    Cases: Type.Unsafe<readonly CaseBody[]>({ type: "array", items: ref("Case") }),
    Choice: choice,
    Make: maybeList(ref<MakeBody>("Make")),
  }),
};

export type BodyName = keyof typeof bodySchemas;
export type BodyOf<N extends BodyName> = Static<(typeof bodySchemas)[N]>;
