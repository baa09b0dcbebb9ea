/**
 * Rules for `--help` that do not fit the one line of a description. docs/reference/commands.md shows them too.
 */

const byFilter =
  "A filter needs --type or --prefix. In a terminal, the command counts the matching runs and asks before it changes them. In a script it does not ask. The change is not atomic, and prints its progress. If it is interrupted, repeat it within a day with the --request-id and --cursor that it has printed last, and each run is changed once.";
const repeatRepair =
  "If the command gets no response, it prints a --request-id. Repeat it with that ID, and the repair takes effect once.";
const needsWorker =
  "A worker executes this change. If none does so within 30 seconds, the command exits with 75, and the change takes effect when a worker starts.";
const needsAdmin = "If the cluster has tokens, this needs an admin token.";
const machines =
  "A machine such as n4=10.0.0.4 uses port 7001 for the other nodes, and port 8081 for the API. For other ports, write n4=10.0.0.4:7002=http://10.0.0.4:8082.";
const limitNames =
  "A colon in the name never stands for a namespace: use --namespace. The token needs the right to write `slct.limit/`.";
const forced = "--force works only if the refusal names it, and only for IDs that you give as arguments.";
const inPipes =
  "If a node dies, the command continues at another endpoint. It waits up to ten minutes for a cluster that is down, but only five seconds if no node responds at its start. --wait limits the wait for each value.";
const workersOfPolls = "A node remembers polls for five minutes, and forgets them when it restarts.";

/** Notes of several commands, by their titles. The reference prints each once, and links to it. */
export const sharedNotes: Readonly<Record<string, string>> = {
  "Changes by filter": byFilter,
  "Repeated repairs": repeatRepair,
  "Changes of schedules": needsWorker,
  "Names of limits": limitNames,
  Outages: inPipes,
  "Addresses of machines": machines,
};

/** Rules of all commands. Only the reference prints them, so that the help stays short. */
export const generalNotes: readonly string[] = [
  "A token is the first line of its file, so you can save the output of `slct token new` as it is. If you name endpoints, the command uses the token of a context only if you also give --context.",
  "The argument - reads names from the standard input. It ignores blank lines, and white space around a name unless a name with exactly these spaces exists.",
  "With --watch, a command looks once a second, and prints its result again when it changes. A list then has at most 1,000 rows, unless you set --limit.",
  "Warnings of the service go to the standard error, and do not change the exit code. Only terminals get colours, and `NO_COLOR=1` turns them off.",
  "The default export of the module of --codec is a codec, or a list of codecs. `run ask` and the repairs need it for an encoded run. Without it, `run start` and `run tell` store their values as plain JSON, unless the workflow refuses that.",
];

/** The notes in the help of each command, by the words of the command. Each string is a paragraph. */
export const notes: Readonly<Record<string, readonly string[]>> = {
  "slct dev": [
    "Flags that are not listed here go to the nodes: see `slct serve --help`.",
    "With --demo, the variable BROWSER names the browser to open, or `none`. With --test, the default is a free port.",
  ],
  "slct console": [
    "For the folder of an embedded node, the command opens no browser. It prints a link that signs you in until the node restarts, and keeps the node running until Ctrl-C.",
  ],
  "slct run start": [
    "If a run with this --id exists, the exit code is 0 for the same input, and 73 for another one. If the command gets no response, it prints the key to repeat it with.",
    "With --file, the input can be a large value if the nodes have a store.",
  ],
  "slct run tell": [byFilter],
  "slct run ask": [
    "The exit code is 65 if the value does not fit the schema, and 73 if the run, its branch or its loop iteration has ended without a reply.",
    "The exit code is 75 if the time is over. If the command then prints a --request-id, the run may have taken the request: repeat the command with that ID to get the reply. Otherwise the request has no effect.",
  ],
  "slct run result": ["The command prints the whole result, with bytes as base64."],
  "slct run stream": [
    "Strings are printed as running text, and other values as lines of JSON. With -o json, each value has a line with its offset, step and attempt. The standard error reports when a retry supersedes printed values.",
  ],
  "slct run ls": [
    "An `open` run has not ended. An `owed` run has ended with a failed compensation. --counts also counts states that are not runs.",
  ],
  "slct run show": [
    "The command reads the timelines of up to 20 children, or of 100 with --children.",
    "`Time` counts each moment once. It is work if a step of the run or of an awaited child was executing, and queue time if one of them waited for a worker.",
    "A timeline is not a complete history. A step keeps its first and its last four failed attempts, with 200 characters of each error. A loop keeps up to 20 records of its finished iterations, without values, and totals for 20 step names. A loop with more than two steps a second shows only the last one, and a keyed object keeps none.",
    "An error keeps 4 causes, 8 frames for each, and about 1,024 characters of frames in all. Earlier attempts keep no frames. With a codec, only the worker's log has the file and the line of a pause.",
    "If the name of an inbox, a limit or a key has a slash or more than 48 bytes, the service stores a fingerprint of 32 hex digits in its place. You see it for a run whose codec you lack, and in lists of channels and states. `slct run tell` and `slct limit set --key` accept both.",
  ],
  "slct run check": [
    "The command only reads, and executes no step. The module exports `workflows`, and must not start a worker. docs/sdk/changing-code.md explains the verdicts.",
    "It also replays the last 1,000 failed runs. It cannot see finished loop iterations, completed runs that keep only their result, a first step that has only just begun, or a version check that no replay reaches.",
    "Messages show a wait by its channels: `order/17/~in/vote` is the signal `vote` of that run, and `order/17/~in/?raise` is its request `raise`.",
  ],
  "slct run export": [
    "The token needs only the right to read. If it covers only some runs, name them with --namespace or --prefix. Each prefix needs its own archive.",
    "Exports may overlap. One that another overtakes exits with 73, and no run is lost or repeated. For that, the command needs the right to delete the objects below `claims/`.",
    "A damaged run stops no export: a warning names it, and its line has `Complete: false`.",
    "A deleted run leaves no trace, so the command detects a gap by the retention time. If that is less than three hours, export more often, with `--until now`.",
  ],
  "slct run cancel": [byFilter],
  "slct run terminate": [byFilter],
  "slct run resume": [byFilter],
  "slct run retry": [
    "If a compensation of the run has failed, a retry only finishes that compensation. --dry-run prints the steps that would run again.",
    byFilter,
    forced,
  ],
  "slct run settle": ["An attempt that has begun may still have its side effect.", repeatRepair],
  "slct run reset": [
    "The steps that run again get new idempotency keys, so their side effects happen again.",
    repeatRepair,
  ],
  "slct workers": ["`RUNS` counts the runs that a worker holds now.", workersOfPolls],
  "slct queues": [
    "`PENDING` counts the runs that wait for a worker. A run that waits for a timer, a signal or a limit is in no queue.",
    workersOfPolls,
  ],
  "slct schedule trigger": ["This also works while the schedule is paused.", needsWorker],
  "slct schedule pause": [needsWorker],
  "slct schedule resume": [needsWorker],
  "slct schedule rm": [needsWorker],
  "slct limit set": [
    "The value is a concurrency such as 10, a rate such as 5/s, or `none`. It stays until you reset it, or until a deployment changes the value in the definition. The value 0 and the value of a single key outlast deployments.",
    limitNames,
  ],
  "slct limit reset": [limitNames],
  "slct definition rm": ["After a rollback, remove the newer definition."],
  "slct select": [
    "A select has up to 64 cases. Put a channel name with spaces in quotes. A closed channel also completes its case, and the result then has Ok: false.",
  ],
  "slct send": [
    "Without a value, the command sends one value for each line of its input, in order. If you repeat it within a day with the same --request-id, it skips the lines that it has sent. An interrupted command prints that ID if something may have taken effect.",
    inPipes,
  ],
  "slct recv": [
    "A value that the command has printed has left the channel. If you repeat the command within a day with the same --request-id, it prints the same values again.",
    inPipes,
  ],
  "slct state import": [
    'A line looks like {"ID":"a","Data":1}. The command skips states that exist, so you can repeat it. It sends batches with ShareIndex.',
  ],
  "slct init": [
    `The command never replaces a file. It names bare hosts n1, n2 and so on. ${machines}`,
    "If you give a machine by its IP address, its node listens only there. With a host name, it listens on all addresses.",
  ],
  "slct check": [
    "With --backup-to, the command writes, lists, reads and deletes one object in that store.",
    "The exit code is 1 if the command finds a problem. If the node is running, its ports get only a warning.",
  ],
  "slct serve": ["The word `serve` is optional."],
  "slct embed": [
    'Write the options to the input as one line of JSON, and keep the input open. The command prints `{"Endpoint":…,"Token":…}`, and again when the port changes. If it fails, it prints `{"Code":…,"Error":…}` and ends. The line `close` stops the node.',
    "With the variable `SLCT_EMBED_FOLLOW=yes`, the command prints a line at each start and stop of the node, with `ProcessToken`. Send that token, and send nothing while it is `null`.",
  ],
  "slct restore": [
    "The command needs no running cluster and no token.",
    "Give each restore a cluster ID that you have never used, and follow the steps in docs/backup.md#restore. Workers and clients can keep running, and a reader of events gets `compacted`. Restart a program whose embedded folder you restore.",
    "--at also takes a duration: `10m` is ten minutes ago. A time or a date without a zone is local. For --index, each response has its index in the header `Slct-Index`. The default of --backup-key-file is `SLCT_BACKUP_KEY_FILE` of the settings or the environment.",
    "The command only reads from the store. It needs free space of twice the size of the records, next to the file of --to or else in `TMPDIR`. The file and each data directory also get all large values, and the nodes move them to their --values-to when they start.",
    "If the backup lacks a large value, the command also looks in the store of the settings, and in that of the old cluster.",
    "A restore never skips a gap in the log. If a snapshot is damaged, it begins with an earlier one. No node starts in a half-restored directory, so repeat a command that was killed. If root runs the command, the owner of the directory gets the files.",
  ],
  "slct host": [
    "The host reaches the nodes of --endpoints or --context. It uses the token of each worker, and never your own.",
    "It takes its options only as flags, and not from the variables of a node. Unlike a node, it needs the names of --allow-host even for requests with a token. If the cluster has no tokens, anyone who reaches the host can run its workflows.",
    "`GET /healthz` and `GET /metrics` need no token. Scrape the host in a job of its own, with the label `cluster`. SIGTERM and SIGINT end its sessions, and it exits with 0. Start the nodes with `--host-sessions 0` if they should have no sessions.",
  ],
  "slct login": [
    "The sign-in is stored in `~/.config/slct/logins.json`, or below `XDG_CONFIG_HOME`, and only you can read it. Later commands use and renew it if they have no token, and if all their endpoints are among those of this command.",
    "The command waits until the code expires, and at most 30 minutes. With `BROWSER=none` it opens no browser.",
  ],
  "slct token new": [
    "docs/security.md#tokens explains the rights. With --start, a repeated start gets 200, or 409 `exists` with another input, so the token can test a guess of an ID or an input.",
    'Such a token chooses the input, the version, the time, the timeout, the priority, labels and headers. It cannot restart a run, set a callback or the label `slct`, or start a run that slct keeps for itself. In TypeScript, start `external(workflow)` if the schema converts the input or has dates. A codec needs `covers: "all"`.',
    "A token can open a session for the workflows that it may write. The right to read `slct.limit/` shows the values and holders of limits. A token that may write or start in a namespace can upload large values there, and only --rate and --waits limit that. Tokens that write the same state or channel share its request IDs, except in a plain send, receive or select.",
    "--rate counts the requests in a batch and those that a host makes for a session, but no heartbeats. --waits counts waiting requests, event streams, sessions and the polls of a host. It refuses a request only if that would have to wait: a `PUT` or `PATCH` takes effect, and gets its response at once.",
    "--states counts the states whose names the token may write or start, and concurrent requests can exceed it a little. At that limit, a response to a callback that creates states counts as a failed call.",
  ],
  "slct status": [
    "The problems are a missing leader, an alarm, and a node that is unreachable, does not vote or is 100,000 entries behind.",
    needsAdmin,
  ],
  "slct wait": ["If the cluster has tokens, --healthy needs an admin token."],
  "slct member add": [
    machines,
    needsAdmin,
    "The leader sends the records as a snapshot. Meanwhile it keeps up to 1 GiB of log for the member, or the size of the snapshot if that is larger. The member may need a second snapshot if it makes no progress for a minute, if the leader changes, or if the leader has less than twice the free space at which it raises disk_low.",
  ],
  "slct member move": [needsAdmin],
  "slct member rm": [needsAdmin],
  "slct lead": [needsAdmin],
  "slct config get": [needsAdmin],
  "slct config set": [
    needsAdmin,
    "A time needs a unit, such as 36h or 30d. The value `off` switches a store off. A shorter retention time deletes ended runs at once.",
  ],
  "slct backup": [
    `${needsAdmin} \`verify\` and --data-dir need no running cluster and no token.`,
    "`GET /cluster/backup` has only the records, as a file of --without-values does. A backup with --stale may lack the last writes, which --data-dir keeps. A node makes two backups at a time. It aborts one that nobody reads for a minute, or that takes six hours.",
    "`verify` prints the time that a restore reaches. Only the cluster knows whether later writes exist, so also watch its alarm. The exit code is 65 if something is missing or damaged.",
    "To repair a backup, delete the damaged object. The leader finds the gap within an hour, or at once after a restart, and uploads a new snapshot. It replaces a missing copy of a large value after its next snapshot or restart.",
    "`remove` refuses with 65 while the cluster still runs, which takes about seven seconds to find out. It keeps a value that another backup may need.",
    "If the old cluster had no continuous backup, give `remove` the URL of its values both as the argument and as --values-to, with --force. Do so only when `slct value sweep` has ended on the restored cluster.",
  ],
  "slct bench": [
    "The command puts real load on the cluster, at channels whose names begin with `bench/`. The cluster remembers each of its requests for a day. The command is one process, so it may reach its own limit first.",
  ],
  "slct value get": [
    "The exit code is 65 if the hash is wrong. The command writes --out only if the value is complete. An encoded value needs --codec.",
  ],
  "slct value sweep": [
    needsAdmin,
    "The sweep reads all records, with at most half of the leader's time. It keeps what the continuous backup needs, even while that is behind or switched off. It never deletes values of another cluster, but a restored cluster takes over those that it needs.",
    "The sweep keeps its times in the object `values/sweep-…`. If that is lost, the time of every value begins again. If the data directory is an old copy, the sweep logs `sweep.delayed`, and keeps the values of the lost writes until you delete that object.",
  ],
  "slct context set": [
    "For an existing context, the command changes only what you give. To drop its token file, remove the context first.",
    "Contexts are stored in `~/.config/slct/contexts.json`, or below `XDG_CONFIG_HOME`. That file has only the path of the token file.",
  ],
  "slct completion": ["Put the line for your shell into its rc file."],
};
