/**
 * Finds deadlocks of calls. A call to an object that waits for the caller would wait for ever, because the object
 * handles no messages meanwhile.
 *
 * An object counts as waiting if one of its selects waits only for the result of its call. A call that nobody awaits
 * blocks nobody.
 */
import { resultChannel } from "../../protocol/frozen/names.ts";
import type { WrittenError } from "../../runs/format/run.ts";
import type { OpenSelect } from "./open.ts";
import type { Effect } from "./commit/unstored.ts";

export interface Deadlock {
  readonly kind: "deadlock";
  readonly effect: Effect;
  readonly error: WrittenError;
}

/** @returns the effects as they are to be stored, or the first call that would cause a deadlock */
export function checkCalls(effects: readonly Effect[], calls: Iterable<OpenSelect>): readonly Effect[] | Deadlock {
  if (!effects.some((effect) => effect.kind === "spawn" && effect.spawn.data.callers)) return effects;
  const awaited = new Set(Array.from(calls, ({ cases }) => (cases.length === 1 ? cases[0]?.Chan : undefined)));
  const checked: Effect[] = [];
  for (const effect of effects) {
    if (effect.kind !== "spawn") {
      checked.push(effect);
      continue;
    }
    const { spawn } = effect;
    const { callers = [], ...data } = spawn.data;
    const isAwaited = awaited.has(resultChannel(spawn.id));
    const at = isAwaited && spawn.to ? callers.indexOf(spawn.to.id) : -1;
    if (at >= 0) {
      const chain = [...callers.slice(at), spawn.to?.id].join(" → ");
      return { kind: "deadlock", effect, error: { message: `a circle of calls: ${chain}`, code: "deadlock" } };
    }
    checked.push(isAwaited ? effect : { ...effect, spawn: { ...spawn, data } });
  }
  return checked;
}
