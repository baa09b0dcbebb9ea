/**
 * `--codec FILE`: loads the codecs with which a command reads and writes encoded runs. Keys stay on this machine.
 */
import { pathToFileURL } from "node:url";
import type { Codec, Codecs } from "../../../sdk/client.ts";
import { UsageError } from "../errors.ts";

const example = 'The file is a module such as: export default encrypted(key), with encrypted from "slct/client"';

/** @throws UsageError */
export async function loadCodecs(file: string | undefined): Promise<Codecs> {
  if (file === undefined) return [];
  const module = (await import(pathToFileURL(file).href).catch((error: unknown) => {
    throw new UsageError(`${file} cannot be loaded: ${error instanceof Error ? error.message : String(error)}`);
  })) as { readonly default?: unknown };
  const codecs = [module.default].flat();
  if (codecs.length > 0 && codecs.every(isCodec)) return codecs;
  throw new UsageError(`the default export of ${file} is neither a codec nor a list of codecs`, example);
}

function isCodec(value: unknown): value is Codec {
  const { name, encode, decode } = (value ?? {}) as Partial<Codec>;
  return typeof name === "string" && typeof encode === "function" && typeof decode === "function";
}
