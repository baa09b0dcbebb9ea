/**
 * Finds a large value in the places that may have it, and copies it with a check of its hash.
 */
import { createHash } from "node:crypto";
import { StoreError, type Download, type ObjectStore, type Upload } from "../object-store/store.ts";
import { transfer } from "../object-store/transfer.ts";
import type { Key } from "../../protocol/large-values.ts";
import { DamageError } from "../backup/errors.ts";
import { decrypted } from "./encryption.ts";
import { isMadeBy, objectName, ownName, valuesPrefixOf, type Owner } from "./names.ts";

/** One attempt to read a value. @returns undefined if this place lacks it */
export type Source = (key: Key, signal: AbortSignal) => Promise<Download | undefined>;

export type Copied = "copied" | "missing" | "damaged";

type Readable = Pick<ObjectStore, "getStream">;

/** Reads a value as a node of this cluster does. @throws StoreError */
export async function findValue(
  stores: readonly Readable[],
  { owner, key, signal }: { readonly owner: Owner; readonly key: Key; readonly signal: AbortSignal },
): Promise<Download | undefined> {
  // No cluster has stored anything under such a name, and a store would refuse it.
  if (/^\.\.?$|^\.slct-partial-/.test(key.cluster)) return undefined;
  const own = ownName(owner, key);
  // The takeover may move the value between the first two looks.
  const names = isMadeBy(owner, key) ? [own] : [own, objectName(key), own];
  for (const name of names) {
    for (const store of stores) {
      const found = await store.getStream(name, { signal });
      if (found !== undefined) return decrypted(found, owner.secret);
    }
  }
  return undefined;
}

/** Any text can name the folder of another cluster. So a folder that this process may not read counts as empty. */
export function storesSource(stores: readonly Readable[], owner: Owner): Source {
  return (key, signal) =>
    findValue(stores, { owner, key, signal }).catch((error: unknown) => {
      if (error instanceof StoreError && error.kind === "denied" && !isMadeBy(owner, key)) return undefined;
      throw error;
    });
}

/** Whether any cluster has large values there. If none has, nobody needs to search the records for keys. */
export async function hasAnyValues(stores: readonly ObjectStore[], signal: AbortSignal): Promise<boolean> {
  for (const store of stores) {
    for await (const clusterId of store.folders({ signal })) {
      try {
        for await (const { bytes } of store.list(valuesPrefixOf(clusterId), { signal })) if (bytes > 0) return true;
      } catch (error) {
        // The folder of another user, or a file with the name `values`, may hide anything.
        if (error instanceof StoreError && ["denied", "refused"].includes(error.kind)) return true;
        throw error;
      }
    }
  }
  return false;
}

/**
 * Gives `use` the value from the first source that has it whole. Transfers are repeated.
 *
 * @param use may be called again. Its chunks end with an error in place of the last one, unless they are the whole value
 * @throws StoreError, and the errors of `use`
 */
export async function copyValue(
  key: Key,
  { sources, signal }: { readonly sources: readonly Source[]; readonly signal: AbortSignal },
  use: (value: Upload, signal: AbortSignal) => Promise<void>,
): Promise<Copied> {
  let outcome: Copied = "missing";
  for (const source of sources) {
    const attempt = async (life: AbortSignal) => {
      const found = await source(key, life);
      if (found !== undefined) await pour(key, found, (value) => use(value, life));
      return found !== undefined;
    };
    try {
      if (await transfer(attempt, { signal })) return "copied";
    } catch (error) {
      if (!(error instanceof DamageError)) throw error;
      outcome = "damaged";
    }
  }
  return outcome;
}

async function pour({ sha256 }: Key, { bytes, chunks }: Download, use: (value: Upload) => Promise<void>) {
  // A store puts an error of its own in place of that of the chunks.
  let failure: unknown;
  async function* checked(): AsyncGenerator<Uint8Array> {
    const hash = createHash("sha256");
    let last: Uint8Array | undefined;
    try {
      for await (const chunk of chunks) {
        hash.update(chunk);
        if (last !== undefined) yield last;
        last = chunk;
      }
      if (hash.digest("hex") !== sha256) throw new DamageError("a large value has a wrong hash");
    } catch (error) {
      failure = error;
      throw error;
    }
    if (last !== undefined) yield last;
  }
  try {
    await use({ bytes, sha256, chunks: checked() });
  } catch (error) {
    throw failure ?? error;
  }
}
