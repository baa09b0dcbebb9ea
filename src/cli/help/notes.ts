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
  "A token is the first line of its file, so you can save the output of `slct token new` as it is. A command that keeps running reads the file again when it changes. Error messages never show a token. If you name endpoints, the command uses the token of a context only if you also give --context.",
  "Tables are for people, and their columns can change. -o json prints one line of JSON for each item. `-o name` prints one name on each line, as the argument `-` reads them. That argument ignores blank lines. It also ignores white space around a name, unless a name with exactly these spaces exists.",
  "With --watch, a command looks once a second, and prints its result again when it changes. A list then has at most 1,000 rows, unless you set --limit.",
  "Warnings of the service go to the standard error, and do not change the exit code. For example, `ignored Customer` means that the service does not know this field and has dropped it. Only terminals get colours, and `NO_COLOR=1` turns them off.",
  "The default export of the module of --codec is a codec, or a list of codecs. `run ask` and the repairs need it for an encoded run. Without it, `run start` and `run tell` store their values as plain JSON, unless the workflow refuses that.",
];

/** The notes in the help of each command, by the words of the command. Each string is a paragraph. */
export const notes: Readonly<Record<string, readonly string[]>> = {
  "slct dev": [
    "Ctrl-C stops the nodes. Flags that are not listed here go to the nodes: see `slct serve --help`.",
    "With --demo, the variable BROWSER names the browser to open, or `none`. With --test, the default is a free port.",
  ],
  "slct console": [
    "For the folder of an embedded node, the command opens no browser. It prints a link that signs you in, and keeps the node running until Ctrl-C.",
    "The link is valid until the node restarts.",
  ],
  "slct run start": [
    "If a run with this --id exists, the command says so and exits with 0, even if that run has another input. If the command gets no response, it prints the key to repeat it with.",
    "With --file, the input can be a large value if the nodes have a store. The command refuses an integer that a workflow would round.",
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
    "A table has at most 50 runs by default. With -o json you get all of them.",
  ],
  "slct run show": [
    "The command reads the timelines of up to 20 children, or of 100 with --children.",
    "`OP` names an operation by its position. `3` is the third operation of the code, and `3.2` the second one in the branch that operation 3 has started. `4@17.1` is the first one in iteration 17 of the loop 4.",
    "`Time` counts each moment once. It is work if a step of the run or of an awaited child was executing, and queue time if one of them waited for a worker.",
    "A timeline is not a complete history. A step keeps its first and its last four failed attempts, with 200 characters of each error. A loop keeps up to 20 records of its finished iterations, without values, and totals for 20 step names. A loop with more than two steps a second shows only the last one, and a keyed object keeps none.",
    "An error shows the stack frames of your code, and of the library that has thrown it. It keeps 4 causes, 8 frames for each, and about 1,024 characters of frames in all. Earlier attempts keep no frames. With a codec, only the worker's log has the file and the line of a pause.",
    "If the name of an inbox, a limit or a key has a slash or more than 48 bytes, the service stores a fingerprint of 32 hex digits in its place. You see it for a run whose codec you lack, and in lists of channels and states. `slct run tell` and `slct limit set --key` accept both.",
  ],
  "slct run why": [
    "For a run that waits for a limit, the command shows its position in the queue, and the runs that hold the permits.",
  ],
  "slct run check": [
    "The command only reads, and executes no step. The module exports `workflows`, and can also export `codec`, `interceptors` and `activities`. It must not start a worker. A TypeScript file needs `tsx` in your project, or a Node.js that loads it. One check covers one namespace. If the token covers only some workflows, name each with --type.",
    "BREAKS means that the code lacks a version that an open run, a schedule or a window needs. Or the code does not fit a journal, throws, would end a run at once, or cannot decode it.",
    "WARN means that something may go wrong. For example, the retry of a failed run would not fit, the code calls `Date.now()`, or it starts a loop with a field that the stored loop state lacks.",
    "KEEP means that runs need this version or this version check, or may come to need it before you deploy. REMOVE means that no run needs it.",
    "The command also replays the last completed runs of each version that has open ones, to see where those can get. It leaves out runs that took an old branch which no open run takes. It replays the last 1,000 failed runs too.",
    "It cannot see a path that no stored run has taken. Finished loop iterations are not stored, and neither are completed runs that keep only their result. It also misses a first step that has only just begun, a version check in a function that no replay reaches, and the versions that your clients start.",
    "Messages show a wait by its channels: `order/17/~in/vote` is the signal `vote` of that run, and `order/17/~in/?raise` is its request `raise`. The exit code is 64 or more if the check could not be made.",
  ],
  "slct run export": [
    "The token needs only the right to read. If it covers only some runs, name them with --namespace or --prefix. Each cluster, namespace and prefix needs its own archive, and the command refuses a wrong one.",
    "Exports may overlap. One that another overtakes exits with 73, and no run is lost or repeated. For that, the command needs the right to delete the objects below `claims/`.",
    "A folder whose archive is gone, for example after an unmount, is refused with 74. The command remembers its folders next to its contexts. A damaged run stops no export: a warning names it, and its line has `Complete: false`.",
    "A deleted run leaves no trace, so the command detects a gap by the retention time. It reports none while the cluster still has a run that ended before the last export. If the retention time is less than three hours, export more often, with `--until now`.",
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
  "slct definition rm": [
    "The highest version of a workflow sets its limits. So after a rollback, remove the newer definition.",
  ],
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
  "slct state ls": [
    "The state of a run is `done` if the run has completed, or was cancelled or terminated. A table shows both words: `done (terminated)`.",
  ],
  "slct state import": [
    'A line looks like {"ID":"a","Data":1}. The command skips states that exist, so you can repeat it. It sends batches with ShareIndex.',
  ],
  "slct init": [
    `The command never replaces a file. It names bare hosts n1, n2 and so on. ${machines}`,
    "If you give a machine by its IP address, its node listens only there. With a host name, it listens on all IPv4 addresses.",
  ],
  "slct check": [
    "With --backup-to, the command writes, lists, reads and deletes one object in that store.",
    "If the node is running, its ports get only a warning.",
  ],
  "slct serve": ["The word `serve` is optional."],
  "slct embed": [
    'Write the options to the input as one line of JSON, and keep the input open. The command prints `{"Endpoint":…,"Token":…}`, and again when the port changes. If it fails, it prints `{"Code":…,"Error":…}` and ends. The line `close` stops the node.',
    "With the variable `SLCT_EMBED_FOLLOW=yes`, the command prints a line at each start and stop of the node, with `ProcessToken`. Send that token, and send nothing while it is `null`.",
  ],
  "slct restore": [
    "The command needs no running cluster and no token.",
    "Give each restore a cluster ID that you have never used. The command exits with 78 if another cluster of that ID has a backup at the `SLCT_BACKUP_TO` of the settings. The new cluster sends the header `Slct-Restore`, whose value follows from that ID and the backup. The SDKs and the console then drop what they remember, and your own HTTP client can do the same. A reader of events gets `compacted`, and an activity whose task is in the backup keeps its lease. Restart only a program whose embedded folder you restore.",
    "--at also takes a duration: `10m` is ten minutes ago. A time or a date without a zone is local. For --index, each response has its index in the header `Slct-Index`. If the URL has several clusters, the command lists them, each with its last write and its size. The default of --backup-key-file is `SLCT_BACKUP_KEY_FILE` of the settings or the environment.",
    "The command only reads from the store. It needs free space of twice the size of the records, next to the file of --to or else in `TMPDIR`. The file and each data directory also get all large values, and the nodes move them to their --values-to when they start.",
    "If the backup lacks a large value, the command also looks in the store of the settings, and in that of the old cluster. If it is still missing, the command names it with its run, and restores all else.",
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
    "--start allows `PUT /run/{id}`, the calls of a service through the gateway, and the upload of a large input. The response has only the `ID`, and the gateway responds with 202. A repeated start gets 200, or 409 `exists` with another input, so the token can test a guess of an ID or an input. Encoded inputs are not compared.",
    'Such a token chooses the input, the version, the time, the timeout, the priority, labels and headers. It cannot restart a run, set a callback or the label `slct`, or start a run that slct keeps for itself. The worker applies the schema to the input. In TypeScript, start `external(workflow)` if the schema converts the input or has dates. A codec needs `covers: "all"`.',
    "A token can open a session for the workflows that it may write, and gets none if it may read nothing. The response to a callback has the rights of the token that set the callback. The right to read `slct.limit/` shows the values and holders of limits. A token that may write or start in a namespace can upload large values there, and only --rate and --waits limit that. Tokens that write the same state or channel share its request IDs, except in a plain send, receive or select.",
    "--rate counts the requests in a batch and those that a host makes for a session, but no heartbeats. --waits counts waiting requests, event streams, sessions and the polls of a host. It refuses a request only if that would have to wait: a `PUT` or `PATCH` takes effect, and gets its response at once.",
    "--states counts the states whose names the token may write or start, and concurrent requests can exceed it a little. A start counts all of them, and a run that starts a child only the open ones. At that limit, a response to a callback that creates states counts as a failed call.",
  ],
  "slct status": [
    "The problems are a missing leader, an alarm, and a node that is unreachable, does not vote or is 100,000 entries behind.",
    needsAdmin,
  ],
  "slct wait": ["If the cluster has tokens, --healthy needs an admin token."],
  "slct member add": [
    machines,
    needsAdmin,
    "The leader sends the records as a snapshot. Meanwhile it keeps up to 1 GiB of log for the member, or the size of the snapshot if that is larger. The member may need a second snapshot if it makes no progress for a minute, if the leader changes, or if the leader has less than twice --disk-free-min free.",
  ],
  "slct member move": [needsAdmin],
  "slct member rm": [needsAdmin],
  "slct lead": [needsAdmin],
  "slct config get": [needsAdmin],
  "slct config set": [
    needsAdmin,
    "A time needs a unit, such as 36h or 30d. The value `off` switches a store off. A shorter retention time deletes ended runs at once, and a longer one applies to runs that end later.",
    "The node that gets the command checks that it can write to a new store. It refuses a store of large values that lacks a value which a run needs, unless you give --copy or --force.",
  ],
  "slct backup": [
    `${needsAdmin} \`verify\` and --data-dir need no running cluster and no token.`,
    "A large value that cannot be read gets a warning. `GET /cluster/backup` has only the records, as a file of --without-values does. A backup with --stale may lack the last writes, which --data-dir keeps. A node makes two backups at a time. It aborts one that nobody reads for a minute, or that takes six hours.",
    "`verify` prints the time that a restore reaches. Only the cluster knows whether later writes exist, so also watch its alarm. The exit code is 65 if an object or a large value is missing or damaged, a key is missing, or the URL has several clusters. The message then names the last time that you can restore.",
    "To repair a backup, delete the damaged object. The leader finds the gap within an hour, or at once after a restart, and uploads a new snapshot. It replaces a missing copy of a large value after its next snapshot or restart.",
    "`remove` needs about seven seconds, because it asks through the store whether the cluster still runs. If so, it refuses with 65. It needs --force if no other backup at the URL was restored from this cluster, or if that backup still lacks large values. It keeps a value that another backup needs, and also if it cannot read that backup.",
    "`remove` also deletes the large values in a separate store. But if nobody has restored the cluster, they stay unless you name their store with --values-to. If the old cluster had no continuous backup, give the URL of its values both as the argument and as --values-to, with --force. Do so only when `slct value sweep` has ended on the restored cluster.",
  ],
  "slct bench": [
    "The command puts real load on the cluster, at channels whose names begin with `bench/`. The cluster remembers each of its requests for a day. The command is one process, so it may reach its own limit first.",
  ],
  "slct value get": [
    "The exit code is 65 if the hash is wrong. The command writes --out only if the value is complete. An encoded value needs --codec.",
  ],
  "slct value sweep": [
    needsAdmin,
    "The leader also sweeps once a day. It reads all records, with at most half of its time. It keeps what the continuous backup needs, even while that is behind or switched off. It never deletes values of another cluster, but a restored cluster takes over those that it needs.",
    "The sweep keeps its times in the object `values/sweep-…`. If that is lost, the time of every value begins again. If the data directory is an old copy, the sweep logs `sweep.delayed`, and keeps the values of the lost writes until you delete that object.",
  ],
  "slct context set": [
    "For an existing context, the command changes only what you give. To drop its token file, remove the context first.",
    "Contexts are stored in `~/.config/slct/contexts.json`, or below `XDG_CONFIG_HOME`. That file has only the path of the token file.",
  ],
  "slct completion": [
    'For bash or zsh, put `eval "$(slct completion bash)"` with the name of your shell into its rc file. For fish, put `slct completion fish | source` into `config.fish`.',
  ],
};
