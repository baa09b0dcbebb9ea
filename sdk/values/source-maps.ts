/**
 * Finds the position in the source for a position in a compiled or bundled file.
 *
 * Node.js applies source maps only to files that it loads after `--enable-source-maps` or
 * `process.setSourceMapsEnabled`, and a library is loaded too late for that. So this reads the map that a file names,
 * when an error first needs it. It changes nothing in the program. Other runtimes, and files without a usable map, keep
 * their positions.
 */

/** Lines and columns count from 1, as in a stack. */
export interface Position {
  /** A path or a URL. */
  readonly file: string;
  readonly line: number;
  readonly column: number;
}

/** An entry as `module.SourceMap` of Node.js returns it. Here lines and columns count from 0. */
interface Mapping {
  readonly generatedLine: number;
  readonly originalSource?: string;
  readonly originalLine: number;
  readonly originalColumn: number;
}

interface Loaded {
  readonly map: { findEntry(line: number, column: number): object };
  /** The sources of the map are relative to this URL. */
  readonly url: URL;
  readonly root: string;
}

/** Reading blocks the program, so a larger file or map is left alone. */
const bytesMax = 32 * 1024 * 1024;
/** The maps of this many files are remembered, including the fact that a file has none. */
const filesMax = 500;
const known = new Map<string, Loaded | undefined>();

const { process } = globalThis as { process?: Partial<typeof globalThis.process> };

/** Never throws. A position that is in a source already stays, because a source names no map. */
export function originOf(position: Position): Position {
  const { file, line, column } = position;
  try {
    const loaded = mapOf(file);
    const entry = loaded?.map.findEntry(line - 1, column - 1) as Mapping | undefined;
    // For a line without a mapping, the entry is the last one before it.
    if (!loaded || !entry?.originalSource || entry.generatedLine !== line - 1) return position;
    const source = pathOf(new URL(loaded.root + entry.originalSource, loaded.url).href);
    // A file that was compiled in place does not tell whether Node.js has applied its map.
    return source === file
      ? position
      : { file: source, line: entry.originalLine + 1, column: entry.originalColumn + 1 };
  } catch {
    return position;
  }
}

/** Turns a `file:` URL into a path. Other URLs stay as they are. */
export function pathOf(file: string): string {
  try {
    return file.startsWith("file:") ? (process?.getBuiltinModule?.("url").fileURLToPath(file) ?? file) : file;
  } catch {
    return file;
  }
}

/** @throws at the first call for a file, if it or its map cannot be read */
function mapOf(file: string): Loaded | undefined {
  if (known.has(file)) return known.get(file);
  if (known.size >= filesMax) known.clear();
  known.set(file, undefined);
  const modules = process?.getBuiltinModule?.("module");
  const urls = process?.getBuiltinModule?.("url");
  if (!modules || !urls || !/\.[cm]?js$/.test(file)) return undefined;
  const own = urls.pathToFileURL(file);
  const code = unchangedText(own)?.trimEnd() ?? "";
  const [, link] = /^\/\/[#@] sourceMappingURL=(\S+)$/.exec(code.slice(code.lastIndexOf("\n") + 1)) ?? [];
  if (link === undefined) return undefined;
  const isInline = link.startsWith("data:");
  const url = isInline ? own : new URL(link, own);
  const text = isInline ? Buffer.from(link.slice(link.indexOf(",") + 1), "base64").toString() : unchangedText(url);
  if (text === undefined) return undefined;
  const payload = { ...(JSON.parse(text) as ConstructorParameters<typeof modules.SourceMap>[0]), sourcesContent: [] };
  const root = payload.sourceRoot ? payload.sourceRoot.replace(/\/?$/, "/") : "";
  known.set(file, { map: new modules.SourceMap(payload), url, root });
  return known.get(file);
}

/**
 * Reads a file, unless it has changed since the program started. After a new build in the same folder, a map does not
 * belong to the code that runs.
 *
 * @throws for a URL that is no file
 */
function unchangedText(url: URL): string | undefined {
  const files = process?.getBuiltinModule?.("fs");
  const found = files?.statSync(url);
  const isUsable = found?.isFile() && found.size <= bytesMax && found.ctimeMs <= performance.timeOrigin;
  return isUsable ? files?.readFileSync(url, "utf8") : undefined;
}
