/**
 * The rules that all routes share, besides those of docs/api/rules.md. Each string is a line of Markdown.
 */

export const commonRules = [
  "A body without any known field gets 400 `bad_request`. You can send back the fields of a response.",
  "",
  "In a query, `+` means a space, so write `%2B` for a plus. The exception is a `+` before a digit at the beginning of a value: `prefix=+49` finds `+49170`.",
  "",
  "| header | meaning |",
  "|---|---|",
  '| `If-Match: "12"` | Changes a state only if it has this `Version`. Otherwise you get 412 `version_mismatch`. |',
  "| `If-Match: *`, `If-None-Match: *` | Changes the state only if it exists, or only if it does not. Otherwise you get 412, or the usual error. |",
  "| `Slct-Min-Index: n` | Waits until the node has applied the log index `n`, for runs, states, channels and events. You get 504 if that takes too long. |",
  "| `Slct-Forms: 1` | On the routes for runs, streams and activities, values have the forms of docs/api/values.md. |",
  "| `Slct-Index`, `Slct-Cluster-Version`, in every response | The log index that the node had applied, and the cluster version. |",
  "| `Slct-Restore`, in every response of a restored cluster | The last index of the backup, `-`, and a mark of this restore. If it changes, drop what you remember, including log indexes. |",
  "| `Slct-Warning`, in a response | `soft-limit` means that the body was larger than 1 MiB. `ignored Selects.Note` names an unknown field. |",
  "",
  "Each response that slct remembers for a `Request-Id` takes disk space on every node. To save it for a checkpoint, send `If-Match` and no ID. The state then accepts a retry of its last change, and refuses a late copy of an earlier one. If a result has raised the version, you get 412: send the checkpoint again with an ID. In the TypeScript client, pass `{ ifVersion, idempotent: true }`.",
  "",
  "Parsed runs and bodies above about 8 KiB share a fifth of the node's heap. A request waits for room, and gets 503 `overloaded` after 10 s. So does a read with a response above 64 KiB while clients have 256 MiB of unread responses. A client that reads nothing of such a response for 60 s loses its connection.",
];
