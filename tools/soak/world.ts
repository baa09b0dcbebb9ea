/**
 * What the stories of the soak test share.
 */
import type { Client } from "slct/client";
import type { Random } from "../random.ts";
import { endStep, type Expected } from "./checks.ts";
import { addEffect } from "./effects.ts";
import type { Workflows } from "./workflows.ts";

export interface World extends Workflows {
  /** A restore replaces it. */
  client: Client;
  readonly dir: string;
  readonly random: Random;
  readonly expected: Map<string, Expected>;
  /** What the approved orders have added to the till. */
  revenue: number;
}

/** A story checks its own results, and says which side effects it expects. */
export type Story = (world: World, n: number) => Promise<unknown>;

/** A story, or the work that is left at the end, is stuck after this time. */
export const patienceMs = 180_000;

const atMostOnce = ["charge", "pay"];

/** Waits for the result. No step of the run may begin after that. */
export async function finish(
  { client, dir, expected }: World,
  run: string,
  steps: readonly string[],
  optional = atMostOnce,
): Promise<unknown> {
  expected.set(run, { steps, optional, atMostOnce });
  return client
    .run(run)
    .result()
    .finally(() => addEffect(dir, { run, step: endStep, key: run }));
}
