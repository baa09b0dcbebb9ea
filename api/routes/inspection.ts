/**
 * The routes that explain what states wait for, and what happens at channels.
 */
import { getSignIn, getToken, inspect } from "../handlers/inspection.ts";
import { page, read, type Rows } from "./route.ts";

export const inspectionRoutes: Rows = {
  "GET /state/{id}/why": {
    right: "names",
    handler: inspect("why"),
    summary: "Explain what a state waits for, who could unblock it, and whether it is in a deadlock.",
    parameters: ["id", ...read],
    responses: { 200: "Why" },
    errors: ["not_found"],
    description: [
      "slct does not know the code of a workflow, so it infers who could unblock a waiting case. It lists as `Partners` those of the first row that finds any. For a take, it counts the first 10,000 of the queue.",
      "",
      "| `Because` | evidence |",
      "|---|---|",
      "| `process` | The channel carries the result of the partner, or the messages for a keyed object. |",
      "| `earlier` | The partner has used the other side of the channel. |",
      "| `holder` | The channel is a promise or a private channel, and its run has passed it to the partner. Or the case waits at a limit, and the partner is one of the first ten runs that hold it. |",
      "| `owner` | The partner owns the channel. |",
      "| `name` | The name of the channel begins or ends with the ID of the partner, as in `ledger/booked` or `from-ledger`. |",
      "| `similar` | The partner has served channels with similar names, such as `paid-*`. This never counts for a deadlock. |",
      "",
      "The diagnostics ignore cases that are `Routine`. A wait at a limit is never an orphan. It is part of a deadlock if at most ten runs without weights hold the limit, and all of them wait too.",
      "",
      "These rules hold for all routes of inspection:",
      "",
      "- One request follows 2,000 links between states, looks at 1,000 cases of a state, and reads about 40,000 records. `Complete: false` says that it has left something out.",
      "- A response is not a snapshot, because other requests run meanwhile. `/waiters` begins again if the waiter at its cursor has left the queue.",
      "- A node runs 64 inspections at once, and refuses more with 503 `overloaded`.",
      "- With `consistency=stale`, a node caches a response for 1,000 times as long as it took to compute, and at most for a minute. Use that for views that refresh themselves.",
      '- A token needs the right to read the state, the channel or the prefix. Other states appear as `{"Kind":"hidden"}`, other channels are left out, and the search stops at both.',
    ],
  },
  "GET /state/{id}/history": {
    right: "names",
    handler: inspect("history"),
    summary: "List the last 100 changes of a state, the newest first.",
    parameters: ["id", "cursor", "limit", ...read],
    responses: { 200: "History" },
    errors: ["not_found"],
    description: [
      "The changes are replicated, survive crashes, and are deleted with the state.",
      "",
      "`Other` is the parent, the child, or the partner of a send or a receive. `handed_out` is a delivery, whose `Worker` has up to 128 bytes. `put_back` is a commit, and `changed` a checkpoint or an amendment, but the checkpoints of a run are not listed. `error` is a failed callback or an expired lease. `Reason` has up to 200 characters.",
    ],
  },
  "GET /state/{id}/use": {
    right: "names",
    handler: inspect("use"),
    summary: "Read who uses a limit and who waits at it, for each key. GET /limit?use=true has the ID of each limit.",
    parameters: ["id", "limitKey", "limit", ...read],
    responses: { 200: "Use" },
  },
  "GET /channel/{chan}/traffic": {
    right: "names",
    handler: inspect("traffic"),
    summary:
      "Read the last 8 senders and receivers of a channel, its last 50 transfers, and counts for its last 60 busy minutes.",
    parameters: ["chan", ...read],
    responses: { 200: "Traffic" },
    description: [
      "A channel with a buffer stores its last sender and receiver, and they survive crashes. All other traffic is only in the memory of each node, for the 1,000 to 2,000 channels that were used last. A restart can lose it, so `KnownSince` says since when it is complete.",
    ],
  },
  "GET /channel/{chan}/waiters": {
    right: "names",
    handler: inspect("waiters"),
    summary: "List the senders and then the receivers that wait at a channel, in their order.",
    parameters: ["chan", "cursor", "limit", ...read],
    responses: { 200: "Waiters" },
  },
  "GET /channel/{chan}/values": {
    right: "names",
    handler: inspect("values"),
    summary: "List the values in the buffer, in their order: the first 1,024 bytes of each, and its sender.",
    parameters: ["chan", "cursor", "limit", ...read],
    responses: { 200: "Values" },
  },
  "GET /findings": {
    right: "names",
    handler: inspect("findings"),
    summary: "List deadlocks, waits that nobody serves, full buffers, failed states, and runs that have a problem.",
    parameters: [...page, "older"],
    responses: { 200: "Findings" },
    description: [
      "The kinds of findings are in docs/reference/problems.md. The node examines at most 250 states of each status for a page. Of the pending runs of a type, the node examines the 20 oldest and the 20 newest.",
    ],
  },
  "GET /waits": {
    right: "names",
    handler: inspect("groups"),
    summary: "List the waiting cases in groups of similar channel names, with their counts and usual waits.",
    parameters: [...page],
    responses: { 200: "Groups" },
    description: ["The node examines at most 250 states of each status for a page, so add up the groups of all pages."],
  },
  "GET /timers": {
    right: "names",
    handler: inspect("timers"),
    summary: "List timers, NotBefore times, and the ends of leases and delays, the next one first.",
    parameters: [...page],
    responses: { 200: "Timers" },
  },
  "GET /limits": {
    right: "names",
    handler: inspect("limits"),
    summary: "List the limits that programs have created for their takes.",
    parameters: [...page],
    responses: { 200: "TakeLimits" },
  },
  "GET /namespaces": {
    right: "names",
    handler: inspect("namespaces"),
    summary: "List up to 1,000 namespaces that have runs or other states.",
    parameters: ["prefix", ...read],
    responses: { 200: "Namespaces" },
  },
  "GET /token": {
    right: "token",
    handler: getToken,
    summary:
      "Read the name and the rights of your token. The header Slct-Cluster-Id names the cluster, Slct-Retention-Ms has its retention time, and Slct-Former-Retention-Ms the shortest one before.",
    responses: { 200: "Token" },
  },
  "GET /sign-in": {
    right: "open",
    handler: getSignIn,
    summary: "Read the issuer and the client with which people sign in.",
    responses: { 200: "SignIn" },
    description: ["Send the ID token of that client as `Authorization: Bearer`. docs/sign-in.md has the rules."],
  },
};
