/**
 * Bugs between the store and its files. Only runs with real stores can show them.
 */
import type { Bug } from "./bug.ts";

const bugsOnDisk: readonly Omit<Bug, "store">[] = [
  {
    name: "keys-as-text",
    file: "cluster/store/level/level.ts",
    find: ".repeat(keyBytesMax));",
    replace: ".repeat(1));",
    why: "LevelDB ignores the end of some long keys",
  },
  {
    name: "read-during-flush",
    file: "cluster/store/level-store.ts",
    find: "this.#active.find(key) ?? this.#frozen?.find(key) ?? this.#clean",
    replace: "this.#active.find(key) ?? this.#clean",
    why: "a read during a flush returns an old value",
  },
  {
    name: "values-removed-too-soon",
    file: "cluster/store/value-files/value-files.ts",
    find: "if (blockers.size > 0) continue;",
    replace: "if (blockers.size > 1e9) continue;",
    why: "a value file is removed while a view still reads it",
  },
];

export const storeBugs: readonly Bug[] = bugsOnDisk.map((bug) => ({ ...bug, store: "real" }));
