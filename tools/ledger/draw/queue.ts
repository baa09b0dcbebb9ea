/**
 * Draws a case in which runs queue at a limit of 1, while priorities, full workers, deployments and stops try to change their order.
 */
import type { Action, Case, Deed, Program } from "../case.ts";
import type { Dice } from "./dice.ts";

export function drawQueue(dice: Dice): Omit<Case, "seed"> {
  const charge = { kind: "charge", seconds: dice.maybe(0.5, 3) } as const;
  const program: Program = {
    main: {
      body: [charge, ...dice.some(0.7, { kind: "sleep", time: "20s" } as const)],
      concurrency: 1,
      isKeyed: dice.flag(0.3),
    },
    changedLimit: dice.maybe(0.4, dice.pick(["none", "other key"] as const)),
    slots: dice.maybe(0.6, 1),
    migrates: dice.flag(0.3),
    secondWorker: dice.maybe(0.5, "today" as const),
  };
  const start = (): Deed => ({ do: "start", count: dice.pick([1, 2]), priority: dice.maybe(0.5, dice.pick([1, 2])) });
  const deploy = (): Deed => ({ do: "deploy", keepsOldWorkers: dice.flag(0.7) });
  const stop: Deed = { do: "toggle stop" };
  const scenes: readonly (readonly Deed[])[] = [
    [start()],
    [deploy(), start()],
    [{ do: "outage", actions: 2 }, start(), start()],
    [stop, deploy(), start()],
    [deploy(), stop, start()],
    [stop, start(), stop],
  ];
  const deeds = [...dice.some(0.7, start()), ...dice.pick(scenes), ...dice.pick(scenes), start()];
  return { program, story: deeds.map((deed): Action => ({ ...deed, thenWait: dice.pick(["1s", "1s", "10s"]) })) };
}
