/**
 * Plans the two bundles of the SDK. Loading its 400 modules one by one would be most of the start of a worker.
 *
 * One bundle has the modules of `slct/client`, and the other one those that `slct/sdk` adds. In dist/, each of these
 * modules only exports its names from its bundle. So a process has one copy of it, whichever file it imports.
 */
import { join, posix, relative, sep } from "node:path";
import { build, type BuildOptions, type Plugin } from "esbuild";

/** sdk/values/frames.ts finds the package by this path. */
export const bundleFolder = "dist/sdk/bundles";

const entries = { client: "sdk/client.ts", worker: "sdk/sdk.ts" };
/** These need only a few modules, and must not bring a bundle into a browser or a linter. */
const apart = ["sdk/ai/chat.ts", "sdk/eslint.ts"];

/** The place of a module in a bundle. Its exports have the prefix there. */
interface Member {
  readonly bundle: string;
  readonly prefix: string;
  readonly names: readonly string[];
}

export interface SdkBundles {
  readonly builds: readonly BuildOptions[];
  /** The text that replaces each bundled module in dist/, by the path of its source. */
  readonly stubs: ReadonlyMap<string, string>;
}

export async function planSdkBundles(root: string): Promise<SdkBundles> {
  const common = {
    absWorkingDir: root,
    outdir: "dist",
    outbase: ".",
    format: "esm",
    metafile: true,
    write: false,
  } as const;
  const closureOf = async (entryPoints: string[]) =>
    Object.keys((await build({ ...common, entryPoints, bundle: true, packages: "external" })).metafile.inputs);
  const taken = new Set(await closureOf(apart));
  const members = new Map<string, Member>();
  const builds: BuildOptions[] = [];
  for (const [name, entry] of Object.entries(entries)) {
    const bundle = `${bundleFolder}/${name}.js`;
    const sources = (await closureOf([entry])).filter((source) => !taken.has(source));
    const { outputs } = (await build({ ...common, entryPoints: sources })).metafile;
    const lines = sources.map((source) => {
      const member = { bundle, prefix: `m${members.size}_`, names: outputs[builtPath(source)]?.exports ?? [] };
      members.set(source, member);
      taken.add(source);
      return `export { ${member.names.map((one) => `${one} as ${member.prefix}${one}`).join(", ")} } from "./${source}";`;
    });
    const stdin = { contents: lines.join("\n"), resolveDir: root };
    builds.push({
      stdin,
      outfile: bundle,
      bundle: true,
      packages: "external",
      plugins: [borders(root, bundle, members)],
    });
  }
  const stubs = [...members].map(([source, member]) => [source, stubOf(member, builtPath(source))] as const);
  return { builds, stubs: new Map(stubs) };
}

export function builtPath(source: string): string {
  return `dist/${source.replace(/ts$/, "js")}`;
}

function stubOf({ bundle, prefix, names }: Member, from: string): string {
  return `export { ${names.map((name) => `${prefix}${name} as ${name}`).join(", ")} } from "${link(from, bundle)}";\n`;
}

function link(from: string, to: string): string {
  return posix.relative(posix.dirname(from), to).replace(/^(?!\.)/, "./");
}

/** Lets a bundle import the other bundle and the modules that stay apart, instead of copying them. */
function borders(root: string, bundle: string, members: ReadonlyMap<string, Member>): Plugin {
  const sourceOf = (file: string) => relative(root, file).replaceAll(sep, "/");
  return {
    name: "borders",
    setup(bundler) {
      bundler.onResolve({ filter: /^\./, namespace: "stub" }, ({ path }) => ({ path, external: true }));
      bundler.onResolve({ filter: /^\./, namespace: "file" }, ({ path, resolveDir }) => {
        const source = sourceOf(join(resolveDir, path));
        const member = members.get(source);
        if (member === undefined) return { path: link(bundle, builtPath(source)), external: true };
        return member.bundle === bundle ? undefined : { path: source, namespace: "stub" };
      });
      bundler.onLoad({ filter: /./, namespace: "stub" }, ({ path }) => ({
        contents: stubOf(members.get(path) as Member, bundle),
      }));
    },
  };
}
