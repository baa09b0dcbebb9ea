/**
 * Copies the large values that the lines of a file refer to into the archive, because the cluster deletes them after their runs.
 */
import type { ObjectStore } from "../../../cluster/object-store/store.js";
import { transfer } from "../../../cluster/object-store/transfer.js";
import { isSlctError, SlctError } from "../../../sdk/client.js";
import { BrokenDownload, DamagedValue, download } from "../download.js";
import { Unfinished } from "../errors.js";
import { callsOf, isRefusedByStore, type Line, type Source } from "./source.js";

/**
 * If the download of a value breaks off this often, the value counts as damaged. With fewer attempts, a bad network
 * could cost the archive a value.
 */
const downloadsMax = 12;

/**
 * Copies the large values that the archive lacks. A value that cannot be read causes a warning, and does not stop the
 * export.
 */
export async function copyValues(lines: readonly Line[], source: Source, store: ObjectStore, signal: AbortSignal) {
  for (const { end, keys } of lines) {
    for (const key of keys) {
      await copyValue(key, source, store, signal).catch((error: unknown) => {
        if (isLost(error)) return source.warn(`the archive lacks a large value of ${end.ID}: ${error.message}`);
        if (!(error instanceof SlctError)) throw error;
        throw new Unfinished(error, `The next export continues with this large value of ${end.ID}.`);
      });
    }
  }
}

async function copyValue(key: string, source: Source, store: ObjectStore, signal: AbortSignal): Promise<void> {
  const name = `values/${key}`;
  if ((await store.size(name, { signal })) !== undefined) return;
  const attempt = (signal: AbortSignal) => {
    const options = { ...callsOf(source), signal, mayRepeat: true, downloadsMax };
    return download(source.transport, key, options, (value) => store.putStream(name, value, { signal }));
  };
  await transfer(attempt, { signal });
}

function isLost(error: unknown): error is Error {
  if (error instanceof DamagedValue || error instanceof BrokenDownload) return true;
  return isSlctError(error, "not_found", "forbidden", "bad_id", "internal") || isRefusedByStore(error);
}
