/**
 * Copies the large values that the lines of a file refer to into the archive, because the cluster deletes them after their runs.
 */
import type { ObjectStore } from "../../../cluster/object-store/store.ts";
import { transfer } from "../../../cluster/object-store/transfer.ts";
import { isSlctError, SlctError } from "../../../sdk/client.ts";
import { BrokenDownload, DamagedValue, download, isRefusedByStore } from "../states/download.ts";
import { Unfinished } from "../errors.ts";
import { callsOf, checkGivenUp, type Line, type Source } from "./source.ts";

/** If the download of a value breaks off this often, the export stops. */
const downloadsMax = 12;

/** Copies the large values that the archive lacks. A lost value does not stop the export, but one that cannot be read does. */
export async function copyValues(lines: readonly Line[], source: Source, store: ObjectStore, signal: AbortSignal) {
  for (const { end, keys } of lines) {
    for (const key of keys) {
      await copyValue(key, source, store, signal).catch((error: unknown) => {
        if (isUnreadable(error)) checkGivenUp(source, end.ID, error);
        if (isUnreadable(error) || isLost(error))
          return source.onLoss(`the archive lacks a large value of ${end.ID}: ${(error as Error).message}`);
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

function isLost(error: unknown): boolean {
  return error instanceof DamagedValue || isSlctError(error, "not_found", "forbidden", "bad_id");
}

function isUnreadable(error: unknown): boolean {
  return error instanceof BrokenDownload || isSlctError(error, "internal") || isRefusedByStore(error);
}
