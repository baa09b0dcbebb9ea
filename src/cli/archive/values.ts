/**
 * Copies the large values that the lines of a file name into the archive, because the cluster deletes them after their runs.
 */
import type { ObjectStore } from "../../../objects/store.js";
import { keyMark, keysIn } from "../../../protocol/large-values.js";
import { isSlctError } from "../../../sdk/client.js";
import { DamagedValue, download } from "../download.js";
import type { Line, Source } from "./source.js";

/** A value that the archive has is not copied again. One that is lost for good gets a warning, and stops no export. */
export async function copyValues(lines: readonly Line[], source: Source, store: ObjectStore, signal: AbortSignal) {
  for (const { end, bytes } of lines) {
    for (const key of bytes.includes(keyMark) ? keysIn(bytes.toString("latin1")) : []) {
      const name = `values/${key}`;
      if (await has(store, name, signal)) continue;
      const options = { ...source.calls, mayRepeat: true };
      await download(source.transport, key, options, (value) => store.putStream(name, value, { signal })).catch(
        (error: unknown) => {
          if (!(error instanceof DamagedValue || isSlctError(error, "not_found", "forbidden"))) throw error;
          source.warn(`the archive lacks a large value of ${end.ID}: ${error.message}`);
        },
      );
    }
  }
}

/** A list would read the whole folder for each value. */
async function has(store: ObjectStore, name: string, signal: AbortSignal): Promise<boolean> {
  const probe = new AbortController();
  const abort = () => probe.abort(signal.reason);
  signal.addEventListener("abort", abort);
  try {
    return (await store.getStream(name, { signal: probe.signal })) !== undefined;
  } finally {
    signal.removeEventListener("abort", abort);
    probe.abort();
  }
}
