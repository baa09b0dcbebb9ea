/**
 * The rules of the routes for inspection and for the cluster. Each string is a line of Markdown.
 */

export const clusterRules = {
  "GET /state/{id}/why": [
    'A take is a wait with `Op: "take"`. It has the `Limit` in whose queue it stands, its `Place` among the first 10,000, and up to 10 holders as `Partners`.',
    "",
    "slct does not know the code of a workflow, so it infers who could unblock a waiting case. Responses list these states as `Partners`, and `Because` gives the evidence. slct uses the first row that finds any partner.",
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
    "Some cases are marked `Routine`, and the diagnostics ignore them: a run that listens for its cancellation, an idle object, and the states below `slct.limit/`. A wait at a limit is never an orphan. It is part of a deadlock if at most ten runs without weights hold the limit, and all of them wait too.",
    "",
    "These rules hold for all routes of inspection:",
    "",
    "- One request follows 2,000 links between states, looks at 1,000 cases of a state, and reads about 40,000 records. `Complete: false` says that it has left something out.",
    "- A response is not a snapshot, because other requests run meanwhile. `/waiters` begins again if the waiter at its cursor has left the queue.",
    "- A node runs 64 inspections at once, and refuses more with 503 `overloaded`.",
    "- With `consistency=stale`, a node caches a response for 1,000 times as long as it took to compute, and at most for a minute. Use that for views that refresh themselves.",
    '- A token needs the right to read the state, the channel or the prefix. Other states appear as `{"Kind":"hidden"}`, other channels are left out, and the search stops at both.',
  ],
  "GET /state/{id}/history": [
    "The changes are replicated, survive crashes, and are deleted with the state.",
    "",
    "| `Kind` | further fields |",
    "|---|---|",
    "| `created`, `spawned` | `Other` is the parent, or the child. |",
    "| `sent`, `received`, `closed` | `Select`, `Chan`, and the partner as `Other`. A send into a buffer has no `Other`. |",
    "| `time`, `default` | `Select` |",
    "| `handed_out` | The state was delivered. `Worker` is the header `Slct-Worker` (up to 128 bytes), the address of the client, or `callback`. |",
    "| `error`, `paused` | `Reason` has up to 200 characters. An error is a failed callback or an expired lease. |",
    "| `taken`, `dropped`, `replaced` | `Select` names the take that had this result. |",
    "| `put_back`, `changed`, `released`, `resumed`, `done`, `failed` | None. `put_back` is a commit. |",
  ],
  "GET /channel/{chan}/traffic": [
    "A channel with a buffer stores its last sender and receiver, and they survive crashes. All other traffic is only in the memory of each node, for the 1,000 to 2,000 channels that were used last. A restart can lose it, so `KnownSince` says since when it is complete.",
  ],
  "GET /findings": [
    "The kinds of findings are in docs/reference/problems.md. The node examines at most 250 states of each status for a page. A page of findings begins with missing workers and versions, and released runs. Failed compensations, the newest failed and paused states, retrying steps, full channels and the longest waits follow. Of the pending runs of a type, the node examines the 20 oldest and the 20 newest.",
  ],
  "GET /waits": ["The node examines at most 250 states of each status for a page, so add up the groups of all pages."],
  "GET /cluster": [
    "The response shows each node as the responding node saw it `LagMs` ago. You can retry all routes of the cluster. While one change of the nodes is not committed, another one gets 409 `busy`.",
  ],
  "POST /cluster/members": [
    "You get 409 `exists` if the node has other addresses, or if its ID was removed earlier. Above 64 nodes you get 400 `too_many`.",
  ],
  "DELETE /cluster/members/{node}": [
    "You get 409 `busy` for the last voter, and 409 `not_ready` if the remaining reachable nodes are not a majority.",
  ],
  "POST /cluster/transfer": ["You get 409 `not_ready` if the node does not vote, or does not take over in time."],
  "GET /cluster/backup": ["You get 503 `overloaded` while the node makes two other backups."],
  "GET /healthz": [
    "A change is faster at the leader, because a follower has to forward it. The leader responds to `/healthz` with `Slct-Leader: free`, or with `busy` if it wants no more clients. A TypeScript client that sends 20 changes per second or more checks that every 5 seconds, and uses a free leader.",
  ],
};
