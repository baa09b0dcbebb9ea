/**
 * Stores the latest events of the feed when the node stops in order, so that readers miss none after the restart.
 *
 * The file is valid for one applied index. After a crash the node has another applied index and ignores the file.
 */
import { join } from "node:path";
import type { Event } from "../node.ts";
import { readIfThere, replaceFileLater } from "./directory.ts";

/** Events after the index `floor`, up to `applied`. */
export interface KeptEvents {
  readonly floor: number;
  readonly applied: number;
  readonly events: readonly Event[];
}

const version = 1;

export class EventsFile {
  readonly #file: string;

  constructor(dataDir: string) {
    this.#file = join(dataDir, "events.json");
  }

  /** Undefined if there are none for this index. */
  read(applied: number): KeptEvents | undefined {
    const text = readIfThere(this.#file);
    if (text === undefined) return undefined;
    try {
      const found = JSON.parse(text) as KeptEvents & { readonly version: number };
      return found.version === version && found.applied === applied ? found : undefined;
    } catch {
      // The feed works without the file: readers are told that they missed events.
      return undefined;
    }
  }

  /** Ignores errors, because a full disk must not prevent the node from stopping. */
  async write(kept: KeptEvents): Promise<void> {
    await replaceFileLater(this.#file, JSON.stringify({ version, ...kept })).catch(() => undefined);
  }
}
