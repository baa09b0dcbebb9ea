/**
 * Rules for `--help` that do not fit the one line of a description. docs/reference/commands.md shows them too.
 */

const byFilter =
  "A filter needs --type or --prefix. In a terminal, the command counts the matching runs and asks before it changes them.";
const repeatRepair =
  "If the command gets no response, it prints a --request-id. Repeat it with that ID, and the repair takes effect once.";
const needsWorker =
  "A worker executes this change. If none does so within 30 seconds, the command exits with 75, and the change takes effect when a worker starts.";
const needsAdmin = "If the cluster has tokens, this needs an admin token.";
const machines =
  "A machine such as n4=10.0.0.4 uses port 7001 for the other nodes, and port 8081 for the API. For other ports, write n4=10.0.0.4:7002=http://10.0.0.4:8082.";
const limitNames =
  "A colon in the name never stands for a namespace: use --namespace. The token needs the right to write `slct.limit/`.";

/** The notes in the help of each command, by the words of the command. Each string is a paragraph. */
export const notes: Readonly<Record<string, readonly string[]>> = {
  "slct dev": [
    "Ctrl-C stops the nodes. Flags that are not listed here go to the nodes: see `slct serve --help`.",
    "With --demo, the variable BROWSER names the browser to open, or `none`. With --test, the default is a free port.",
  ],
  "slct console": [
    "For the folder of an embedded node, the command opens no browser. It prints a link that signs you in, and keeps the node running until Ctrl-C.",
  ],
  "slct run start": [
    "If a run with this --id exists, the command says so and exits with 0, even if that run has another input. If the command gets no response, it prints the key to repeat it with.",
  ],
  "slct run tell": [
    `${byFilter} It is not atomic. If it is interrupted, repeat it within a day with the same --request-id, and each run gets one signal.`,
  ],
  "slct run ask": [
    "The exit code is 65 if the value does not fit the schema, and 73 if the run or the iteration of its loop has ended without a reply.",
    "The exit code is 75 if the time is over. If the command then prints a --request-id, the run may have taken the request: repeat the command with that ID to get the reply. Otherwise the request has no effect.",
  ],
  "slct run stream": [
    "Strings are printed as running text, and other values as lines of JSON. With -o json, each value has a line with its offset, step and attempt. The standard error reports when a retry supersedes printed values.",
  ],
  "slct run ls": [
    "An `open` run has not ended. An `owed` run has ended with a failed compensation. --counts also counts states that are not runs.",
  ],
  "slct run show": ["The command reads the timelines of up to 20 children, or of 100 with --children."],
  "slct run cancel": [byFilter],
  "slct run terminate": [byFilter],
  "slct run resume": [byFilter],
  "slct run retry": [
    "If a compensation of the run has failed, a retry only finishes that compensation. --dry-run prints the steps that would run again.",
    byFilter,
  ],
  "slct run settle": ["An attempt that has begun may still have its side effect.", repeatRepair],
  "slct run reset": [
    "The steps that run again get new idempotency keys, so their side effects happen again.",
    repeatRepair,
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
  "slct select": [
    "A select has up to 64 cases. Put a channel name with spaces in quotes. A closed channel also completes its case, and the result then has Ok: false.",
  ],
  "slct state import": [
    'A line looks like {"ID":"a","Data":1}. The command skips states that exist, so you can repeat it. It sends batches with ShareIndex.',
  ],
  "slct init": [`The command never replaces a file. It names bare hosts n1, n2 and so on. ${machines}`],
  "slct serve": ["The word `serve` is optional."],
  "slct restore": ["The command needs no running cluster and no token."],
  "slct host": [
    "The host reaches the nodes of --endpoints or --context. It uses the token of each worker, and never your own.",
  ],
  "slct status": [
    "The problems are a missing leader, an alarm, and a node that is unreachable, does not vote or is 100,000 entries behind.",
    needsAdmin,
  ],
  "slct wait": ["If the cluster has tokens, --healthy needs an admin token."],
  "slct member add": [machines, needsAdmin],
  "slct member move": [needsAdmin],
  "slct member rm": [needsAdmin],
  "slct lead": [needsAdmin],
  "slct backup": [`${needsAdmin} \`verify\` and --data-dir need no running cluster and no token.`],
  "slct bench": [
    "The command puts real load on the cluster, at channels whose names begin with `bench/`. The cluster remembers each of its requests for a day. The command is one process, so it may reach its own limit first.",
  ],
  "slct value get": [
    "The exit code is 65 if the hash is wrong. The command writes --out only if the value is complete. An encoded value needs --codec.",
  ],
  "slct value sweep": [needsAdmin],
  "slct context set": [
    "For an existing context, the command changes only what you give. To drop its token file, remove the context first.",
  ],
};
