/**
 * The side effects of the soak test: lines that all processes append to one file. So they have one order, and outlast a kill.
 */
import { appendFileSync, readFileSync } from "node:fs";
import { join } from "node:path";

export interface Effect {
  readonly run: string;
  readonly step: string;
  /** The idempotency key. */
  readonly key: string;
  readonly atMs: number;
}

export function effectsFile(dir: string): string {
  return join(dir, "effects.jsonl");
}

export function addEffect(dir: string, effect: Omit<Effect, "atMs">): void {
  appendFileSync(effectsFile(dir), `${JSON.stringify({ ...effect, atMs: Date.now() })}\n`);
}

export function readEffects(dir: string): Effect[] {
  const lines = readFileSync(effectsFile(dir), "utf8").split("\n").filter(Boolean);
  return lines.map((line) => JSON.parse(line) as Effect);
}
