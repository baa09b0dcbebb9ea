/**
 * The step of the soak test. It has a side effect, and then takes some time, in which its worker may die.
 */
import { existsSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { Failure, type StepOptions, type WorkflowContext } from "slct/sdk";
import { addEffect } from "./effects.ts";

/** @param run names the side effect. Default: the ID of the run */
export type Work = (p: WorkflowContext, step: string, run?: string, options?: StepOptions) => PromiseLike<void>;

const workMs = 150;

export function workIn(dir: string): Work {
  return (p, step, run = p.info.id, options = {}) =>
    p.step(
      step,
      async ({ idempotencyKey: key }) => {
        if (isOnStrike(dir, { run, step })) throw new Failure(`nobody can ${step}`, { code: "strike" });
        addEffect(dir, { run, step, key });
        await pause(workMs);
      },
      options,
    );
}

interface Strike {
  readonly run: string;
  readonly step: string;
}

/** Makes a step fail in all workers. @returns the function that ends the strike */
export function strike(dir: string, which: Strike): () => void {
  writeFileSync(fileOf(dir, which), "");
  return () => rmSync(fileOf(dir, which));
}

export function isOnStrike(dir: string, which: Strike): boolean {
  return existsSync(fileOf(dir, which));
}

function fileOf(dir: string, { run, step }: Strike): string {
  return join(dir, `strike-${step}-${encodeURIComponent(run)}`);
}
