/**
 * Who may import whom: one row per folder, the first matching row counts.
 */
import type { Import, Source } from "./sources.js";

interface Row {
  readonly from: RegExp;
  /** For values and types. */
  readonly may: readonly RegExp[];
  /** For types only. */
  readonly mayTypes?: readonly RegExp[];
}

const anything = /^/;
const builtin = /^node:/;
const errors = /^src\/(errors|invariant)\.ts$/;
/** Reads what people write. The service and the SDK share it. */
const spelling = /^src\/(duration|near)\.ts$/;
const syntax = /^(estree|eslint-scope)$/;
/** What travels over HTTP. */
const wire = /^(api\/(answers|requests)|src\/select\/inspect\/answers)\.ts$/;
/** What the parts of a node promise each other, each with a production and a simulated side. */
const seams = /^cluster\/(node|host|links|storage|environment|config|failpoint)\.ts$/;

/** A room of `cluster/` sees itself, the seams, and these other rooms. */
const rooms: Readonly<Record<string, readonly string[]>> = {
  disk: [],
  requests: [],
  callbacks: [],
  health: [],
  log: ["disk"],
  store: ["disk"],
  peers: ["disk"],
  members: ["disk", "requests", "health"],
  snapshots: ["disk", "log", "store", "peers", "members"],
};
const outsideOfCluster = [
  /^raft\//,
  /^src\/select\//,
  /^src\/(errors|codec|invariant)\.ts$/,
  builtin,
  /^(level|msgpackr|prom-client|tinyqueue|ipaddr\.js)$/,
];
const clusterTypes = [/^(pino|level|classic-level|abstract-level)$/];
const clusterRows = Object.entries(rooms).map(([room, others]): Row => ({
  from: new RegExp(`^cluster/${room}/`),
  may: [seams, ...[room, ...others].map((name) => new RegExp(`^cluster/${name}/`)), ...outsideOfCluster],
  mayTypes: clusterTypes,
}));

export const matrix: readonly Row[] = [
  { from: /^src\/select\//, may: [/^src\/select\//, /^src\/invariant\.ts$/], mayTypes: [/^src\/errors\.ts$/] },
  { from: /^raft\//, may: [/^raft\//, /^src\/invariant\.ts$/], mayTypes: [/^src\/errors\.ts$/] },
  ...clusterRows,
  { from: seams, may: [seams, ...outsideOfCluster], mayTypes: clusterTypes },
  { from: /^cluster\/[^/]+$/, may: [/^cluster\//, ...outsideOfCluster], mayTypes: clusterTypes },
  // The API in processes of its own: it talks to a node over a stream, and knows no handler.
  {
    from: /^api\/workers\//,
    may: [/^api\/workers\//, /^src\/codec\.ts$/, errors, builtin, /^prom-client$/],
    mayTypes: [seams, /^src\/select\/(types|command|outcome)\.ts$/, /^pino$/],
  },
  {
    from: /^api\//,
    may: [
      /^api\/(?!workers\/)/,
      /^src\/select\/(types|command|outcome)\.ts$/,
      errors,
      spelling,
      builtin,
      /^(express|ajv|prom-client)(\/|$)/,
    ],
    mayTypes: [/^cluster\/(node|links)\.ts$/, /^pino$/],
  },
  {
    from: /^src\/(main|program|signals|worker|process|pipe-log|text-log|joined-changes|config|command-line|options|http-options|option-kinds|credentials|acceptors|shutdown|files|settings-file|follow-files|help|create-api)\.ts$/,
    may: [anything],
  },
  { from: errors, may: [] },
  { from: spelling, may: [] },
  { from: /^src\/codec\.ts$/, may: [errors, /^msgpackr$/], mayTypes: [/^src\/select\/(types|command|outcome)\.ts$/] },
  // The harness runs the engine and the API in the process of a test; everything else of the SDK knows the wire only.
  {
    from: /^sdk\/testing(\/|\.ts$)/,
    may: [
      /^sdk\//,
      /^src\/select\//,
      /^src\/errors\.ts$/,
      /^api\/(server|rules|access\/(tokens|token-list))\.ts$/,
      /^cluster\/requests\/(waits|feed|queries)\.ts$/,
      builtin,
      /^(pino|prom-client|acorn|eslint-scope)$/,
    ],
    mayTypes: [seams, wire, syntax],
  },
  { from: /^sdk\/(eslint|process\/lost-changes)\.ts$/, may: [/^sdk\/process\/lost-changes\.ts$/], mayTypes: [syntax] },
  { from: /^sdk\/otel\.ts$/, may: [/^sdk\/(?!testing)/, /^@opentelemetry\/api$/] },
  { from: /^sdk\/schedules\/timetable\.ts$/, may: [/^sdk\/(?!testing)/, /^croner$/] },
  { from: /^sdk\//, may: [/^sdk\/(?!testing)/, spelling], mayTypes: [wire] },
  // As users of the package write them.
  // What users have at hand: the package, and the libraries that it can write to.
  {
    from: /^examples\//,
    may: [
      /^examples\//,
      builtin,
      /^slct\/(client|sdk|otel|schedules|testing)$/,
      /^(vitest|pino|prom-client|@opentelemetry\/sdk-trace-node)$/,
    ],
  },
  // It runs in a browser, and is bundled with its libraries.
  {
    from: /^console\//,
    may: [/^console\//, /^sdk\/(?!testing)/, spelling, /^(preact|uplot|@dagrejs|@fontsource-variable)\b/],
    mayTypes: [wire],
  },
  // The command is a client. What it does to files and processes of this machine, it shares with the node.
  { from: /^cli\//, may: [anything] },
  { from: /^(scripts|test)\//, may: [anything] },
  { from: /^[^/]+$/, may: [anything] },
];

/** Nobody depends on the edges: programs, configuration, scripts, tests. */
const edges: readonly { readonly target: RegExp; readonly from: RegExp }[] = [
  // The chaos tool runs a node with failpoints.
  { target: /^src\/main\.ts$/, from: /^test\/chaos\/node\.ts$/ },
  {
    target:
      /^src\/(program|signals|process|config|command-line|options|http-options|option-kinds|credentials|acceptors|shutdown|files|settings-file|follow-files|help|create-api)\.ts$/,
    from: /^(src\/(main|program|worker|config|command-line|options|http-options|option-kinds|credentials|acceptors|shutdown|files|settings-file|follow-files|help|create-api)\.ts|(cli|scripts|test)\/)/,
  },
  { target: /^(src\/worker\.ts$|api\/workers\/)/, from: /^(api\/workers\/|src\/(program|worker)\.ts$|test\/)/ },
  { target: /^scripts\//, from: /^(scripts|test)\// },
  { target: /^cli\//, from: /^(cli|scripts|test)\/|^src\/main\.ts$/ },
  // Commands run the simulator and the chaos tool, and count the rows of the catalogues.
  { target: /^test\//, from: /^(test|scripts)\/|^vitest\.config\.ts$/ },
];

export function violations(source: Pick<Source, "path" | "imports">): string[] {
  const row = matrix.find(({ from }) => from.test(source.path));
  if (row === undefined) return [`${source.path} is in a folder that the import matrix does not know`];
  return source.imports
    .filter(
      (one) =>
        !allowed(row, one) || !edges.every(({ target, from }) => !target.test(one.target) || from.test(source.path)),
    )
    .map(({ target, typeOnly, line }) => `${source.path}:${line} imports ${typeOnly ? "types of " : ""}${target}`);
}

function allowed(row: Row, { target, typeOnly }: Import): boolean {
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
