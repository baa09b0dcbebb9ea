/**
 * An example of each request body, for /openapi.json. Tests send them all.
 */
import type { BodyName } from "../../../api/contract.ts";

/** Waits for a payment, for at most a day. */
const Selects = [
  {
    ID: "1",
    Cases: [
      { Op: 1, Chan: "paid/17" },
      { Op: 3, After: "1 day" },
    ],
  },
];

export const examples: Readonly<Partial<Record<BodyName, object>>> = {
  PutBody: { Data: { step: "wait for payment" }, Selects },
  StartBody: { Input: { total: 30 }, Labels: { tenant: "acme" }, Timeout: "7 days" },
  AskBody: { Name: "changePlan", Data: "pro" },
  TellBody: { Inbox: "approve", Data: { yes: true } },
  CancelBody: { Reason: "the customer has called" },
  TerminateBody: { Reason: "its code is gone" },
  ResetBody: { From: "charge", DryRun: true },
  RetryRunBody: { DryRun: true },
  SettleBody: { Step: "charge", Value: { receipt: "R-7" }, Reason: "paid by phone", DryRun: true },
  ResumeRunBody: { Reason: "the fix is deployed" },
  TellRunsBody: { Type: "order", Labels: { customer: "7" }, Inbox: "blocked", Data: true, DryRun: true },
  ForkBody: { ID: "18" },
  PreviewForkBody: { ID: "18" },
  EndRunsBody: { Type: "order", Labels: { tenant: "acme" }, Status: "paused", DryRun: true },
  RetryRunsBody: { Type: "order", DryRun: true },
  HeartbeatBody: { Lock: "17-4f1c", Details: { page: 3 } },
  CompleteBody: { Lock: "17-4f1c", Output: "the text of the page" },
  FailBody: { Lock: "17-4f1c", Error: { Message: "the scanner is busy", Code: "busy" }, RetryAfter: "30s" },
  ReleaseBody: { Lock: "17-4f1c" },
  PatchBody: { Data: { step: "ship" }, Add: [{ ID: "2", Cases: [{ Op: 1, Chan: "shipped/17" }] }] },
  LockBody: { For: "1m" },
  PauseBody: { Reason: "the shop is closed" },
  ResumeAllBody: { Prefix: "order-", Limit: 100 },
  BufferBody: { Buffer: 10 },
  CloseBody: { Value: "over" },
  SendBody: { Data: { amount: 30 } },
  MemberBody: { ID: "n4", Peer: "10.0.0.4:7001", API: "http://10.0.0.4:8081" },
  AddressBody: { Peer: "10.0.0.4:7001", API: "http://10.0.0.4:8081" },
  LinesBody: { Requests: [{ Method: "GET", Path: "/state/order-18" }] },
  BatchBody: { Requests: [{ Method: "PUT", Path: "/state/order-18", Body: { Selects } }] },
  TransferBody: { To: "n2" },
  PlainSelectBody: { Cases: [{ Op: 1, Chan: "jobs" }, { Op: 4 }] },
};
