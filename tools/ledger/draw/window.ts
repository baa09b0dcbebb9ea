/**
 * Draws a case in which events pass a batch or a debounce, while crashes, deployments and an operator try to lose or repeat them.
 */
import type { Action, Case, Deed, Program } from "../case.ts";
import type { Dice } from "./dice.ts";

export function drawWindow(dice: Dice): Omit<Case, "seed"> {
  const program: Program = {
    main: { body: [{ kind: "charge" }] },
    window: dice.pick(["batch", "batch", "debounce"] as const),
    swapsWindow: dice.flag(0.4),
    alwaysReplays: dice.flag(0.3),
    secondWorker: dice.maybe(0.3, "today" as const),
  };
  const send = (): Deed => ({
    do: "send",
    count: dice.pick([1, 2, 5]),
    byHttp: dice.flag(0.4),
    isDeep: dice.flag(0.1),
  });
  const scene = (): readonly Deed[] =>
    dice.pick<readonly Deed[]>([
      [send()],
      [{ do: "crash", skips: dice.below(4), isStored: dice.flag(0.5) }, send()],
      [{ do: "lose", skips: dice.below(4) }, send()],
      [{ do: "outage", actions: 1 }, send()],
      [send(), { do: "deploy", keepsOldWorkers: dice.flag(0.5) }],
      [send(), { do: "repeat" }],
      [send(), { do: "rewind window", by: dice.pick(["reset", "fork"] as const), from: dice.below(6) }],
    ]);
  const deeds = [{ do: "start" } as const, ...scene(), ...scene(), ...scene(), ...scene()];
  const waits = ["1s", "1s", "10s", "30s", "4m"];
  return { program, story: deeds.map((deed): Action => ({ ...deed, thenWait: dice.pick(waits) })) };
}
