/** Commands that share an entry do what they would do one after the other, and nobody sees a part of it. */
import { expect } from "vitest";
import type { Command } from "../../select/command.ts";
import { keys } from "../../select/keys.ts";
import { Machine } from "../../select/machine.ts";
import type { Applied } from "../../select/outcome.ts";
import type { State } from "../../select/types.ts";
import { MapView } from "../../select/view.ts";
import { Random } from "../../tools/random.ts";
import { logOf, stepsOf } from "./run.ts";

/** Refuses a record that is called new and is not. */
class StrictView extends MapView {
  override put(key: string, value: unknown, isNew = false): void {
    if (isNew) expect(this.get(key)).toBeUndefined();
    super.put(key, value);
  }
}

/** Locks depend on the index, so those of the random log are not valid here. */
function withCurrentLock(command: Command, view: MapView): Command {
  if (!("lock" in command)) return command;
  const lock = (view.get(keys.state(command.id)) as State | undefined)?.lock?.token;
  return lock === undefined ? command : { ...command, lock };
}

/** Cuts a random log into groups. */
export function checkGroups(seed: number): void {
  const random = new Random(seed);
  const log = [...logOf([1 + (seed % 2), ...stepsOf(seed, 60)])];
  const [apart, together] = [new MapView(), new StrictView()];
  const [single, grouped] = [new Machine(apart), new Machine(together)];
  for (let index = 1; log.length > 0; index++) {
    const part = log.splice(0, 1 + random.below(12));
    const nowMs = part.at(-1)?.nowMs ?? 0;
    const expected: Applied[] = [];
    const commands = part.map((entry) => {
      const command = withCurrentLock(entry.command, apart);
      expected.push(single.apply({ index, nowMs, command }));
      return command;
    });
    const before = together.entries();
    const steps = grouped.steps({ index, nowMs, command: { kind: "group", commands } });
    let step = steps.next();
    for (; step.done !== true; step = steps.next()) expect(together.entries()).toEqual(before);
    expect(step.value, `seed ${seed}`).toEqual({
      outcome: { ok: true, answer: { kind: "group", outcomes: expected.map(({ outcome }) => outcome) } },
      effects: expected.flatMap(({ effects }) => effects),
    });
    expect(together.entries(), `seed ${seed}`).toEqual(apart.entries());
  }
}
