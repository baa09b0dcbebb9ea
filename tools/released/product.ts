/**
 * Decides what answers when a test of a release imports a name from that release's product.
 *
 * Today's package answers through its exports, never through its paths, so today's files may move.
 */
import { existsSync, readFileSync } from "node:fs";
import { join, posix } from "node:path";
import { bindingsOf, declaredExportsOf, parse } from "./syntax.js";

export type Supplier =
  /** The release exported the value as `name` from `entry`, such as `slct/sdk`. */
  | { readonly kind: "exported"; readonly entry: string; readonly name: string }
  /** Today's package tells the value over HTTP. */
  | { readonly kind: "asked"; readonly code: string }
  /** The release's own code starts today's program. */
  | { readonly kind: "launcher" }
  /** The release's own code only builds or reads data for a test. */
  | { readonly kind: "borrowed" }
  | { readonly kind: "internal" };

/** The folders of a release that use the product. All its other TypeScript is the product. */
export const userFolders = ["test", "examples", "scripts", "tools"];

/** The path at which the tests of the releases start the program. */
export const program = "src/main.ts";

/** These modules start nodes with flags, and watch them over HTTP. */
const launchers =
  /^(src\/)?cli\/local\/(cluster-file|cluster-status|free-ports|membership|node-process|parent|project|run-nodes)\.ts$/;

/** A name belongs here only if tests use it to make an input or to read a result, and the product never runs it for them. */
const borrowed: Readonly<Record<string, readonly string[]>> = {
  "api/access/tokens.ts": ["hashOf"],
  "api/openapi/examples.ts": ["examples"],
  "cluster/callbacks/webhook.ts": ["parseSecret", "webhookHeaders", "webhookId"],
  "cluster/small-file.ts": ["readIfThere", "replaceFile"],
  "protocol/errors.ts": ["errorCodes"],
  "protocol/invariant.ts": ["invariant"],
  "protocol/random.ts": ["Random"],
  "sdk/values/options.ts": ["isRecord"],
  "src/cli/init.ts": ["readSettings"],
  "src/cli/token.ts": ["newToken"],
  "testkit/plan.ts": ["chanceOf"],
};

const responseTo = (path: string) => `await (async () => {
  const cluster = (await import("slct/testing")).createTestCluster();
  const answer = await (await cluster.fetch("http://memory${path}", {})).json();
  await cluster.close();
  return answer;
})()`;

const asked: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  "api/openapi/document.ts": { openapiDocument: `((document) => () => document)(${responseTo("/openapi.json")})` },
  "protocol/features.ts": { defaultVersion: `(${responseTo("/cluster")}).ClusterVersion` },
};

export function isProduct(path: string): boolean {
  return !userFolders.some((folder) => path.startsWith(`${folder}/`));
}

/** The source of the product of one release. */
export class Product {
  readonly #root: string;
  /** The name of each entry of the package, by the path of its source. */
  readonly #entries = new Map<string, string>();
  /** The public values, by the place of their declaration. */
  readonly #exported = new Map<string, Supplier>();
  readonly #exports = new Map<string, ReadonlyMap<string, string>>();

  constructor(root: string) {
    this.#root = root;
    const manifest = JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as {
      readonly exports: Readonly<Record<string, string | { readonly default?: string }>>;
    };
    for (const [subpath, target] of Object.entries(manifest.exports)) {
      const built = typeof target === "string" ? target : target.default;
      if (!built?.endsWith(".js")) continue;
      const path = built.replace(/^\.\/dist\/(.*)\.js$/, "$1.ts");
      const entry = posix.join("slct", subpath);
      this.#entries.set(path, entry);
      for (const [name, place] of this.#exportsOf(path)) {
        if (!this.#exported.has(place)) this.#exported.set(place, { kind: "exported", entry, name });
      }
    }
  }

  /** The modules that tests may name without an import: the entries of the package. */
  get entries(): ReadonlyMap<string, string> {
    return this.#entries;
  }

  /** @param name `*` for the whole module */
  supplierOf(path: string, name: string): Supplier {
    const entry = this.#entries.get(path);
    if (entry !== undefined) return { kind: "exported", entry, name };
    if (launchers.test(path) || path === program) return { kind: "launcher" };
    const code = asked[path]?.[name];
    if (code !== undefined) return { kind: "asked", code };
    const exported = this.#exported.get(this.#exportsOf(path).get(name) ?? "");
    if (exported !== undefined) return exported;
    return { kind: borrowed[path]?.includes(name) ? "borrowed" : "internal" };
  }

  /** The place of the declaration of each value that the module exports. */
  #exportsOf(path: string): ReadonlyMap<string, string> {
    const known = this.#exports.get(path);
    if (known !== undefined) return known;
    const places = new Map<string, string>();
    this.#exports.set(path, places);
    if (!existsSync(join(this.#root, path))) return places;
    const module = parse(this.#root, path);
    for (const name of declaredExportsOf(module)) places.set(name, `${path}#${name}`);
    for (const { local, path: from, name, isExported } of bindingsOf(module)) {
      const place = isExported ? this.#exportsOf(from).get(name) : undefined;
      if (place !== undefined) places.set(local, place);
    }
    return places;
  }
}
