/**
 * Rules of options that do not fit one cell of their table. docs/configuration.md prints them below that table.
 */
import type { OptionName } from "./options.ts";

const list = (...items: readonly string[]) => items.map((item) => `- ${item}`).join("\n");

/** The notes of each option, in Markdown. Each string is a paragraph or a list. */
export const notes: { readonly [Name in OptionName]?: readonly string[] } = {
  dataDir: [
    "The directory holds these parts:",
    list(
      "`store/` has about the size of a backup, or twice that if large records are often replaced.",
      "`log/` has `--log-tail-bytes`, plus the entries that the records, the continuous backup or a new member still need. On a disk below 1 GiB, set `--log-segment-bytes` to 1 or 2 MiB.",
      "A backup or a snapshot that is being sent takes up to 128 MiB, plus what is deleted meanwhile. Without hard links, it also needs a copy of all records below 1 KiB.",
      "`store.damaged/` has the old records until a repair has finished.",
    ),
  ],
  members: [
    "This option founds the cluster at the first start, and adds no node later. To begin with one node and add others later, let it name the node itself, so that the others can reach it.",
    "To correct an address, change the option on every node and restart them. Once you have added or removed a member, use [`slct member move`](operations.md#move-a-node-or-the-leadership) instead.",
  ],
  allowHost: [
    "These names are always allowed:",
    list(
      "IP addresses, `localhost`, and the names of the members;",
      "every name in a request with a valid token, and for `/healthz` and `/readyz`;",
      "every name over HTTPS, if a proxy terminates TLS and sends `X-Forwarded-For`, `Forwarded` or `Via`.",
    ),
  ],
  tokensFile: [
    "Each line has the name of a token, its SHA-256 hash and its rights, as [`slct token new`](reference/commands.md#slct-token-new) prints them. A comment begins with `#`, on its own line or after the hash. Lines with the same name share their limits. Lines that begin with `oidc:` or `group:` set up the [sign-in](sign-in.md) of people.",
    "Lists, polls and events need a `prefix=` that the token covers. `/healthz` and `/readyz` need no token. Responses leave out the names that the token may not read, such as the `Owners` of a shared channel. The log line of a change has the name of the token, the address, the path and the log index.",
    "If the file cannot be read or parsed, the node exits with 78 at its start. [Files that change](security.md#files-that-change) has the rules for a running node. All files of a node can be Kubernetes secrets or systemd credentials.",
    "A file with a mistake in the rights of a token is used, so that a removed token stops working in any case. The node raises `bad_file` and logs the line, and `slct check` refuses the file. A mistake is a word that is probably not meant as a prefix, such as `Read`, `--read`, `rate=1k`, a comment, or a word with quotes or commas. The token gets the narrower right: for example, it can only read the prefixes after `--read`. If you do mean such a prefix, percent-encode it.",
    "When a token loses a right, its leases last until their time. Its open requests end in these ways:",
    list(
      "A waiting poll, receive, send, select or read gets 401 or 403. A value that has already left its channel is still delivered.",
      "A `PUT` or `PATCH` with `wait` has taken effect. Its response has no state, or is 401 or 403.",
      "An event stream ends with the event `error`. The node also ends a session and a backup.",
      "The node closes the transfer of a large value if the token is removed.",
      "A callback that the token has set fails without a call, until a token of that name may write the state again. `LastError` says why.",
    ),
  ],
  tlsCert: [
    "With a certificate that is empty, expired or not yet valid, the node starts and raises the alarm `bad_file`.",
    "A node checks the certificate of each node to which it forwards a request of a session. That certificate must have the name or the address that `--members` gives. For a private authority, put `NODE_EXTRA_CA_CERTS` into the environment of the nodes.",
    "Once a node has had a session, it also serves its whole API without TLS at a free port of 127.0.0.1, for its host. Tokens apply there too.",
  ],
  retentionMs: ["Later, use [`slct config set retention`](#settings-of-the-cluster)."],
  backupTo: [
    "A leader that is stopped first uploads its last entries, for at most two seconds. It uploads a snapshot of all records once a day, or earlier when the log since the last snapshot is larger than both that snapshot and 16 MiB.",
    "The leader copies each large value before the entry that refers to it. If a copy fails or takes more than five seconds, the log continues, and the backup counts as behind until the value has followed.",
    "The alarm `backup_behind` begins at 30 seconds, or at twice the interval if that is longer. A failure to delete old objects raises no alarm, but `slct status` shows it in the line of the backup.",
    "A cluster that was not restored logs `backup.others` when it begins its backup next to another one. If that cluster should have had the data, stop it, empty its directory, and restore.",
  ],
  backupKeyFile: [
    "The node encrypts each object with AES-256-GCM, including its copies of large values. The names and sizes of the objects stay visible. Objects from before you added a key stay readable until they expire.",
    "The file has one key on each line. The first one encrypts, and all decrypt. To change the key:",
    [
      "1. Add the new key as the second line on every node, and restart them.",
      "2. Move it to the first line, and restart them again. The leader uploads a new snapshot, and copies the large values again.",
      "3. Remove the old key when `--backup-keep` has passed.",
    ].join("\n"),
    "A node without this option reads the file that the setting `backup-key-file` names. If it cannot, it raises `settings_differ`, and another member makes the backup. So a forgotten option exposes no data. Members with different keys raise `stores_differ`.",
  ],
  backupKeep: ["The newest snapshot always stays."],
  valuesTo: [
    "The values are stored below `<cluster ID>/values/`. Only a codec encrypts them there. If the store fails, the node logs `values.failed` once.",
    "[Change the store](backup.md#change-the-store) with `slct config set values-to`.",
  ],
  valuesKeep: [
    "A file of `slct backup` has its own copies. Only a file without values needs this time to be its age plus two days.",
  ],
  hostSessions: [
    "The host acts with the token of each worker, and has no rights itself. All tokens share its sessions and its memory.",
    "The log line `session_ended` has `worker`, `reason`, and one of these codes. The worker usually gets the same code and reason.",
    list(
      "`stopped`, `closed`: The worker has stopped, or its connection was closed.",
      "`no_leader`: The node drains or stops, or has not been ready for 3 seconds. Until it is ready, new sessions get 503.",
      "`timeout`: The worker has not replied, or has not read its messages, for 10 seconds.",
      "`bad_request`: The worker has sent a message that belongs to no question. A wrong command pauses only its run.",
      "`exists`: A worker with the same name and token has opened another session.",
      "`unauthorized`, `forbidden`: The token was removed, or has lost the right to its workflows.",
      "`overloaded`: The host has too little memory.",
      "`internal`: The thread has failed. The log line `host_lost` has the error.",
    ),
    "Each URL of `--members` must lead to its own node, and not to a balancer. A node that cannot forward a request of a session within 10 seconds logs `session_relay`.",
    "Watch for `slct_host_sessions` near this option, for any increase of `slct_host_restarts_total`, and for codes other than `stopped`, `closed` and `no_leader` in `slct_host_sessions_ended_total`. If you change this option or `--host-memory`, change its value in the alerts too.",
  ],
  hostMemory: [
    "`--max-old-space-size` limits only the main thread of the node, so give a container room for both. The size of a run is about the length of its JSON.",
    list(
      "The runs of all sessions get a quarter of this heap (`slct_host_held_bytes`). Beyond that, the host drops waiting runs of the largest session, and replays them when they wake. If that is not enough, the session ends.",
      "One run gets an eighth. A larger one is paused with `too_large`, and the host stops reading a stored run at this size.",
      "A request above 64 KiB gets 503 if the heap would be more than 60 % full with it, and its session ends. So `slct_host_heap_bytes` should not stay above half.",
    ),
    "If the heap still fills up, or the thread fails or hangs for 10 seconds (up to 40 on a busy machine), all sessions of that node end. The node continues, and the next session starts a new thread.",
    "Large values do not count, because the worker transfers them. The host downloads one only if a limit, a batch, a debounce or a schedule needs it, and only up to 4 MiB. A larger event of a batch stays a reference within the list of events, and only a workflow that runs through a host can read it there.",
  ],
};
