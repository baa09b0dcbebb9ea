/**
 * The schemas of responses. Generated from the types in api/schemas/contract.ts: do not edit.
 *
 * `REWRITE=1 npx vitest run test/check/response-schemas` writes this file again.
 */
import type { ResponseName } from "../schemas/contract.js";
import type { Schema } from "../schemas/schema.js";

export const responseSchemas: Readonly<Record<ResponseName, Schema>> = {
  CaseOut: {
    description: "One case of a select. Absolute times replace `After`.",
    type: "object",
    properties: {
      Op: { enum: [1, 2, 3, 4, 5] },
      Chan: { type: ["string", "number", "null"] },
      Data: { description: "Any JSON." },
      At: { type: "integer" },
      NotBefore: { type: "integer" },
      Needs: {
        type: "array",
        items: {
          description: "What a take needs of one limit.",
          type: "object",
          properties: {
            Limit: { type: "string" },
            Key: { type: "string" },
            Weight: { type: "integer" },
            Full: { enum: ["drop", "replace"] },
            Default: {
              description: "The value of a limit: `Count` at once, or `Count` in each period.",
              type: "object",
              properties: {
                Count: { description: "`null`: there is no limit.", type: ["integer", "null"] },
                Period: { description: "In seconds.", type: "number" },
              },
              required: ["Count"],
            },
          },
          required: ["Limit"],
        },
      },
      As: { type: "string" },
      Evict: {
        type: "object",
        properties: { Chan: { type: "string" }, Value: { description: "Any JSON." } },
        required: ["Chan", "Value"],
      },
      Revocable: { const: true },
    },
    required: ["Op"],
  },
  Result: {
    description: "The result of a select.",
    type: "object",
    properties: {
      Select: { description: "The ID of the select.", type: "string" },
      Case: { description: "The position of the case that was chosen.", type: "integer" },
      Op: { enum: [1, 2, 3, 4, 5] },
      Chan: { type: ["string", "number", "null"] },
      Data: {
        description:
          'The value that a receive has got. For a take, this is the time at which it has got its places, `"dropped"` or `"replaced"`.',
      },
      Ok: { type: "boolean" },
      Closed: { description: "A receive from a closed and empty channel.", type: "boolean" },
      Error: { description: "A send to a closed channel.", const: "closed" },
      At: { type: "integer" },
      Index: { description: "The log index at which the case was chosen.", type: "integer" },
    },
    required: ["Select", "Case", "Op", "Ok", "At", "Index"],
  },
  SelectOut: {
    description: "A select of a state. It has a `Result` once a case was chosen.",
    type: "object",
    properties: {
      ID: { type: "string" },
      Cases: { type: "array", items: { $ref: "#/components/schemas/CaseOut" } },
      Choice: { enum: ["random", "order"] },
      Result: { $ref: "#/components/schemas/Result" },
    },
    required: ["ID", "Cases", "Choice"],
  },
  State: {
    description: "A state, without its lock.",
    type: "object",
    properties: {
      ID: { type: "string" },
      Data: { description: "Any JSON." },
      Selects: { type: "array", items: { $ref: "#/components/schemas/SelectOut" } },
      Results: {
        description: "The results in the order in which the selects were decided, without those that are processed.",
        type: "array",
        items: { $ref: "#/components/schemas/Result" },
      },
      Callback: { $ref: "#/components/schemas/Callback" },
      Vars: { type: "object" },
      Labels: { type: "object", additionalProperties: { type: "string" } },
      Priority: { description: "Absent if the priority is 0.", type: "integer" },
      AttemptsMax: { description: "Only if the state has a limit of its own.", type: "integer" },
      JournalLength: { description: "The number of entries in the state's journal, if it has one.", type: "integer" },
      JournalID: { description: "This ID changes when entries of the journal are dropped.", type: "integer" },
      Status: {
        description:
          "A state is `waiting` for a result, `pending` with one, or `running` with a lease. Without selects it is `done` or `failed`.",
        type: "string",
        enum: ["waiting", "pending", "running", "done", "failed", "paused"],
      },
      Version: { description: "The version grows by one with each log entry that changes the state.", type: "integer" },
      CreatedAt: { type: "integer" },
      UpdatedAt: { type: "integer" },
      PausedReason: {
        description: "The `Reason` of the pause, `attempts`, or `callback` after the status 410.",
        type: "string",
      },
      LastError: { description: "Why the last attempt has failed.", type: "string" },
      LastErrorAt: { type: "integer" },
      NextCallAt: { description: "When a callback that failed is repeated.", type: "integer" },
      LastDetails: { description: "What the last holder sent with its heartbeats." },
      Holder: {
        description:
          "Only with `?holder=true`, while somebody holds the lease. `Details` are those of its last heartbeat.",
        type: "object",
        properties: { Details: { description: "Any JSON." } },
        required: ["Details"],
      },
      Life: {
        description:
          "This number tells apart the states that have this ID one after the other. Every new state has it.",
        type: "integer",
      },
      AtEnd: {
        description: "Channels that close when the state ends or is deleted. Most deliveries lack this field.",
        type: "array",
        items: {
          type: "object",
          properties: { Chan: { type: "string" }, Value: { description: "Any JSON." } },
          required: ["Chan", "Value"],
        },
      },
      ResumeOn: {
        description: "The select whose result ends a pause. Most deliveries lack this field.",
        type: "string",
      },
      Limit: {
        description: "The state is a limit.",
        type: "object",
        properties: {
          Count: { description: "`null`: there is no limit.", type: ["integer", "null"] },
          Period: { description: "In seconds.", type: "number" },
          Keys: {
            description: "Keys with a value of their own.",
            type: "object",
            additionalProperties: {
              description: "The value of a limit: `Count` at once, or `Count` in each period.",
              type: "object",
              properties: {
                Count: { description: "`null`: there is no limit.", type: ["integer", "null"] },
                Period: { description: "In seconds.", type: "number" },
              },
              required: ["Count"],
            },
          },
        },
        required: ["Count"],
      },
      Places: {
        description: "The places that the state holds at limits.",
        type: "array",
        items: {
          description: "A part of a limit that a state holds.",
          type: "object",
          properties: {
            As: { type: "string" },
            Limit: { type: "string" },
            Key: { type: "string" },
            Weight: { type: "integer" },
            Stale: {
              description:
                "The limit was lowered after the take, and no longer has room for this place. Free it, and take it again.",
              const: true,
            },
          },
          required: ["As", "Limit", "Weight"],
        },
      },
    },
    required: ["ID", "Selects", "Results", "Status", "Version", "CreatedAt", "UpdatedAt"],
  },
  HandOut: {
    description: "A state that was delivered, with its lock.",
    type: "object",
    properties: {
      ID: { type: "string" },
      Data: { description: "Any JSON." },
      Selects: { type: "array", items: { $ref: "#/components/schemas/SelectOut" } },
      Results: {
        description: "The results in the order in which the selects were decided, without those that are processed.",
        type: "array",
        items: { $ref: "#/components/schemas/Result" },
      },
      Callback: { $ref: "#/components/schemas/Callback" },
      Vars: { type: "object" },
      Labels: { type: "object", additionalProperties: { type: "string" } },
      Priority: { description: "Absent if the priority is 0.", type: "integer" },
      AttemptsMax: { description: "Only if the state has a limit of its own.", type: "integer" },
      JournalLength: { description: "The number of entries in the state's journal, if it has one.", type: "integer" },
      JournalID: { description: "This ID changes when entries of the journal are dropped.", type: "integer" },
      Status: {
        description:
          "A state is `waiting` for a result, `pending` with one, or `running` with a lease. Without selects it is `done` or `failed`.",
        type: "string",
        enum: ["waiting", "pending", "running", "done", "failed", "paused"],
      },
      Version: { description: "The version grows by one with each log entry that changes the state.", type: "integer" },
      CreatedAt: { type: "integer" },
      UpdatedAt: { type: "integer" },
      PausedReason: {
        description: "The `Reason` of the pause, `attempts`, or `callback` after the status 410.",
        type: "string",
      },
      LastError: { description: "Why the last attempt has failed.", type: "string" },
      LastErrorAt: { type: "integer" },
      NextCallAt: { description: "When a callback that failed is repeated.", type: "integer" },
      LastDetails: { description: "What the last holder sent with its heartbeats." },
      Holder: {
        description:
          "Only with `?holder=true`, while somebody holds the lease. `Details` are those of its last heartbeat.",
        type: "object",
        properties: { Details: { description: "Any JSON." } },
        required: ["Details"],
      },
      Life: {
        description:
          "This number tells apart the states that have this ID one after the other. Every new state has it.",
        type: "integer",
      },
      AtEnd: {
        description: "Channels that close when the state ends or is deleted. Most deliveries lack this field.",
        type: "array",
        items: {
          type: "object",
          properties: { Chan: { type: "string" }, Value: { description: "Any JSON." } },
          required: ["Chan", "Value"],
        },
      },
      ResumeOn: {
        description: "The select whose result ends a pause. Most deliveries lack this field.",
        type: "string",
      },
      Limit: {
        description: "The state is a limit.",
        type: "object",
        properties: {
          Count: { description: "`null`: there is no limit.", type: ["integer", "null"] },
          Period: { description: "In seconds.", type: "number" },
          Keys: {
            description: "Keys with a value of their own.",
            type: "object",
            additionalProperties: {
              description: "The value of a limit: `Count` at once, or `Count` in each period.",
              type: "object",
              properties: {
                Count: { description: "`null`: there is no limit.", type: ["integer", "null"] },
                Period: { description: "In seconds.", type: "number" },
              },
              required: ["Count"],
            },
          },
        },
        required: ["Count"],
      },
      Places: {
        description: "The places that the state holds at limits.",
        type: "array",
        items: {
          description: "A part of a limit that a state holds.",
          type: "object",
          properties: {
            As: { type: "string" },
            Limit: { type: "string" },
            Key: { type: "string" },
            Weight: { type: "integer" },
            Stale: {
              description:
                "The limit was lowered after the take, and no longer has room for this place. Free it, and take it again.",
              const: true,
            },
          },
          required: ["As", "Limit", "Weight"],
        },
      },
      Lock: { type: "string" },
      LockUntil: { type: "integer" },
      Attempt: { description: "The number of this delivery since the last commit.", type: "integer" },
    },
    required: [
      "ID",
      "Selects",
      "Results",
      "Status",
      "Version",
      "CreatedAt",
      "UpdatedAt",
      "Lock",
      "LockUntil",
      "Attempt",
    ],
  },
  HandOuts: { type: "array", items: { $ref: "#/components/schemas/HandOut" } },
  States: {
    description: "A page of states. `Cursor` asks for the next page, and is `null` if there is none.",
    type: "object",
    properties: {
      States: { type: "array", items: { $ref: "#/components/schemas/State" } },
      Cursor: { type: ["string", "null"] },
      Counts: {
        type: "object",
        properties: {
          waiting: { type: "integer" },
          pending: { type: "integer" },
          running: { type: "integer" },
          done: { type: "integer" },
          failed: { type: "integer" },
          paused: { type: "integer" },
        },
        required: ["waiting", "pending", "running", "done", "failed", "paused"],
      },
      Complete: { description: "False if a limit ended the count, so that there may be more.", type: "boolean" },
      Minutes: {
        description: "The last 60 minutes, the oldest first. Only for all states, a namespace or a type.",
        type: "array",
        items: {
          description: "How many of the existing states were created, and how many ended, in the minute from `At`.",
          type: "object",
          properties: { At: { type: "integer" }, Started: { type: "integer" }, Ended: { type: "integer" } },
          required: ["At", "Started", "Ended"],
        },
      },
    },
    required: ["States", "Cursor"],
  },
  JournalOut: {
    description:
      "A page of the journal of a state. It was the last one if `From` and its entries reach `JournalLength`.",
    type: "object",
    properties: {
      ID: { type: "string" },
      From: { type: "integer" },
      Entries: { type: "array", items: { description: "Any JSON." } },
      JournalLength: { type: "integer" },
      JournalID: { type: "integer" },
      Version: { type: "integer" },
    },
    required: ["ID", "From", "Entries", "JournalLength", "JournalID", "Version"],
  },
  BufferOut: {
    description: "A page of the values in the buffer of a channel.",
    type: "object",
    properties: {
      Entries: { type: "array", items: { description: "Any JSON." } },
      Values: { description: "How many values the buffer has.", type: "integer" },
    },
    required: ["Entries", "Values"],
  },
  PutAnswer: {
    description: "The response to a PUT or PATCH of a state.",
    type: "object",
    properties: {
      ID: { type: "string" },
      Status: {
        description:
          "A state is `waiting` for a result, `pending` with one, or `running` with a lease. Without selects it is `done` or `failed`.",
        type: "string",
        enum: ["waiting", "pending", "running", "done", "failed", "paused"],
      },
      Version: { type: "integer" },
      CreatedAt: { type: "integer" },
      UpdatedAt: { type: "integer" },
      JournalLength: { description: "The number of entries in the state's journal, if it has one.", type: "integer" },
      Lock: { type: "string" },
      LockUntil: { type: "integer" },
      Attempt: { type: "integer" },
      Spawned: { type: "array", items: { $ref: "#/components/schemas/Spawned" } },
      Life: { type: "integer" },
      Created: {
        description: "With `Send`: whether the request has created the state. A repetition gets the same value.",
        type: "boolean",
      },
    },
    required: ["ID", "Status", "Version", "CreatedAt", "UpdatedAt"],
  },
  PutOrHandOut: {
    description: "With `wait`, the state as by poll if it became pending in that time.",
    anyOf: [{ $ref: "#/components/schemas/HandOut" }, { $ref: "#/components/schemas/PutAnswer" }],
  },
  Spawned: {
    description: "What became of a state that was to be created: it is new, or its ID existed.",
    anyOf: [
      {
        description: "The response to a change of a state.",
        type: "object",
        properties: {
          ID: { type: "string" },
          Status: {
            description:
              "A state is `waiting` for a result, `pending` with one, or `running` with a lease. Without selects it is `done` or `failed`.",
            type: "string",
            enum: ["waiting", "pending", "running", "done", "failed", "paused"],
          },
          Version: { type: "integer" },
        },
        required: ["ID", "Status", "Version"],
      },
      { type: "object", properties: { ID: { type: "string" }, Code: { const: "exists" } }, required: ["ID", "Code"] },
    ],
  },
  StateAnswer: {
    description: "The response to a change of a state.",
    type: "object",
    properties: {
      ID: { type: "string" },
      Status: {
        description:
          "A state is `waiting` for a result, `pending` with one, or `running` with a lease. Without selects it is `done` or `failed`.",
        type: "string",
        enum: ["waiting", "pending", "running", "done", "failed", "paused"],
      },
      Version: { type: "integer" },
    },
    required: ["ID", "Status", "Version"],
  },
  Resumed: {
    description: "Repeat the request with the cursor until it is null.",
    type: "object",
    properties: { Resumed: { type: "integer" }, Cursor: { type: ["string", "null"] } },
    required: ["Resumed", "Cursor"],
  },
  StateDeleted: {
    type: "object",
    properties: { ID: { type: "string" }, Deleted: { type: "boolean" } },
    required: ["ID", "Deleted"],
  },
  Lease: {
    description: "A lease: its lock, and the time at which it ends.",
    type: "object",
    properties: { Lock: { type: "string" }, LockUntil: { type: "integer" } },
    required: ["Lock", "LockUntil"],
  },
  Leases: {
    description: "A page of the leases of one worker.",
    type: "object",
    properties: {
      Leases: {
        type: "array",
        items: {
          type: "object",
          properties: { ID: { type: "string" }, Lock: { type: "string" }, LockUntil: { type: "integer" } },
          required: ["ID", "Lock", "LockUntil"],
        },
      },
      Cursor: { type: ["string", "null"] },
    },
    required: ["Leases", "Cursor"],
  },
  LeaseOrHandOut: { anyOf: [{ $ref: "#/components/schemas/HandOut" }, { $ref: "#/components/schemas/Lease" }] },
  Channel: {
    description: "A channel: its buffer, how many wait, whether it is closed.",
    type: "object",
    properties: {
      Chan: { type: "string" },
      Buffer: { type: "integer" },
      Values: { description: "How many values are in the buffer.", type: "integer" },
      Senders: { type: "integer" },
      Receivers: { type: "integer" },
      Closed: { type: "boolean" },
      ClosedAt: { type: "integer" },
      Value: { description: "Only with `?value=true`: the value with which it was closed." },
      OldestWaiter: { description: "Since when the oldest sender or receiver waits.", type: ["integer", "null"] },
      Owners: {
        description:
          "The IDs of the states that own the channel, if the token may read them. It is deleted with the last owner.",
        type: "array",
        items: { type: "string" },
      },
    },
    required: ["Chan", "Buffer", "Values", "Senders", "Receivers", "Closed", "OldestWaiter"],
  },
  Channels: {
    description: "A page of channels. `Cursor` asks for the next page, and is `null` if there is none.",
    type: "object",
    properties: {
      Channels: { type: "array", items: { $ref: "#/components/schemas/Channel" } },
      Cursor: { type: ["string", "null"] },
    },
    required: ["Channels", "Cursor"],
  },
  ChannelsDeleted: {
    description: "Repeat the request with the cursor until it is null.",
    type: "object",
    properties: { Deleted: { type: "integer" }, Cursor: { type: ["string", "null"] } },
    required: ["Deleted", "Cursor"],
  },
  ChannelDeleted: {
    type: "object",
    properties: { Chan: { type: "string" }, Deleted: { type: "boolean" } },
    required: ["Chan", "Deleted"],
  },
  BatchAnswer: {
    type: "object",
    properties: {
      Answers: {
        type: "array",
        items: {
          type: "object",
          properties: { Status: { type: "integer" }, Index: { type: "integer" }, Body: {} },
          required: ["Status", "Index", "Body"],
        },
      },
    },
    required: ["Answers"],
  },
  Event: {
    description: "A change of a state or channel, at a log index.",
    type: "object",
    properties: {
      Index: { type: "integer" },
      At: { type: "integer" },
      Type: {
        type: "string",
        enum: [
          "state.created",
          "state.resolved",
          "state.handed_out",
          "state.put_back",
          "state.changed",
          "state.released",
          "state.paused",
          "state.resumed",
          "state.deleted",
          "chan.made",
          "chan.closed",
          "chan.deleted",
        ],
      },
      ID: { type: "string" },
      Chan: { type: "string" },
      Status: {
        description:
          "A state is `waiting` for a result, `pending` with one, or `running` with a lease. Without selects it is `done` or `failed`.",
        type: "string",
        enum: ["waiting", "pending", "running", "done", "failed", "paused"],
      },
      Version: { type: "integer" },
    },
    required: ["Index", "At", "Type"],
  },
  Events: {
    description: "A page of events.",
    type: "object",
    properties: { Events: { type: "array", items: { $ref: "#/components/schemas/Event" } } },
    required: ["Events"],
  },
  Node: {
    description: "A member of the cluster, as the node that responds knows it.",
    type: "object",
    properties: {
      ID: { type: "string" },
      Address: { type: "string" },
      Peer: { description: "Where the other members reach it.", type: "string" },
      Role: {
        description: "`learner`: it catches up and does not vote yet.",
        type: "string",
        enum: ["leader", "follower", "candidate", "preCandidate", "learner"],
      },
      Voter: { type: "boolean" },
      Instance: {
        description: "Random name of its data directory; empty if the node has never been heard of.",
        type: "string",
      },
      Term: { type: "integer" },
      Leader: { type: ["string", "null"] },
      LastIndex: { type: "integer" },
      CommitIndex: { type: "integer" },
      AppliedIndex: { type: "integer" },
      FlushedIndex: { type: "integer" },
      LagMs: { type: "number" },
      DBBytes: { type: "integer" },
      ClockSkewMs: { type: "number" },
      Reachable: { type: "boolean" },
      At: { type: "integer" },
      Version: { type: "string" },
      StateHash: {
        type: "object",
        properties: { Index: { type: "integer" }, Hash: { type: "string" } },
        required: ["Index", "Hash"],
      },
      DiskFreeBytes: {
        description: "Bytes that may still be written to the disk with the data directory.",
        type: "integer",
      },
      Alarms: { type: "array", items: { $ref: "#/components/schemas/Alarm" } },
    },
    required: [
      "ID",
      "Address",
      "Peer",
      "Role",
      "Voter",
      "Instance",
      "Term",
      "Leader",
      "LastIndex",
      "CommitIndex",
      "AppliedIndex",
      "FlushedIndex",
      "LagMs",
      "DBBytes",
      "ClockSkewMs",
      "Reachable",
      "At",
      "Version",
      "Alarms",
    ],
  },
  Alarm: {
    description: "A problem of a node. The kinds: docs/operations.md.",
    type: "object",
    properties: { Kind: { type: "string" }, Since: { type: "integer" }, About: { type: "string" } },
    required: ["Kind", "Since", "About"],
  },
  Cluster: {
    description: "The cluster and its members.",
    type: "object",
    properties: {
      ID: { type: "string" },
      ClusterVersion: {
        description: "The version of the formats that members write: see docs/upgrades.md.",
        type: "integer",
      },
      Nodes: { type: "array", items: { $ref: "#/components/schemas/Node" } },
      Removed: {
        description: "IDs of former members, which cannot be used again.",
        type: "array",
        items: { type: "string" },
      },
      Changing: { description: "A change of the members is not committed yet.", type: "boolean" },
      Backup: {
        description: "Absent if no reachable member uploads a continuous backup.",
        type: "object",
        properties: {
          URL: { type: "string" },
          Node: { description: "The member that uploads, normally the leader.", type: "string" },
          Encrypted: { type: "boolean" },
          Index: {
            description:
              "The last entry that a restore reaches. 0 while that is not known, or the backup waits for a snapshot.",
            type: "integer",
          },
          LagMs: { description: "The age of the oldest entry that a restore would lack.", type: "integer" },
          Problem: { description: "Why the last attempt to upload or to delete failed.", type: "string" },
        },
        required: ["URL", "Node", "Encrypted", "Index", "LagMs"],
      },
    },
    required: ["ID", "ClusterVersion", "Nodes", "Removed", "Changing"],
  },
  Member: {
    type: "object",
    properties: { ID: { type: "string" }, Peer: { type: "string" }, API: { type: "string" } },
    required: ["ID", "Peer", "API"],
  },
  MemberRemoved: {
    type: "object",
    properties: { ID: { type: "string" }, Removed: { type: "boolean" } },
    required: ["ID", "Removed"],
  },
  Leader: { type: "object", properties: { Leader: { type: "string" } }, required: ["Leader"] },
  Alive: { type: "object", properties: { Alive: { type: "boolean" } }, required: ["Alive"] },
  Ready: { type: "object", properties: { Ready: { type: "boolean" } }, required: ["Ready"] },
  MetricsText: { type: "string" },
  BatchLines: {
    description: "A line of JSON for each request: Request, Status, Index, Warning, Body.",
    type: "string",
  },
  SessionLines: {
    description: "A line of JSON for each message of the host, and an empty line every second.",
    type: "string",
  },
  EventStream: { description: "Server-sent events. `data` is an Event, `id` its index.", type: "string" },
  StreamEvents: { description: "Server-sent events. `data` is one of the Values of a Stream.", type: "string" },
  Archive: { type: "string", contentMediaType: "application/octet-stream" },
  Document: { type: "object" },
  Problem: {
    description:
      "An error as in RFC 9457. Some codes add fields: `reason`, `Version`, `LockUntil`, `Selects`, `Result`.",
    type: "object",
    properties: {
      type: { type: "string", format: "uri-reference" },
      title: { type: "string" },
      status: { type: "integer" },
      code: {
        type: "string",
        enum: [
          "bad_json",
          "bad_request",
          "bad_id",
          "unsafe_number",
          "too_deep",
          "too_many",
          "too_large",
          "unsupported_media_type",
          "unauthorized",
          "forbidden",
          "not_found",
          "lock_error",
          "version_mismatch",
          "callback_blocked",
          "already_resolved",
          "result_not_processed",
          "select_dropped",
          "exists",
          "closed",
          "ended",
          "not_failed",
          "owed",
          "refused",
          "invalid_value",
          "unanswered",
          "encoded",
          "busy",
          "not_ready",
          "overloaded",
          "no_leader",
          "no_store",
          "timeout",
          "compacted",
          "internal",
        ],
      },
      detail: { type: "string" },
      instance: { type: "string" },
      reason: {
        description: "Why there is no lock, what exists, or `stopping` if a node that stops has ended a wait.",
        type: "string",
      },
    },
    required: ["type", "title", "status", "code"],
  },
  Why: {
    description: "What a state waits for, and who could serve it.",
    type: "object",
    properties: {
      ID: { type: "string" },
      Status: {
        description:
          "A state is `waiting` for a result, `pending` with one, or `running` with a lease. Without selects it is `done` or `failed`.",
        type: "string",
        enum: ["waiting", "pending", "running", "done", "failed", "paused"],
      },
      Since: { type: "integer" },
      Attempt: { type: "integer" },
      Worker: { type: "string" },
      LeaseUntil: { type: "integer" },
      DelayedUntil: { type: "integer" },
      Callback: { type: "string" },
      PausedReason: { type: "string" },
      LastError: { type: "string" },
      Waits: {
        type: "array",
        items: {
          description: "A case of a select that has no result.",
          type: "object",
          properties: {
            Select: { type: "string" },
            Case: { type: "integer" },
            Op: { enum: ["recv", "send", "time", "take"] },
            Chan: {
              description: "Null: the nil channel. Absent: a time case, or the token may not read the channel.",
              anyOf: [{ type: "string" }, { type: "null" }],
            },
            At: { description: "The deadline, or a `NotBefore` that has not come.", type: "integer" },
            Since: { type: "integer" },
            Place: {
              description: "The position in the queue, from 1. Absent if the queue is too long to count.",
              type: "integer",
            },
            Of: { description: "The length of the queue.", type: "integer" },
            Buffer: { type: "integer" },
            Routine: {
              description: "The SDK always listens here: for a cancellation, a heartbeat or the next message.",
              type: "boolean",
            },
            Partners: {
              type: "array",
              items: {
                description: "A party that could serve a waiting case, and the evidence for it.",
                type: "object",
                properties: {
                  Kind: { enum: ["state", "request", "hidden"] },
                  ID: { type: "string" },
                  Status: {
                    description: "Absent if the state is gone.",
                    type: "string",
                    enum: ["waiting", "pending", "running", "done", "failed", "paused"],
                  },
                  Because: { enum: ["process", "holder", "earlier", "owner", "name", "similar"] },
                  At: { description: "When the party last used the channel.", type: "integer" },
                  Count: { type: "integer" },
                },
                required: ["Kind", "Because"],
              },
            },
            Limit: {
              description:
                "For a take, the limit in whose queue it stands. Absent if the token may not read that limit.",
              type: "object",
              properties: {
                Count: { description: "`null`: there is no limit.", type: ["integer", "null"] },
                Period: { description: "In seconds.", type: "number" },
                ID: { description: "The ID of the limit's state.", type: "string" },
                Key: { type: "string" },
                InUse: {
                  description:
                    "The weight of the places at this key, and of takes that have passed it and wait at another limit.",
                  type: "integer",
                },
                RestsUntil: { description: "No take passes before this time.", type: "integer" },
              },
              required: ["Count", "ID", "InUse"],
            },
          },
          required: ["Select", "Case", "Op", "Partners"],
        },
      },
      Links: {
        description: "The states for which this one waits, the states for which those wait, and so on.",
        type: "array",
        items: {
          description: "The state `ID` waits at `Chan` for the state `For`. For a take, `Chan` is the ID of the limit.",
          type: "object",
          properties: {
            ID: { type: "string" },
            Op: { enum: ["recv", "send", "take"] },
            Chan: { type: "string" },
            For: { type: "string" },
            Because: { enum: ["process", "holder", "earlier", "owner", "name", "similar"] },
          },
          required: ["ID", "Op", "Chan", "For", "Because"],
        },
      },
      Circle: {
        description: "The state is a member of this deadlock, or waits for a member.",
        type: "object",
        properties: {
          Kind: {
            enum: [
              "circle",
              "orphan",
              "full",
              "failed",
              "no_worker",
              "no_version",
              "code_changed",
              "too_large",
              "retrying",
              "given_back",
              "owed",
              "stuck",
              "undelivered",
            ],
          },
          Since: { type: "integer" },
          Members: {
            description:
              "The IDs of the states. For `full`, they are the first senders. For `no_worker` and `no_version`, they are some of the runs of one type.",
            type: "array",
            items: { type: "string" },
          },
          Chan: { type: "string" },
          Links: {
            type: "array",
            items: {
              description:
                "The state `ID` waits at `Chan` for the state `For`. For a take, `Chan` is the ID of the limit.",
              type: "object",
              properties: {
                ID: { type: "string" },
                Op: { enum: ["recv", "send", "take"] },
                Chan: { type: "string" },
                For: { type: "string" },
                Because: { enum: ["process", "holder", "earlier", "owner", "name", "similar"] },
              },
              required: ["ID", "Op", "Chan", "For", "Because"],
            },
          },
          Until: { description: "The first timer that may end a deadlock.", type: "integer" },
          Error: { type: "string" },
          Problem: {
            description: "The code of the problem that these runs have.",
            type: "string",
            enum: [
              "retrying",
              "no_worker",
              "no_version",
              "code_changed",
              "bug",
              "too_large",
              "out_of_attempts",
              "given_back",
              "refused",
              "owed",
              "stuck",
            ],
          },
          Ended: {
            description: "Set for `failed` if the state has ended, and so waits for nobody. Absent if it is paused.",
            const: true,
          },
        },
        required: ["Kind", "Since", "Members"],
      },
      KnownSince: { description: "The node remembers all traffic from this time on.", type: "integer" },
      Complete: { description: "False if a limit or the rights of the token ended the search.", type: "boolean" },
    },
    required: ["ID", "Status", "Since", "Attempt", "Waits", "Links", "KnownSince", "Complete"],
  },
  History: {
    description: "The last changes of a state, the newest first.",
    type: "object",
    properties: {
      ID: { type: "string" },
      Changes: {
        description: "The newest change is first.",
        type: "array",
        items: {
          description: "One row of a history.",
          type: "object",
          properties: {
            Kind: {
              description: "What has happened to a state.",
              enum: [
                "created",
                "spawned",
                "sent",
                "received",
                "closed",
                "time",
                "default",
                "handed_out",
                "put_back",
                "changed",
                "released",
                "error",
                "paused",
                "resumed",
                "done",
                "failed",
                "taken",
                "dropped",
                "replaced",
              ],
            },
            At: { type: "integer" },
            Index: { type: "integer" },
            Select: { type: "string" },
            Chan: { type: "string" },
            Other: {
              description: "A state, a plain request, or a state that the token may not read.",
              type: "object",
              properties: {
                Kind: { enum: ["state", "request", "hidden"] },
                ID: { type: "string" },
                Status: {
                  description: "Absent if the state is gone.",
                  type: "string",
                  enum: ["waiting", "pending", "running", "done", "failed", "paused"],
                },
              },
              required: ["Kind"],
            },
            Worker: { type: "string" },
            Reason: { type: "string" },
          },
          required: ["Kind", "At", "Index"],
        },
      },
      Total: { description: "The number of changes, including those that are no longer kept.", type: "integer" },
      Cursor: { type: ["string", "null"] },
    },
    required: ["ID", "Changes", "Total", "Cursor"],
  },
  Traffic: {
    description: "The users of a channel, as far as this node remembers.",
    type: "object",
    properties: {
      Chan: { type: "string" },
      Senders: {
        type: "array",
        items: {
          description: "A party that could serve a waiting case, and the evidence for it.",
          type: "object",
          properties: {
            Kind: { enum: ["state", "request", "hidden"] },
            ID: { type: "string" },
            Status: {
              description: "Absent if the state is gone.",
              type: "string",
              enum: ["waiting", "pending", "running", "done", "failed", "paused"],
            },
            Because: { enum: ["process", "holder", "earlier", "owner", "name", "similar"] },
            At: { description: "When the party last used the channel.", type: "integer" },
            Count: { type: "integer" },
          },
          required: ["Kind", "Because"],
        },
      },
      Receivers: {
        type: "array",
        items: {
          description: "A party that could serve a waiting case, and the evidence for it.",
          type: "object",
          properties: {
            Kind: { enum: ["state", "request", "hidden"] },
            ID: { type: "string" },
            Status: {
              description: "Absent if the state is gone.",
              type: "string",
              enum: ["waiting", "pending", "running", "done", "failed", "paused"],
            },
            Because: { enum: ["process", "holder", "earlier", "owner", "name", "similar"] },
            At: { description: "When the party last used the channel.", type: "integer" },
            Count: { type: "integer" },
          },
          required: ["Kind", "Because"],
        },
      },
      HandOvers: {
        description: "The newest transfer is first. `WaitedMs` is how long the receiver waited.",
        type: "array",
        items: {
          type: "object",
          properties: {
            At: { type: "integer" },
            From: {
              description: "A state, a plain request, or a state that the token may not read.",
              type: "object",
              properties: {
                Kind: { enum: ["state", "request", "hidden"] },
                ID: { type: "string" },
                Status: {
                  description: "Absent if the state is gone.",
                  type: "string",
                  enum: ["waiting", "pending", "running", "done", "failed", "paused"],
                },
              },
              required: ["Kind"],
            },
            To: {
              description: "A state, a plain request, or a state that the token may not read.",
              type: "object",
              properties: {
                Kind: { enum: ["state", "request", "hidden"] },
                ID: { type: "string" },
                Status: {
                  description: "Absent if the state is gone.",
                  type: "string",
                  enum: ["waiting", "pending", "running", "done", "failed", "paused"],
                },
              },
              required: ["Kind"],
            },
            WaitedMs: { type: "integer" },
          },
          required: ["At", "To", "WaitedMs"],
        },
      },
      Minutes: {
        type: "array",
        items: {
          type: "object",
          properties: { At: { type: "integer" }, Sent: { type: "integer" }, Received: { type: "integer" } },
          required: ["At", "Sent", "Received"],
        },
      },
      KnownSince: { type: "integer" },
    },
    required: ["Chan", "Senders", "Receivers", "HandOvers", "Minutes", "KnownSince"],
  },
  Waiters: {
    description: "A page of the queues of a channel: senders, then receivers.",
    type: "object",
    properties: {
      Waiters: {
        type: "array",
        items: {
          type: "object",
          properties: {
            Op: { enum: ["recv", "send"] },
            Who: {
              description: "A state, a plain request, or a state that the token may not read.",
              type: "object",
              properties: {
                Kind: { enum: ["state", "request", "hidden"] },
                ID: { type: "string" },
                Status: {
                  description: "Absent if the state is gone.",
                  type: "string",
                  enum: ["waiting", "pending", "running", "done", "failed", "paused"],
                },
              },
              required: ["Kind"],
            },
            Since: { type: "integer" },
          },
          required: ["Op", "Who", "Since"],
        },
      },
      Cursor: { type: ["string", "null"] },
    },
    required: ["Waiters", "Cursor"],
  },
  Values: {
    description: "A page of the values in a buffer.",
    type: "object",
    properties: {
      Values: {
        description: "`Text` is the beginning of the value's JSON, which has `Bytes` bytes in all.",
        type: "array",
        items: {
          type: "object",
          properties: {
            Text: { type: "string" },
            Bytes: { type: "integer" },
            From: {
              description: "A state, a plain request, or a state that the token may not read.",
              type: "object",
              properties: {
                Kind: { enum: ["state", "request", "hidden"] },
                ID: { type: "string" },
                Status: {
                  description: "Absent if the state is gone.",
                  type: "string",
                  enum: ["waiting", "pending", "running", "done", "failed", "paused"],
                },
              },
              required: ["Kind"],
            },
          },
          required: ["Text", "Bytes"],
        },
      },
      Cursor: { type: ["string", "null"] },
    },
    required: ["Values", "Cursor"],
  },
  Findings: {
    description: "A page of findings.",
    type: "object",
    properties: {
      Findings: {
        type: "array",
        items: {
          description:
            "Something that needs a person: a deadlock, a wait without a partner, a full buffer or a failure.",
          type: "object",
          properties: {
            Kind: {
              enum: [
                "circle",
                "orphan",
                "full",
                "failed",
                "no_worker",
                "no_version",
                "code_changed",
                "too_large",
                "retrying",
                "given_back",
                "owed",
                "stuck",
                "undelivered",
              ],
            },
            Since: { type: "integer" },
            Members: {
              description:
                "The IDs of the states. For `full`, they are the first senders. For `no_worker` and `no_version`, they are some of the runs of one type.",
              type: "array",
              items: { type: "string" },
            },
            Chan: { type: "string" },
            Links: {
              type: "array",
              items: {
                description:
                  "The state `ID` waits at `Chan` for the state `For`. For a take, `Chan` is the ID of the limit.",
                type: "object",
                properties: {
                  ID: { type: "string" },
                  Op: { enum: ["recv", "send", "take"] },
                  Chan: { type: "string" },
                  For: { type: "string" },
                  Because: { enum: ["process", "holder", "earlier", "owner", "name", "similar"] },
                },
                required: ["ID", "Op", "Chan", "For", "Because"],
              },
            },
            Until: { description: "The first timer that may end a deadlock.", type: "integer" },
            Error: { type: "string" },
            Problem: {
              description: "The code of the problem that these runs have.",
              type: "string",
              enum: [
                "retrying",
                "no_worker",
                "no_version",
                "code_changed",
                "bug",
                "too_large",
                "out_of_attempts",
                "given_back",
                "refused",
                "owed",
                "stuck",
              ],
            },
            Ended: {
              description: "Set for `failed` if the state has ended, and so waits for nobody. Absent if it is paused.",
              const: true,
            },
          },
          required: ["Kind", "Since", "Members"],
        },
      },
      KnownSince: { type: "integer" },
      Complete: {
        description: "False if a limit or the rights of the token ended the search for this page.",
        type: "boolean",
      },
      Cursor: { type: ["string", "null"] },
    },
    required: ["Findings", "KnownSince", "Complete", "Cursor"],
  },
  Groups: {
    description: "The groups of one page of waiting states. Add up all pages for the totals.",
    type: "object",
    properties: {
      Groups: {
        type: "array",
        items: {
          description: "Waiting cases with similar names.",
          type: "object",
          properties: {
            States: { type: "string" },
            Op: { enum: ["recv", "send"] },
            Chans: { type: "string" },
            Count: { type: "integer" },
            Oldest: { type: "string" },
            Since: { type: "integer" },
            UsualMs: { description: "The mean of the waits that have ended at such channels.", type: "integer" },
            Partners: {
              type: "array",
              items: {
                description: "A party that could serve a waiting case, and the evidence for it.",
                type: "object",
                properties: {
                  Kind: { enum: ["state", "request", "hidden"] },
                  ID: { type: "string" },
                  Status: {
                    description: "Absent if the state is gone.",
                    type: "string",
                    enum: ["waiting", "pending", "running", "done", "failed", "paused"],
                  },
                  Because: { enum: ["process", "holder", "earlier", "owner", "name", "similar"] },
                  At: { description: "When the party last used the channel.", type: "integer" },
                  Count: { type: "integer" },
                },
                required: ["Kind", "Because"],
              },
            },
          },
          required: ["States", "Op", "Chans", "Count", "Oldest", "Since", "Partners"],
        },
      },
      Complete: { type: "boolean" },
      Cursor: { type: ["string", "null"] },
    },
    required: ["Groups", "Complete", "Cursor"],
  },
  Timers: {
    description: "A page of timers, the next first.",
    type: "object",
    properties: {
      Timers: {
        type: "array",
        items: {
          description: "A time at which something happens to a state.",
          type: "object",
          properties: {
            At: { type: "integer" },
            Kind: { enum: ["time", "notBefore", "lease", "delay"] },
            ID: { type: "string" },
            Select: { type: "string" },
          },
          required: ["At", "Kind", "ID"],
        },
      },
      Cursor: { type: ["string", "null"] },
    },
    required: ["Timers", "Cursor"],
  },
  TakeLimits: {
    description: "A page of the limits that programs have created for their takes.",
    type: "object",
    properties: {
      Limits: {
        type: "array",
        items: {
          type: "object",
          properties: {
            ID: { type: "string" },
            Limit: {
              description: "The value of a state that is a limit.",
              type: "object",
              properties: {
                Count: { description: "`null`: there is no limit.", type: ["integer", "null"] },
                Period: { description: "In seconds.", type: "number" },
                Keys: {
                  description: "Keys with a value of their own.",
                  type: "object",
                  additionalProperties: {
                    description: "The value of a limit: `Count` at once, or `Count` in each period.",
                    type: "object",
                    properties: {
                      Count: { description: "`null`: there is no limit.", type: ["integer", "null"] },
                      Period: { description: "In seconds.", type: "number" },
                    },
                    required: ["Count"],
                  },
                },
              },
              required: ["Count"],
            },
          },
          required: ["ID", "Limit"],
        },
      },
      Cursor: { type: ["string", "null"] },
    },
    required: ["Limits", "Cursor"],
  },
  Workers: {
    description: "The workers that this node has seen.",
    type: "object",
    properties: {
      Workers: {
        type: "array",
        items: {
          description: "A worker that has polled in the last five minutes.",
          type: "object",
          properties: {
            Name: { type: "string" },
            LastPollAt: { type: "integer" },
            Active: {
              description:
                "The worker waits for work or holds a run now, or has polled within the last seconds. Otherwise it seems to be gone.",
              type: "boolean",
            },
            Types: {
              description: "`Serves` has the versions of a workflow, or the activities of a queue.",
              type: "array",
              items: {
                type: "object",
                properties: { Type: { type: "string" }, Serves: { type: "array", items: { type: "string" } } },
                required: ["Type"],
              },
            },
            Leases: { description: "How many runs the worker holds.", type: "integer" },
          },
          required: ["Name", "LastPollAt", "Active", "Types", "Leases"],
        },
      },
      KnownSince: { description: "The node knows all polls from this time on.", type: "integer" },
      Complete: { description: "False if a limit has cut the list.", type: "boolean" },
    },
    required: ["Workers", "KnownSince", "Complete"],
  },
  Queues: {
    description: "The types that have workers, or pending or running runs.",
    type: "object",
    properties: {
      Queues: {
        type: "array",
        items: {
          description: "The runs of one type that wait for a worker or have one.",
          type: "object",
          properties: {
            Type: { type: "string" },
            Pending: { type: "integer" },
            OldestPendingAt: { description: "Since when the oldest pending run waits.", type: "integer" },
            Running: { type: "integer" },
            Workers: { description: "How many active workers poll for it.", type: "integer" },
          },
          required: ["Type", "Pending", "Running", "Workers"],
        },
      },
      Backlog: {
        description: "The sum of their pending and running runs: the slots that workers could use now.",
        type: "integer",
      },
      KnownSince: { type: "integer" },
      Complete: { description: "False if a limit has cut the list.", type: "boolean" },
    },
    required: ["Queues", "Backlog", "KnownSince", "Complete"],
  },
  Token: {
    description: "The name and the rights of the token that asks.",
    type: "object",
    properties: {
      Name: { description: "Null if the node needs no tokens.", anyOf: [{ type: "string" }, { type: "null" }] },
      Read: {
        description: "The prefixes that the token may read. The empty prefix stands for all names.",
        type: "array",
        items: { type: "string" },
      },
      Write: { type: "array", items: { type: "string" } },
      Start: {
        description: "Prefixes of the right `start`, if the token has it.",
        type: "array",
        items: { type: "string" },
      },
      Metrics: { type: "boolean" },
      Admin: { type: "boolean" },
    },
    required: ["Name", "Read", "Write", "Metrics", "Admin"],
  },
  Run: {
    description: "A run.",
    type: "object",
    properties: {
      ID: { type: "string" },
      Type: { description: "The workflow, or the queue of a task.", type: "string" },
      Status: {
        description:
          "A `pending` run waits for a worker, and a worker holds a `running` one. A `waiting` run waits for a timer, a signal, a child or a channel.",
        type: "string",
        enum: ["pending", "running", "waiting", "paused", "completed", "failed", "cancelled", "terminated"],
      },
      CodeVersion: { description: "Absent until a worker has chosen it, and if a codec hides it.", type: "string" },
      Activity: { description: "Only a task has this field.", type: "string" },
      Parent: { description: "The run that has started this one.", type: "string" },
      Labels: { type: "object", additionalProperties: { type: "string" } },
      Priority: { type: "integer" },
      CreatedAt: { type: "integer" },
      UpdatedAt: { type: "integer" },
      EndedAt: { type: "integer" },
      Version: {
        description: "The version grows with each change. Pass it as `after` to wait for the next one.",
        type: "integer",
      },
      Error: {
        $ref: "#/components/schemas/RunError",
        description: "In a list, only the beginning of `Message`, `Code` and `Class`.",
      },
      Problem: {
        description: "Why a run does not continue. A run that has ended can only have the problem `owed`.",
        type: "object",
        properties: {
          Code: {
            type: "string",
            enum: [
              "retrying",
              "no_worker",
              "no_version",
              "code_changed",
              "bug",
              "too_large",
              "out_of_attempts",
              "given_back",
              "refused",
              "owed",
              "stuck",
            ],
          },
          Message: { description: "One or two sentences for people.", type: "string" },
          Since: { type: "integer" },
          Op: {
            description:
              "The step that is retried or whose result is too large, the operation at which the code has changed, or the wait that is stuck.",
            type: "string",
          },
          NextAt: { description: "When the next attempt of the step is due.", type: "integer" },
          Attempt: {
            description:
              "The number of the next or running attempt, and that of the last one. Both are absent if no limit is known.",
            type: "integer",
          },
          AttemptsMax: { type: "integer" },
        },
        required: ["Code", "Message", "Since"],
      },
      Limit: { $ref: "#/components/schemas/RunLimit" },
      PausedReason: { type: "string" },
      Codec: { description: "The codec that hides the data of this run from the nodes.", type: "string" },
      Input: { description: "Absent if it is `undefined`, or was not kept." },
      Output: { description: "Any JSON." },
      Vars: { type: "object", additionalProperties: { description: "Any JSON." } },
      Loops: {
        description:
          "The loop state with which the current iteration of each open loop has begun, by the operation of the loop.",
        type: "object",
        additionalProperties: { description: "Any JSON." },
      },
      ForkOf: { description: "The run that this one was forked from.", type: "string" },
      Worker: { description: "The worker that holds the run now.", type: "string" },
      Streams: {
        description: "How many values each of its streams has.",
        type: "object",
        additionalProperties: { type: "integer" },
      },
      Unread: {
        description: "For a run that has ended, how many signals of each name it has not read.",
        type: "object",
        additionalProperties: { type: "integer" },
      },
      Now: {
        description: "Its open steps and waits.",
        type: "array",
        items: { $ref: "#/components/schemas/RunRecord" },
      },
    },
    required: ["ID", "Type", "Status", "CreatedAt", "UpdatedAt", "Version", "Now"],
  },
  RunError: {
    description: "An error of a run or a step.",
    type: "object",
    properties: {
      Message: { type: "string" },
      Code: { type: "string" },
      Details: { description: "Any JSON." },
      Cause: { $ref: "#/components/schemas/RunError" },
      Class: {
        description: "The class of what the code threw, such as `TypeError`. A plain `Error` or `Failure` has none.",
        type: "string",
      },
      Frames: {
        description: "The stack frames of the user's code, the innermost first: `total (src/invoice.ts:41:7)`.",
        type: "array",
        items: { type: "string" },
      },
    },
    required: ["Message"],
  },
  RunLimit: {
    description:
      "The limit that a run waits for. A list, and a token that may not read `slct.limit/`, get only its name, kind and key.",
    type: "object",
    properties: {
      Name: { description: "The workflow, `queue:activity`, or the name of a shared limit.", type: "string" },
      Kind: {
        description: "A limit counts the runs that have not ended, or the starts in a period.",
        type: "string",
        enum: ["concurrency", "rate"],
      },
      Key: {
        description: "A fingerprint if the run has not kept its key, or a codec hides it. `setLimit` takes both.",
        type: "string",
      },
      Message: { description: "One sentence for people.", type: "string" },
      Value: { description: "The value that applies, such as `5` or `100/15m`.", type: "string" },
      Declared: { description: "The value of the definition. Absent if the workers declare none.", type: "string" },
      InUse: { description: "For a concurrency limit, the weight of the runs that hold a place.", type: "integer" },
      Place: {
        description:
          "The position in the queue, from 1. Deep in a long queue it is absent, and more than `Ahead` runs are ahead.",
        type: "integer",
      },
      Ahead: { type: "integer" },
      Waiting: { description: "The length of the queue, with all priorities.", type: "integer" },
      HeldUntil: { description: "A step has asked that no run passes until then.", type: "integer" },
      UnservedSince: {
        description: "Since this time, the limit has lacked a worker that lets runs pass.",
        type: "integer",
      },
      Holders: {
        description: "Up to ten of the runs that hold a place.",
        type: "array",
        items: { type: "object", properties: { ID: { type: "string" } }, required: ["ID"] },
      },
    },
    required: ["Name", "Kind", "Message"],
  },
  RunRecord: {
    description: "One thing that a run has done, or does now.",
    type: "object",
    properties: {
      Op: {
        description:
          "The operation is unique within the run. `3.2` is the second operation of the branch that `3` has started, and `4@17.1` the first one in iteration 17 of the loop `4`. Records that are no operations of the code have a word.",
        type: "string",
      },
      Kind: {
        type: "string",
        enum: [
          "start",
          "step",
          "sleep",
          "select",
          "message",
          "request",
          "answer",
          "call",
          "spawn",
          "close",
          "loop",
          "map",
          "cancel",
          "undo",
          "retry",
          "repair",
          "end",
        ],
      },
      Name: {
        description:
          "The step, the inbox, the workflow or `queue.activity` that is called, the channel, the cases of a select, or the repair.",
        type: "string",
      },
      Status: {
        type: "string",
        enum: ["running", "retrying", "waiting", "unread", "completed", "failed", "cancelled", "terminated", "refused"],
      },
      StartedAt: {
        description: "When the first attempt of a step began, or when the code reached a wait.",
        type: "integer",
      },
      EndedAt: { description: "When the record ended. For a wait, this is when its case fired.", type: "integer" },
      QueuedMs: { description: "How long the run then waited for a worker.", type: "integer" },
      Attempt: { description: "The number of the last attempt, which began at `AttemptAt`.", type: "integer" },
      AttemptAt: { type: "integer" },
      Attempts: {
        description: "The first and the last four attempts that have failed.",
        type: "array",
        items: {
          description: "An attempt of a step that has failed.",
          type: "object",
          properties: {
            Attempt: { type: "integer" },
            StartedAt: { type: "integer" },
            EndedAt: { type: "integer" },
            Worker: { type: "string" },
            Error: { $ref: "#/components/schemas/RunError" },
          },
          required: ["Attempt", "Error"],
        },
      },
      Worker: { type: "string" },
      DueAt: { description: "The earliest timer of a wait, or the next attempt of a step.", type: "integer" },
      Cases: {
        description: "The cases of a wait.",
        type: "array",
        items: {
          description: "A case of a wait.",
          type: "object",
          properties: {
            Op: { enum: ["recv", "send", "time", "default"] },
            Chan: { description: "Null: the nil channel.", anyOf: [{ type: "string" }, { type: "null" }] },
            Inbox: { description: "The name of the inbox, if `Chan` has only its fingerprint.", type: "string" },
          },
          required: ["Op"],
        },
      },
      Case: { description: "The position of the case that has won.", type: "integer" },
      Child: { description: "The run that was started or awaited, or that a message was sent to.", type: "string" },
      From: {
        description: "The run or the token that has sent a message. Writers of the raw channel can forge it.",
        type: "string",
      },
      SentAt: { type: "integer" },
      By: {
        description:
          "For a retry or a repair, the name of the token that has made it. Writers of the raw state can forge it.",
        type: "string",
      },
      Reason: { type: "string" },
      Step: {
        description: "The step that a repair has settled, or to which it has sent the run back.",
        type: "string",
      },
      CodeVersion: { description: "The version to which a reset has moved the run.", type: "string" },
      Output: {
        description:
          "The input for `start`, and the last heartbeat for a running step. For all other records, what the code got.",
      },
      Cut: {
        description: "`Output` is only the beginning of the JSON text, which has this many characters.",
        type: "integer",
      },
      Tokens: {
        description:
          "The tokens of an agent's model call. The `Output` of such a call has the text and the tool calls.",
        type: "object",
        properties: { Input: { type: "integer" }, Output: { type: "integer" } },
        required: ["Input", "Output"],
      },
      Error: { $ref: "#/components/schemas/RunError" },
      Past: {
        description:
          "The record belongs to an iteration that has ended, so it has no values, and a retry or a fork cannot begin there.",
        const: true,
      },
      Iteration: { description: "For a running loop, the number of its iteration, from 0.", type: "integer" },
      Items: {
        description: "The counts of a map.",
        type: "object",
        properties: {
          Total: { type: "integer" },
          Completed: { type: "integer" },
          Failed: { type: "integer" },
          Running: { type: "integer" },
        },
        required: ["Total", "Completed", "Failed", "Running"],
      },
      Problem: {
        description: "The problem of the run is here.",
        type: "string",
        enum: [
          "retrying",
          "no_worker",
          "no_version",
          "code_changed",
          "bug",
          "too_large",
          "out_of_attempts",
          "given_back",
          "refused",
          "owed",
          "stuck",
        ],
      },
      Limit: {
        $ref: "#/components/schemas/RunLimit",
        description: "The limit for which the start, or the next attempt of a task, waits.",
      },
    },
    required: ["Op", "Kind", "Status"],
  },
  Runs: {
    description: "A page of runs. A page can be short or empty although `Cursor` is not null.",
    type: "object",
    properties: {
      Runs: {
        type: "array",
        items: {
          description: "A run in a list.",
          type: "object",
          properties: {
            ID: { type: "string" },
            Type: { description: "The workflow, or the queue of a task.", type: "string" },
            Status: {
              description:
                "A `pending` run waits for a worker, and a worker holds a `running` one. A `waiting` run waits for a timer, a signal, a child or a channel.",
              type: "string",
              enum: ["pending", "running", "waiting", "paused", "completed", "failed", "cancelled", "terminated"],
            },
            CodeVersion: {
              description: "Absent until a worker has chosen it, and if a codec hides it.",
              type: "string",
            },
            Activity: { description: "Only a task has this field.", type: "string" },
            Parent: { description: "The run that has started this one.", type: "string" },
            Labels: { type: "object", additionalProperties: { type: "string" } },
            Priority: { type: "integer" },
            CreatedAt: { type: "integer" },
            UpdatedAt: { type: "integer" },
            EndedAt: { type: "integer" },
            Version: {
              description: "The version grows with each change. Pass it as `after` to wait for the next one.",
              type: "integer",
            },
            Error: {
              $ref: "#/components/schemas/RunError",
              description: "In a list, only the beginning of `Message`, `Code` and `Class`.",
            },
            Problem: {
              description: "Why a run does not continue. A run that has ended can only have the problem `owed`.",
              type: "object",
              properties: {
                Code: {
                  type: "string",
                  enum: [
                    "retrying",
                    "no_worker",
                    "no_version",
                    "code_changed",
                    "bug",
                    "too_large",
                    "out_of_attempts",
                    "given_back",
                    "refused",
                    "owed",
                    "stuck",
                  ],
                },
                Message: { description: "One or two sentences for people.", type: "string" },
                Since: { type: "integer" },
                Op: {
                  description:
                    "The step that is retried or whose result is too large, the operation at which the code has changed, or the wait that is stuck.",
                  type: "string",
                },
                NextAt: { description: "When the next attempt of the step is due.", type: "integer" },
                Attempt: {
                  description:
                    "The number of the next or running attempt, and that of the last one. Both are absent if no limit is known.",
                  type: "integer",
                },
                AttemptsMax: { type: "integer" },
              },
              required: ["Code", "Message", "Since"],
            },
            Limit: { $ref: "#/components/schemas/RunLimit" },
            PausedReason: { type: "string" },
            Codec: { description: "The codec that hides the data of this run from the nodes.", type: "string" },
          },
          required: ["ID", "Type", "Status", "CreatedAt", "UpdatedAt", "Version"],
        },
      },
      Cursor: { type: ["string", "null"] },
      Counts: {
        description:
          "Only with `counts`. The retrying and owed runs also count for their status. `owed` is absent if it is 0.",
        type: "object",
        properties: {
          pending: { type: "integer" },
          running: { type: "integer" },
          waiting: { type: "integer" },
          paused: { type: "integer" },
          completed: { type: "integer" },
          failed: { type: "integer" },
          cancelled: { type: "integer" },
          terminated: { type: "integer" },
          retrying: { type: "integer" },
          owed: { type: "integer" },
        },
        required: [
          "pending",
          "running",
          "waiting",
          "paused",
          "completed",
          "failed",
          "cancelled",
          "terminated",
          "retrying",
        ],
      },
      Complete: { description: "False if a limit ended the count, so that there may be more.", type: "boolean" },
    },
    required: ["Runs", "Cursor"],
  },
  Timeline: {
    description: "A page of the timeline of a run. Its records are in the order of their start.",
    type: "object",
    properties: {
      ID: { type: "string" },
      Records: { type: "array", items: { $ref: "#/components/schemas/RunRecord" } },
      Totals: {
        description:
          "The steps of all iterations that have ended, by name. Only on the page with the end of the timeline.",
        type: "array",
        items: {
          type: "object",
          properties: {
            Name: { type: "string" },
            Count: { type: "integer" },
            Ms: { type: "integer" },
            Tokens: {
              description: "What a model has read and written, as its provider has counted it.",
              type: "object",
              properties: { Input: { type: "integer" }, Output: { type: "integer" } },
              required: ["Input", "Output"],
            },
          },
          required: ["Name", "Count", "Ms"],
        },
      },
      Missing: { description: "What the run has not kept.", type: "array", items: { enum: ["times", "steps"] } },
      Version: { description: "The `Version` of the run.", type: "integer" },
      Cursor: { type: ["string", "null"] },
    },
    required: ["ID", "Records", "Version", "Cursor"],
  },
  Stream: {
    description: "A page of a stream. It has values or batches, never both.",
    type: "object",
    properties: {
      Run: { description: "This mark tells the run from other runs with its ID. Pass it as `run`.", type: "string" },
      Values: {
        type: "array",
        items: {
          description: "A value of a stream.",
          type: "object",
          properties: {
            Offset: { type: "integer" },
            Value: { description: "Any JSON." },
            Dates: {
              description: "The strings in `Value` that were dates.",
              type: "array",
              items: {
                description: "The names and positions that lead to a part of a value.",
                type: "array",
                items: { anyOf: [{ type: "string" }, { type: "integer" }] },
              },
            },
            Step: {
              description:
                "The operation and the name of the value's step. Both are empty if the stream does not have them.",
              type: "string",
            },
            StepName: { type: "string" },
            Attempt: { description: "The values of earlier attempts of this step are void.", type: "integer" },
            Run: {
              description: "This mark tells the run from other runs that had or will have its ID.",
              type: "string",
            },
            Voids: {
              description: "Operations of steps and loops whose earlier values are void.",
              type: "array",
              items: { type: "string" },
            },
          },
          required: ["Offset", "Value", "Step", "StepName", "Attempt", "Run"],
        },
      },
      Batches: {
        type: "array",
        items: {
          description: "A batch of values that a codec hides.",
          type: "object",
          properties: {
            Offset: { description: "The offset of the first value.", type: "integer" },
            Encoded: {
              description: "A value that a codec has written.",
              type: "object",
              properties: {
                codec: { type: "string" },
                bytes: { description: "The encoded bytes, in base64.", type: "string" },
                values: {
                  description: "The keys of the large values that the hidden value names, so that a sweep keeps them.",
                  type: "array",
                  items: { type: "string" },
                },
              },
              required: ["codec", "bytes"],
            },
          },
          required: ["Offset", "Encoded"],
        },
      },
      Next: { description: "The `from` of the next request.", type: "integer" },
      More: { description: "The page is full, and more is stored.", type: "boolean" },
      Ended: { description: "The run has ended, and this is the last page.", type: "boolean" },
    },
    required: ["Run", "Values", "Next", "More", "Ended"],
  },
  Definitions: {
    type: "object",
    properties: {
      Definitions: {
        type: "array",
        items: {
          description: "One version of a workflow, or one activity of a queue.",
          type: "object",
          properties: {
            Type: { description: "The name of the workflow, or the queue of the activity.", type: "string" },
            Version: { description: "Only a workflow has a version.", type: "string" },
            Activity: { type: "string" },
            Timeout: { description: "The time for a whole run, in seconds.", type: "number" },
            Priority: { type: "integer" },
            Schema: {
              description: "The worker applies a schema, which can convert or refuse an input.",
              type: "boolean",
            },
            RequireCodec: {
              description: "The nodes refuse values for its runs that no codec has encoded.",
              type: "boolean",
            },
            Limits: {
              type: "array",
              items: {
                description: "One limit of a definition.",
                type: "object",
                properties: {
                  Kind: {
                    description: "A limit counts the runs that have not ended, or the starts in a period.",
                    enum: ["concurrency", "rate"],
                  },
                  Name: { description: "All definitions with this name share the limit.", type: "string" },
                  Value: { description: "Such as `5`, `100/15m` or `none`.", type: "string" },
                  Key: {
                    description:
                      "A field of the input, with dots for a nested one, and its value if an input lacks it. `code`: only a function of the worker or the caller can compute it.",
                    anyOf: [
                      { const: "code" },
                      {
                        type: "object",
                        properties: { Field: { type: "string" }, Default: { description: "Any JSON." } },
                        required: ["Field"],
                      },
                    ],
                  },
                  Weight: {
                    description:
                      "A field of the input, with dots for a nested one, and its value if an input lacks it. `code`: only a function of the worker or the caller can compute it.",
                    anyOf: [
                      { const: "code" },
                      {
                        type: "object",
                        properties: { Field: { type: "string" }, Default: { description: "Any JSON." } },
                        required: ["Field"],
                      },
                    ],
                  },
                  Full: {
                    description: "What a new run does at a full limit. Default: it waits.",
                    enum: ["drop", "replace"],
                  },
                  Attempts: { description: "Each attempt of the activity counts for the rate.", type: "boolean" },
                },
                required: ["Kind", "Value"],
              },
            },
            Stops: {
              description:
                "Limits that an operator has stopped, and that this definition lacks. Its runs wait there until the stop ends.",
              type: "array",
              items: {
                description: "A limit that an operator has set to 0.",
                type: "object",
                properties: {
                  Limit: { description: "The ID of the limit's state, without the namespace.", type: "string" },
                  Field: { description: "The field of the input that has the limit's key.", type: "string" },
                  Keys: { description: "Only these keys are stopped.", type: "array", items: { type: "string" } },
                },
                required: ["Limit"],
              },
            },
          },
          required: ["Type", "Limits"],
        },
      },
    },
    required: ["Definitions"],
  },
  Tasks: {
    type: "array",
    items: {
      description: "An attempt of a task, for a worker that has only HTTP.",
      type: "object",
      properties: {
        ID: { type: "string" },
        Activity: { type: "string" },
        Input: { description: "Any JSON." },
        Attempt: { type: "integer" },
        IdempotencyKey: { description: "The key is the same for all attempts.", type: "string" },
        LastDetails: { description: "The last details of the attempt before." },
        Headers: { type: "object", additionalProperties: { type: "string" } },
        Lock: { type: "string" },
        LockUntil: { type: "integer" },
        LeaseMs: {
          description: "How long the lease lasts from now, for a worker whose clock differs.",
          type: "integer",
        },
        TimeoutMs: {
          description: "The time for this attempt, and the longest time between two of its heartbeats.",
          type: "number",
        },
        HeartbeatMs: { type: "number" },
        AwaitsBegin: {
          description: "A rate keeps a place for the task until its first heartbeat says that it has begun.",
          const: true,
        },
      },
      required: [
        "ID",
        "Activity",
        "Input",
        "Attempt",
        "IdempotencyKey",
        "LastDetails",
        "Headers",
        "Lock",
        "LockUntil",
        "LeaseMs",
      ],
    },
  },
  Heartbeat: {
    description: "The response to a heartbeat.",
    type: "object",
    properties: {
      Cancelled: { description: "Nobody needs the result any more.", type: "boolean" },
      Reason: { type: "string" },
      LockUntil: { type: "integer" },
      LeaseMs: { description: "How long the lease lasts from now, for a worker whose clock differs.", type: "integer" },
    },
    required: ["Cancelled", "LockUntil", "LeaseMs"],
  },
  TaskEnd: {
    description: "A task after the end of an attempt.",
    type: "object",
    properties: {
      ID: { type: "string" },
      Status: {
        description:
          "A `pending` run waits for a worker, and a worker holds a `running` one. A `waiting` run waits for a timer, a signal, a child or a channel.",
        type: "string",
        enum: ["pending", "running", "waiting", "paused", "completed", "failed", "cancelled", "terminated"],
      },
    },
    required: ["ID", "Status"],
  },
  Told: {
    type: "object",
    properties: { ID: { type: "string" }, Inbox: { type: "string" }, Created: { type: "boolean" } },
    required: ["ID", "Inbox"],
  },
  Answered: {
    description: "`POST /run/{id}/ask`",
    type: "object",
    properties: {
      ID: { type: "string" },
      Name: { description: "The name of the request.", type: "string" },
      Data: { description: "What the code has given to `reply`." },
    },
    required: ["ID", "Name", "Data"],
  },
  Retried: {
    description: "What a retry or another repair does, or would do.",
    type: "object",
    properties: {
      ID: { type: "string" },
      DryRun: { type: "boolean" },
      Again: {
        description: "What runs again, also in the children that are retried with the run.",
        type: "array",
        items: {
          description: "A step or a child that a retry runs again.",
          type: "object",
          properties: {
            ID: { description: "The run to which the step or the child belongs.", type: "string" },
            Op: {
              description:
                "The operation is unique within the run. `3.2` is the second operation of the branch that `3` has started, and `4@17.1` the first one in iteration 17 of the loop `4`. Records that are no operations of the code have a word.",
              type: "string",
            },
            Kind: {
              type: "string",
              enum: [
                "start",
                "step",
                "sleep",
                "select",
                "message",
                "request",
                "answer",
                "call",
                "spawn",
                "close",
                "loop",
                "map",
                "cancel",
                "undo",
                "retry",
                "repair",
                "end",
              ],
            },
            Name: {
              description:
                "The step, the inbox, the workflow or `queue.activity` that is called, the channel, the cases of a select, or the repair.",
              type: "string",
            },
            Status: {
              type: "string",
              enum: [
                "running",
                "retrying",
                "waiting",
                "unread",
                "completed",
                "failed",
                "cancelled",
                "terminated",
                "refused",
              ],
            },
            Child: {
              description: "The run that was started or awaited, or that a message was sent to.",
              type: "string",
            },
            Keys: {
              description: "With the same idempotency keys, a receiver can tell that it has done the work already.",
              enum: ["same", "new"],
            },
          },
          required: ["ID", "Op", "Kind", "Status", "Keys"],
        },
      },
      MaybeAgain: {
        description: "Work that ended after the failure. It runs again only if the code did it because of the failure.",
        type: "array",
        items: {
          description: "A step or a child that a retry runs again.",
          type: "object",
          properties: {
            ID: { description: "The run to which the step or the child belongs.", type: "string" },
            Op: {
              description:
                "The operation is unique within the run. `3.2` is the second operation of the branch that `3` has started, and `4@17.1` the first one in iteration 17 of the loop `4`. Records that are no operations of the code have a word.",
              type: "string",
            },
            Kind: {
              type: "string",
              enum: [
                "start",
                "step",
                "sleep",
                "select",
                "message",
                "request",
                "answer",
                "call",
                "spawn",
                "close",
                "loop",
                "map",
                "cancel",
                "undo",
                "retry",
                "repair",
                "end",
              ],
            },
            Name: {
              description:
                "The step, the inbox, the workflow or `queue.activity` that is called, the channel, the cases of a select, or the repair.",
              type: "string",
            },
            Status: {
              type: "string",
              enum: [
                "running",
                "retrying",
                "waiting",
                "unread",
                "completed",
                "failed",
                "cancelled",
                "terminated",
                "refused",
              ],
            },
            Child: {
              description: "The run that was started or awaited, or that a message was sent to.",
              type: "string",
            },
            Keys: {
              description: "With the same idempotency keys, a receiver can tell that it has done the work already.",
              enum: ["same", "new"],
            },
          },
          required: ["ID", "Op", "Kind", "Status", "Keys"],
        },
      },
      Complete: {
        description: "False if the lists were cut, or may lack a step or a dropped signal that the run has not stored.",
        type: "boolean",
      },
      Owed: {
        description:
          "Runs that have a failed compensation. The retry only finishes that, and they end with their first error again.",
        type: "array",
        items: { type: "string" },
      },
      Settled: {
        description: "The step or the call that gets an outcome by hand, as it was before.",
        type: "object",
        properties: {
          Op: {
            description:
              "The operation is unique within the run. `3.2` is the second operation of the branch that `3` has started, and `4@17.1` the first one in iteration 17 of the loop `4`. Records that are no operations of the code have a word.",
            type: "string",
          },
          Kind: {
            type: "string",
            enum: [
              "start",
              "step",
              "sleep",
              "select",
              "message",
              "request",
              "answer",
              "call",
              "spawn",
              "close",
              "loop",
              "map",
              "cancel",
              "undo",
              "retry",
              "repair",
              "end",
            ],
          },
          Name: {
            description:
              "The step, the inbox, the workflow or `queue.activity` that is called, the channel, the cases of a select, or the repair.",
            type: "string",
          },
          Status: {
            type: "string",
            enum: [
              "running",
              "retrying",
              "waiting",
              "unread",
              "completed",
              "failed",
              "cancelled",
              "terminated",
              "refused",
            ],
          },
          Child: { description: "The run that was started or awaited, or that a message was sent to.", type: "string" },
        },
        required: ["Op", "Kind", "Status"],
      },
      Cancelled: {
        description: "The children that the repair cancels. They compensate their work before the run continues.",
        type: "array",
        items: { type: "string" },
      },
      Deleted: {
        description:
          "Children with an ID from the code that have ended with an error. The repair deletes them, because the code starts them again.",
        type: "array",
        items: { type: "string" },
      },
      Signals: {
        description: "How many signals, requests and values of channels the run gets again.",
        type: "integer",
      },
      Dropped: {
        description: "What the run has received, and does not get again.",
        type: "array",
        items: {
          description:
            "A value that a repair discards. The caller of a request gets the error `unanswered`, and a promise opens again.",
          type: "object",
          properties: {
            ID: { description: "The run that has received the value.", type: "string" },
            Op: { type: "string" },
            Kind: {
              description: "A `value` has come from a named channel.",
              enum: ["signal", "request", "promise", "value"],
            },
            Name: { description: "The name of the signal, the request or the channel.", type: "string" },
          },
          required: ["ID", "Op", "Kind"],
        },
      },
      Resumed: { description: "Only a resume has this field. It is false if the run was not paused.", type: "boolean" },
      Warnings: {
        description: "What the repair does not do, in sentences for people.",
        type: "array",
        items: { type: "string" },
      },
    },
    required: ["ID", "DryRun", "Again", "MaybeAgain", "Complete"],
  },
  Forked: {
    description: "The new run of a fork.",
    type: "object",
    properties: {
      ID: { type: "string" },
      Type: { description: "The workflow, or the queue of a task.", type: "string" },
      Status: {
        description:
          "A `pending` run waits for a worker, and a worker holds a `running` one. A `waiting` run waits for a timer, a signal, a child or a channel.",
        type: "string",
        enum: ["pending", "running", "waiting", "paused", "completed", "failed", "cancelled", "terminated"],
      },
      CodeVersion: { description: "Absent until a worker has chosen it, and if a codec hides it.", type: "string" },
      Activity: { description: "Only a task has this field.", type: "string" },
      Parent: { description: "The run that has started this one.", type: "string" },
      Labels: { type: "object", additionalProperties: { type: "string" } },
      Priority: { type: "integer" },
      CreatedAt: { type: "integer" },
      UpdatedAt: { type: "integer" },
      EndedAt: { type: "integer" },
      Version: {
        description: "The version grows with each change. Pass it as `after` to wait for the next one.",
        type: "integer",
      },
      Error: {
        $ref: "#/components/schemas/RunError",
        description: "In a list, only the beginning of `Message`, `Code` and `Class`.",
      },
      Problem: {
        description: "Why a run does not continue. A run that has ended can only have the problem `owed`.",
        type: "object",
        properties: {
          Code: {
            type: "string",
            enum: [
              "retrying",
              "no_worker",
              "no_version",
              "code_changed",
              "bug",
              "too_large",
              "out_of_attempts",
              "given_back",
              "refused",
              "owed",
              "stuck",
            ],
          },
          Message: { description: "One or two sentences for people.", type: "string" },
          Since: { type: "integer" },
          Op: {
            description:
              "The step that is retried or whose result is too large, the operation at which the code has changed, or the wait that is stuck.",
            type: "string",
          },
          NextAt: { description: "When the next attempt of the step is due.", type: "integer" },
          Attempt: {
            description:
              "The number of the next or running attempt, and that of the last one. Both are absent if no limit is known.",
            type: "integer",
          },
          AttemptsMax: { type: "integer" },
        },
        required: ["Code", "Message", "Since"],
      },
      Limit: { $ref: "#/components/schemas/RunLimit" },
      PausedReason: { type: "string" },
      Codec: { description: "The codec that hides the data of this run from the nodes.", type: "string" },
      Input: { description: "Absent if it is `undefined`, or was not kept." },
      Output: { description: "Any JSON." },
      Vars: { type: "object", additionalProperties: { description: "Any JSON." } },
      Loops: {
        description:
          "The loop state with which the current iteration of each open loop has begun, by the operation of the loop.",
        type: "object",
        additionalProperties: { description: "Any JSON." },
      },
      ForkOf: { description: "The run that this one was forked from.", type: "string" },
      Worker: { description: "The worker that holds the run now.", type: "string" },
      Streams: {
        description: "How many values each of its streams has.",
        type: "object",
        additionalProperties: { type: "integer" },
      },
      Unread: {
        description: "For a run that has ended, how many signals of each name it has not read.",
        type: "object",
        additionalProperties: { type: "integer" },
      },
      Now: {
        description: "Its open steps and waits.",
        type: "array",
        items: { $ref: "#/components/schemas/RunRecord" },
      },
      Warnings: {
        description:
          "The promises of the fork whose IDs nobody may know. Only the request that starts the fork gets them.",
        type: "array",
        items: { type: "string" },
      },
    },
    required: ["ID", "Type", "Status", "CreatedAt", "UpdatedAt", "Version", "Now"],
  },
  RunsChanged: {
    description: "One page of an action by filter. Repeat the request with the cursor until it is null.",
    type: "object",
    properties: {
      DryRun: { type: "boolean" },
      Changed: { description: "The runs that were changed, or would be.", type: "array", items: { type: "string" } },
      Refused: {
        description: "Runs that pass the filter, and that the action has refused.",
        type: "array",
        items: {
          type: "object",
          properties: { ID: { type: "string" }, Error: { $ref: "#/components/schemas/RunError" } },
          required: ["ID", "Error"],
        },
      },
      Cursor: { type: ["string", "null"] },
    },
    required: ["DryRun", "Changed", "Refused", "Cursor"],
  },
  ValueStore: {
    description: "The response of `GET /value`.",
    type: "object",
    properties: { HasStore: { description: "The node has `--values-to`.", type: "boolean" } },
    required: ["HasStore"],
  },
  Sweep: {
    description:
      "The response of `POST /value/sweep`. It counts only the values that this cluster has stored or takes over.",
    type: "object",
    properties: {
      Needed: {
        description: "Values that a record names.",
        type: "object",
        properties: { Count: { type: "integer" }, Bytes: { type: "integer" } },
        required: ["Count", "Bytes"],
      },
      Unneeded: {
        description: "Values that no record names, and that are kept for now.",
        type: "object",
        properties: { Count: { type: "integer" }, Bytes: { type: "integer" } },
        required: ["Count", "Bytes"],
      },
      Deleted: {
        description: "The values that were deleted. With `dryRun`, those that would be.",
        type: "object",
        properties: { Count: { type: "integer" }, Bytes: { type: "integer" } },
        required: ["Count", "Bytes"],
      },
      KeepMs: {
        description:
          "How long an unneeded value is kept: `--values-keep`, or the reach of the continuous backup if that is longer.",
        type: "integer",
      },
      Delayed: { description: "Why deletions are delayed, if they are.", type: "string" },
    },
    required: ["Needed", "Unneeded", "Deleted", "KeepMs"],
  },
  ValueKey: {
    description: "The response of `PUT /value/{sha256}`.",
    type: "object",
    properties: { Key: { type: "string" } },
    required: ["Key"],
  },
  ValueBytes: { type: "string", contentMediaType: "application/octet-stream" },
};
