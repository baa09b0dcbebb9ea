/**
 * The real select engine, with its records in a map. A test decides when each command is applied, and can drop
 * commands.
 */
import { newestVersion } from "../../protocol/frozen/versions.ts";
import { SlctError } from "../../protocol/errors.ts";
import { VersionedMachine } from "../../cluster/machine.ts";
import type { Command } from "../../select/command.ts";
import type { Applied } from "../../select/outcome.ts";
import type { Settings } from "../../select/types.ts";
import type { Committed } from "../../cluster/node.ts";
import { compareKeys } from "../../select/keys.ts";
import { MapView } from "../../select/view.ts";

interface Queued {
  readonly command: Command;
  readonly resolve: (committed: Committed) => void;
  readonly reject: (error: SlctError) => void;
}

export const settings: Settings = {
  attemptsMax: 10,
  retentionMs: 3_600_000,
  requestMemoryMs: 86_400_000,
  selectsMax: 1024,
  callbackLeaseMs: 30_000,
  callbackRetryMs: null,
};

export class Engine {
  readonly view = new MapView();
  readonly machine = new VersionedMachine(this.view);
  index = 0;
  /** Log time of the commands that are applied next. */
  nowMs = 1_000_000;
  /** If set, every command is refused with this error. */
  outage: SlctError | undefined;
  /** If false, submitted commands wait for {@link commit}. */
  instant = true;
  readonly commands: Command[] = [];
  readonly queue: Queued[] = [];
  readonly #listeners: ((applied: Applied, at: { index: number; command: Command }) => void)[] = [];

  constructor(version = newestVersion) {
    this.#apply({ kind: "configure", seed: new Uint8Array(16), settings: { ...settings, version } });
  }

  readonly submit = (command: Command): Promise<Committed> => {
    if (this.outage !== undefined) return Promise.reject(this.outage);
    this.commands.push(command);
    if (this.instant) return Promise.resolve(this.#apply(command));
    return new Promise((resolve, reject) => this.queue.push({ command, resolve, reject }));
  };

  /** The listener is called before the response to the same entry, as in a real node. */
  listen(listener: (applied: Applied, at: { index: number; command: Command }) => void): void {
    this.#listeners.push(listener);
  }

  /** Applies all commands that wait, at once. */
  commit(): void {
    for (const { command, resolve } of this.queue.splice(0)) resolve(this.#apply(command));
  }

  /** Refuses the oldest command that waits. It is never applied. */
  lose(code: "timeout" | "no_leader" | "overloaded"): void {
    this.queue.shift()?.reject(new SlctError(code, "lost"));
  }

  /** The records in the key order of LevelDB. */
  range(options: { gte: string; lt: string; limit: number }): [string, unknown][] {
    return this.view
      .entriesWhere((key) => compareKeys(key, options.gte) >= 0 && compareKeys(key, options.lt) < 0)
      .sort(([a], [b]) => compareKeys(a, b))
      .slice(0, options.limit);
  }

  get(key: string): unknown {
    return this.view.get(key);
  }

  #apply(command: Command): Committed {
    this.index++;
    const applied = this.machine.apply({ index: this.index, nowMs: this.nowMs, command: structuredClone(command) });
    for (const listener of this.#listeners) listener(applied, { index: this.index, command });
    return { index: this.index, outcome: applied.outcome };
  }
}

/** Runs all pending promise callbacks, and those that follow from them. */
export async function settled(): Promise<void> {
  for (let round = 0; round < 20; round++) await Promise.resolve();
}
