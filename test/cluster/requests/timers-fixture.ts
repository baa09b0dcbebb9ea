/** The timers of a leader with the real engine. Submitted commands are applied at the time of the fake clock. */
import { expect } from "vitest";
import { Timers } from "../../../cluster/deadlines/timers.ts";
import { keys } from "../../../select/keys.ts";
import type { Command } from "../../../select/command.ts";
import type { State } from "../../../select/types.ts";
import { countedTime } from "../counted-time.ts";
import { Engine } from "../engine.ts";

export const startMs = 1_000_000;

/** A state with one select that waits for a time. */
export const sleeper = (id: string, deadlineMs: number): Command => ({
  ...{ kind: "put", id, digest: id },
  selects: [{ id: "1", choice: "random", cases: [{ op: "time", form: { kind: "at" }, deadlineMs }] }],
});

export function open() {
  const engine = new Engine();
  const world = { rangeCalls: 0, hold: undefined as Promise<void> | undefined };
  const errors: unknown[] = [];
  const commit = (command: Command) => {
    engine.nowMs = Math.max(engine.nowMs, Date.now());
    return engine.submit(command);
  };
  const time = countedTime();
  const timers = new Timers({
    store: {
      get: (key) => engine.get(key),
      range: async (options) => {
        world.rangeCalls++;
        const page = engine.range(options);
        await world.hold;
        return page;
      },
    },
    submit: commit,
    time,
    clock: () => Date.now(),
    observeLateness: (seconds) => expect(seconds).toBeGreaterThanOrEqual(0),
    onError: (error) => errors.push(error),
  });
  engine.listen(({ effects }) => {
    for (const effect of effects) if (effect.kind === "armed") timers.onArmed(effect.key);
  });
  const expired = () => engine.commands.flatMap((command) => (command.kind === "expire" ? [command.keys] : []));
  const isAwake = (id: string) => (engine.get(keys.state(id)) as State).status === "pending";
  return { engine, timers, world, commit, expired, isAwake, errors, time };
}
