/** Judges the side effects that the programs of a site have written. */
import { readFileSync } from "node:fs";
import { expect } from "vitest";
import { createClient } from "../../../sdk/client.ts";
import { namespace, packersMax, tickEveryMs } from "./shop.ts";
import type { Site } from "./site.ts";

function linesOf(site: Site, name: string): string[] {
  return readFileSync(site.file(name), "utf8").trimEnd().split("\n");
}

export function effectsOf(site: Site, ...names: readonly string[]): string[] {
  return [...new Set(linesOf(site, "effects"))].filter((line) => names.some((name) => line.startsWith(`${name} `)));
}

export function expectEffects(site: Site): void {
  const numbers = effectsOf(site, "ship").map((_, n) => `number ${n + 1}`);
  const all = linesOf(site, "effects");
  expect([...new Set(all)].sort()).toEqual(
    [...linesOf(site, "expected"), ...numbers, ...effectsOf(site, "tick")].sort(),
  );
  // Only an overloaded machine makes a worker lose a run. The step that it could not store may then run again.
  const repeated = all.filter((line, at) => all.indexOf(line) !== at);
  expect(repeated.length, repeated.join()).toBeLessThanOrEqual(site.output.match(/ was lost: /g)?.length ?? 0);
  let packers = 0;
  for (const line of effectsOf(site, "enter", "leave")) {
    packers += line.startsWith("enter") ? 1 : -1;
    expect(packers, line).toBeLessThanOrEqual(packersMax);
  }
  const last = new Map<string, string>();
  for (const line of effectsOf(site, "open", "close")) {
    const [verb = "", , tenant = ""] = line.split(" ");
    expect(verb, `${tenant} has one report at a time`).not.toBe(last.get(tenant));
    last.set(tenant, verb);
  }
}

/** Call it when the schedule is removed. @returns the number of its runs */
export async function expectAllTicks(site: Site): Promise<number> {
  const client = createClient({ endpoints: site.endpoints, namespace });
  for await (const { ID } of client.states({ prefix: "tick/" })) await client.run(ID).result();
  const ticks = effectsOf(site, "tick")
    .map((line) => Date.parse(line.slice(-24)))
    .sort();
  expect(ticks.length).toBeGreaterThan(1);
  expect(ticks, "the schedule has missed no time").toEqual(ticks.map((_, n) => (ticks[0] ?? 0) + n * tickEveryMs));
  return ticks.length;
}
