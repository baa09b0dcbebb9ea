/**
 * Schemas of the answers of docs/api/inspection.md. Their types: protocol/inspection.ts.
 */
import { cursor, list, maybe, ms, status, text, whole, yes } from "../contract.js";
import { Type } from "../schema.js";
import { problemCode } from "./runs.js";

const side = Type.Enum(["recv", "send"]);
const textOrNull = Type.Union([text, Type.Null()]);
const Because = Type.Enum(["process", "holder", "earlier", "owner", "name", "similar"]);
const Party = Type.Object({ Kind: Type.Enum(["state", "request", "hidden"]), ID: maybe(text), Status: maybe(status) });
const Partners = list(Type.Object({ ...Party.properties, Because, At: maybe(ms), Count: maybe(whole) }));
const Links = list(Type.Object({ ID: text, Op: side, Chan: text, For: text, Because }));

const Wait = Type.Object({
  Select: text,
  Case: whole,
  Op: Type.Enum(["recv", "send", "time"]),
  Chan: maybe(textOrNull),
  At: maybe(ms),
  Since: maybe(ms),
  Place: maybe(whole),
  Of: maybe(whole),
  Buffer: maybe(whole),
  Routine: maybe(yes),
  Partners,
});

const Finding = Type.Object({
  Kind: Type.Enum([
    ...(["circle", "orphan", "full", "failed"] as const),
    ...(["no_worker", "no_version", "code_changed", "too_large", "retrying", "given_back", "owed"] as const),
  ]),
  Since: ms,
  Members: list(text),
  Chan: maybe(text),
  Links: maybe(Links),
  Until: maybe(ms),
  Error: maybe(text),
  Problem: maybe(problemCode),
});

const Change = Type.Object({
  Kind: Type.Enum([
    ...(["created", "spawned", "sent", "received", "closed", "time", "default", "handed_out"] as const),
    ...(["put_back", "changed", "released", "error", "paused", "resumed", "done", "failed"] as const),
  ]),
  At: ms,
  Index: whole,
  Select: maybe(text),
  Chan: maybe(text),
  Other: maybe(Party),
  Worker: maybe(text),
  Reason: maybe(text),
});

const Group = Type.Object({
  States: text,
  Op: side,
  Chans: text,
  Count: whole,
  Oldest: text,
  Since: ms,
  UsualMs: maybe(whole),
  Partners,
});

const Timer = Type.Object({
  At: ms,
  Kind: Type.Enum(["time", "notBefore", "lease", "delay"]),
  ID: text,
  Select: maybe(text),
});

const Worker = Type.Object({
  Name: text,
  LastPollAt: ms,
  Active: yes,
  Types: list(Type.Object({ Type: text, Serves: maybe(list(text)) })),
  Leases: whole,
});

const Queue = Type.Object({ Type: text, Pending: whole, OldestPendingAt: maybe(ms), Running: whole, Workers: whole });

export const inspectionSchemas = {
  Why: Type.Object({
    ID: text,
    Status: status,
    Since: ms,
    Attempt: whole,
    Worker: maybe(text),
    LeaseUntil: maybe(ms),
    DelayedUntil: maybe(ms),
    Callback: maybe(text),
    PausedReason: maybe(text),
    LastError: maybe(text),
    Waits: list(Wait),
    Links,
    Circle: maybe(Finding),
    KnownSince: ms,
    Complete: yes,
  }),
  History: Type.Object({ ID: text, Changes: list(Change), Total: whole, Cursor: cursor }),
  Traffic: Type.Object({
    Chan: text,
    Senders: Partners,
    Receivers: Partners,
    HandOvers: list(Type.Object({ At: ms, From: maybe(Party), To: Party, WaitedMs: whole })),
    Minutes: list(Type.Object({ At: ms, Sent: whole, Received: whole })),
    KnownSince: ms,
  }),
  Waiters: Type.Object({ Waiters: list(Type.Object({ Op: side, Who: Party, Since: ms })), Cursor: cursor }),
  Values: Type.Object({ Values: list(Type.Object({ Text: text, Bytes: whole, From: maybe(Party) })), Cursor: cursor }),
  Findings: Type.Object({ Findings: list(Finding), KnownSince: ms, Complete: yes, Cursor: cursor }),
  Groups: Type.Object({ Groups: list(Group), Complete: yes, Cursor: cursor }),
  Timers: Type.Object({ Timers: list(Timer), Cursor: cursor }),
  Workers: Type.Object({ Workers: list(Worker), KnownSince: ms, Complete: yes }),
  Queues: Type.Object({ Queues: list(Queue), KnownSince: ms, Complete: yes }),
  Token: Type.Object({ Name: textOrNull, Read: list(text), Write: list(text), Metrics: yes, Admin: yes }),
};
