/** The frozen engine, and its hand-over to today's engine. slow/logs.test.ts of the parent folder replays real logs. */
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { VersionedMachine } from "../../../cluster/machine.ts";
import { frozenVersion } from "../../../migrations/version.ts";
import { versionIn } from "../../../select/version.ts";
import { loadIndexes } from "../../../cluster/store/load-indexes.ts";
import { newestVersion } from "../../../protocol/frozen/versions.ts";
import type { Command } from "../../../select/command.ts";
import { keys } from "../../../select/keys.ts";
import type { Meta } from "../../../select/types.ts";
import { MapView } from "../../../select/view.ts";
import { logOf, stepsOf } from "../../select/run.ts";
import { storeOf } from "./logs.ts";

test("the frozen engine is that of release 0.5.0, which freeze.ts rebuilds", () => {
  const bytes = readFileSync(new URL("../../../migrations/engine-4.js", import.meta.url));
  expect(createHash("sha256").update(bytes).digest("hex")).toBe(
    "3a610a6f0e9aa48e49e170c8d357cddcda1ddec432dcee5e88abebc3ace35389",
  );
});

class Replica {
  readonly view = new MapView();
  machine = new VersionedMachine(this.view);

  async restart(): Promise<void> {
    this.machine = new VersionedMachine(this.view);
    await loadIndexes(storeOf(this.view), this.machine);
  }
}

function inVersion(command: Command, version: number): Command {
  return command.kind === "configure" ? { ...command, settings: { ...command.settings, version } } : command;
}

test("replicas agree across the rise, whether they start before it, after it, or never again", async () => {
  const riseAt = 40;
  const indexed = new Set<string>();
  for (let seed = 1; seed <= 6; seed++) {
    const replicas = [new Replica(), new Replica(), new Replica()] as const;
    const [steady, early, late] = replicas;
    for (const { index, nowMs, command } of logOf(stepsOf(seed, 60))) {
      const apply = (one: Command) => replicas.map(({ machine }) => machine.apply({ index, nowMs, command: one }));
      const [first, ...others] = apply(inVersion(command, frozenVersion));
      expect(others, `seed ${seed}, entry ${index}`).toEqual([first, first]);
      if (index === riseAt - 1) await early.restart();
      if (index !== riseAt) continue;
      const { seed: secret, settings } = steady.view.get(keys.meta) as Meta;
      expect(versionIn(steady.view)).toBe(frozenVersion);
      apply(inVersion({ kind: "configure", seed: secret, settings }, newestVersion));
      for (const [key] of steady.view) indexed.add(key.slice(0, 1));
      await late.restart();
    }
    expect(versionIn(steady.view)).toBe(newestVersion);
    expect([early.view.entries(), late.view.entries()]).toEqual([steady.view.entries(), steady.view.entries()]);
  }
  expect([...indexed], "pending states, parked polls and rows of limits").toEqual(
    expect.arrayContaining(["p", "q", "l"]),
  );
});
