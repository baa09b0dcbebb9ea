/**
 * Who may import whom: one row per folder, the first matching row counts. A row that is not closed may also
 * import protocol/ and the pure parts of runs/. Only the doors import migrations/, whatever their rows say.
 */
import type { Import, Source } from "./sources.ts";

interface Row {
  readonly from: RegExp;
  /** For values and types. */
  readonly may: readonly RegExp[];
  /** For types only. */
  readonly mayTypes?: readonly RegExp[];
  /** Of the shared folders, only what the row names. */
  readonly isClosed?: true;
}

const anything = /^/;
const builtin = /^node:/;
const syntax = /^(estree|eslint-scope)$/;
const outside = /^(?!(api|cluster|console|examples|login|migrations|raft|runs|scripts|sdk|select|src|test|tools)\/)/;
const within = (...folders: readonly string[]) => new RegExp(`^(${folders.join("|")})/`);
const sdk = (...folders: readonly string[]) => within(...folders.map((name) => `sdk/${name}`));
/** The only files through which other folders enter the interpreter. */
const interpreterForCode = /^sdk\/interpreter\/for-code\.ts$/;
const interpreterForWorker = /^sdk\/interpreter\/for-worker\.ts$/;
/** The SDK without the inside of the interpreter. */
const openSdk = /^sdk\/(?!interpreter\/(?!for-))/;
const client = /^sdk\/client(\/|\.ts$)/;

/** What the parts of a node promise each other, each with a production and a simulated side. */
const seams = /^cluster\/(node|replica-context|links|storage|environment|config|failpoint|lookup|side-process)\.ts$/;

/** A room of `cluster/` sees itself, the seams, and these other rooms. */
const rooms: Readonly<Record<string, readonly string[]>> = {
  disk: [],
  reading: ["inspect"],
  deadlines: ["inspect", "reading"],
  inspection: ["inspect", "reading"],
  requests: ["inspect", "reading", "deadlines", "inspection"],
  callbacks: [],
  health: [],
  log: ["disk"],
  store: ["disk", "inspect"],
  peers: ["disk"],
  members: ["disk", "deadlines", "health"],
  snapshots: ["disk", "log", "store", "peers", "members"],
  backup: ["store", "peers", "health", "snapshots"],
  values: ["store", "reading", "backup"],
  settings: ["requests", "health", "backup", "values"],
};
const outsideOfCluster = [
  within("raft", "select"),
  /^cluster\/(codec|machine|old-records|object-store\/(store|transfer))\.ts$/,
  builtin,
  /^(level|msgpackr|prom-client|tinyqueue)$/,
];
const clusterTypes = [/^(pino|level|classic-level|abstract-level)$/, /^cluster\/tallies\.ts$/];
const clusterRows = Object.entries(rooms).map(([room, others]): Row => ({
  from: new RegExp(`^cluster/${room}/`),
  may: [seams, ...[room, ...others].map((name) => new RegExp(`^cluster/${name}/`)), ...outsideOfCluster],
  mayTypes: clusterTypes,
}));

const belowPrograms = [within("api", "cluster", "login", "select", "raft"), openSdk, outside];
const library = [sdk("library", "workflow", "values"), client];

/** Replicas of two releases must compute the same records from an entry: protocol/frozen/README.md. */
const frozen = within("protocol/frozen");
const engine = within("select");
const format = within("protocol", "runs/format");
const storedRuns = /^runs\/stored\.ts$/;
const shared = [format, storedRuns, within("runs/views", "runs/rules")];
/** The readers of old runs need nothing of a node, so that clients can use them. */
const oldRuns = within("migrations/runs");
/** Stored data is converted where it is read: the log, the records, and the data of a run. */
const doors: Readonly<Record<string, RegExp>> = {
  "cluster/machine.ts": /^migrations\/[^/]+$/,
  "cluster/old-records.ts": /^migrations\/[^/]+$/,
  "runs/stored.ts": oldRuns,
};
/** Outside of the engine, these decide what an entry writes. */
const applying = /^cluster\/(applier|codec|members\/configuration|store\/(overlay|record))\.ts$/;

export const matrix: readonly Row[] = [
  { from: frozen, may: [frozen], isClosed: true },
  { from: within("protocol"), may: [within("protocol")], isClosed: true },
  { from: within("runs/format"), may: [format], isClosed: true },
  { from: oldRuns, may: [oldRuns, format], isClosed: true },
  { from: within("migrations"), may: [within("migrations"), engine, format], isClosed: true },
  { from: storedRuns, may: [format], isClosed: true },
  { from: within("runs/views"), may: [format, storedRuns, within("runs/views")], isClosed: true },
  { from: within("runs/rules"), may: [] },
  { from: within("raft"), may: [within("raft"), /^protocol\/frozen\/invariant\.ts$/], isClosed: true },
  {
    from: within("cluster/object-store"),
    may: [
      within("cluster/object-store"),
      /^cluster\/(lookup|side-process)\.ts$/,
      builtin,
      /^(aws4fetch|@aws-sdk\/credential-provider-node)$/,
    ],
  },
  { from: within("runs/requests"), may: [within("runs")] },
  { from: engine, may: [engine, frozen], mayTypes: [within("protocol")], isClosed: true },
  { from: within("cluster/inspect"), may: [within("cluster/inspect", "select")] },
  {
    from: applying,
    may: [
      applying,
      engine,
      frozen,
      within("raft"),
      /^(protocol\/errors\.ts|cluster\/failpoint\.ts|msgpackr)$/,
      builtin,
    ],
    mayTypes: [seams, within("cluster/store")],
    isClosed: true,
  },
  // These work on the files of a node that does not run, so they put the rooms together themselves.
  { from: within("cluster/restore"), may: [within("cluster"), ...outsideOfCluster], mayTypes: clusterTypes },
  ...clusterRows,
  { from: seams, may: [seams, ...outsideOfCluster], mayTypes: clusterTypes },
  { from: /^cluster\/[^/]+$/, may: [within("cluster"), ...outsideOfCluster], mayTypes: clusterTypes },
  { from: within("login"), may: [within("login"), /^oauth4webapi$/] },
  {
    from: within("api"),
    may: [
      /^(login\/issuer\.ts|jose)$/,
      within("api", "runs"),
      /^cluster\/tallies\.ts$/,
      /^select\/(types|command|outcome|restore|states\/run-state)\.ts$/,
      builtin,
      /^(express|ajv|prom-client|@marcbachmann\/cel-js)(\/|$)/,
    ],
    mayTypes: [/^cluster\/(node|links)\.ts$/, /^pino$/],
  },
  { from: sdk("values"), may: [sdk("values")] },
  { from: sdk("interpreter"), may: [sdk("interpreter", "values")] },
  { from: sdk("session"), may: [sdk("session", "values")] },
  // A client executes the verbs of runs itself only where a codec hides a run from the nodes.
  { from: /^sdk\/client\/runs\/encoded\.ts$/, may: [client, sdk("values"), within("runs/requests")] },
  { from: client, may: [client, sdk("values")] },
  {
    from: /^sdk\/(eslint|workflow\/guard\/lost-changes)\.ts$/,
    may: [/^sdk\/workflow\/guard\/lost-changes\.ts$/],
    mayTypes: [syntax],
  },
  { from: sdk("workflow"), may: [sdk("workflow", "values"), interpreterForCode] },
  { from: /^sdk\/library\/schedules\/timetable\.ts$/, may: [...library, /^croner$/] },
  { from: sdk("library"), may: library },
  { from: /^sdk\/worker\/source\.ts$/, may: [sdk("worker"), ...library, /^(acorn|eslint-scope)$/], mayTypes: [syntax] },
  { from: sdk("worker"), may: [sdk("worker", "session"), interpreterForWorker, ...library] },
  { from: within("src/host/worker"), may: [within("src/host/worker"), openSdk, /^ajv$/] },
  { from: /^sdk\/otel\.ts$/, may: [openSdk, /^@opentelemetry\/api$/] },
  { from: /^sdk\/ai(\/|\.ts$)/, may: [sdk("ai"), ...library, /^ai$/] },
  // The package `ai` is optional.
  { from: /^sdk\/[^/]+$/, may: [/^sdk\/(?!ai[/.]|interpreter\/)/] },
  // It runs in a browser, and is bundled with its libraries.
  {
    from: within("console"),
    may: [within("console", "login"), openSdk, /^(oauth4webapi|preact|uplot|@dagrejs|@fontsource-variable)\b/],
  },
  {
    from: /^src\/testing\/[^/]+$/,
    may: [/^src\/testing\/[^/]+$/, within("api", "cluster", "select"), openSdk, builtin, /^(pino|prom-client)$/],
  },
  // What users have at hand: the package, and the libraries that it can write to.
  {
    from: within("examples"),
    may: [
      within("examples"),
      builtin,
      /^slct\/(client|embedded|sdk|otel|ai|ai\/chat|schedules|testing)$/,
      /^(vitest|pg|pino|prom-client|@opentelemetry\/sdk-trace-node)$/,
      /^(ai|ai\/test|zod|esbuild|preact|@ai-sdk\/openai-compatible)$/,
    ],
    isClosed: true,
  },
  { from: within("src/testing/server"), may: [within("src", "api"), openSdk, outside] },
  { from: within("src/node", "src/embedded"), may: [/^src\/(?!cli\/)/, ...belowPrograms] },
  { from: within("src"), may: [within("src"), ...belowPrograms] },
  { from: within("tools"), may: [/^(?!(scripts|test)\/)/, /^scripts\/flags\.ts$/] },
  { from: within("scripts", "test"), may: [anything] },
  { from: /^[^/]+$/, may: [anything] },
];

export function violations(source: Pick<Source, "path" | "imports">): string[] {
  const row = matrix.find(({ from }) => from.test(source.path));
  if (row === undefined) return [`${source.path} is in a folder that the import matrix does not know`];
  return source.imports
    .filter((one) => !allowed(source.path, row, one))
    .map(({ target, typeOnly, line }) => `${source.path}:${line} imports ${typeOnly ? "types of " : ""}${target}`);
}

function allowed(path: string, row: Row, { target, typeOnly }: Import): boolean {
  if (target.startsWith("migrations/") && !within("migrations", "test").test(path))
    return doors[path]?.test(target) ?? false;
  if (!row.isClosed && shared.some((rule) => rule.test(target))) return true;
  const rules = typeOnly ? [...row.may, ...(row.mayTypes ?? [])] : row.may;
  return rules.some((rule) => rule.test(target));
}

/** Files on cycles of imports, those of types included. */
export function cycles(sources: readonly Pick<Source, "path" | "imports">[]): string[] {
  const edgesOf = new Map(sources.map(({ path, imports }) => [path, imports.map(({ target }) => target)]));
  const finished = new Set<string>();
  const found: string[] = [];
  const visit = (path: string, trail: readonly string[]): void => {
    if (trail.includes(path)) {
      found.push([...trail.slice(trail.indexOf(path)), path].join(" → "));
      return;
    }
    if (finished.has(path)) return;
    for (const target of edgesOf.get(path) ?? []) visit(target, [...trail, path]);
    finished.add(path);
  };
  for (const { path } of sources) visit(path, []);
  return found;
}
