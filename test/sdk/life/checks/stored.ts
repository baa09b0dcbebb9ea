/**
 * The checks that ask the cluster themselves: the counts of invariant 9, and invariant 10.
 */
import type { Client } from "../../../../sdk/client.js";
import { listedMax } from "../../../../sdk/library/schedules/overlap.js";
import type { Model, Violation } from "../model.js";

/** The second prefix also covers the states of the SDK. */
const filters = [{}, { prefix: "s" }] as const;
/** Limits and schedules outlive their runs. */
const lasting = /^slct\.(limit\/~(rule|def)\/|schedule)|^settings\//;

export async function checkCounts(client: Client): Promise<Violation[]> {
  const violations: Violation[] = [];
  for (const filter of filters) {
    const { Runs, Counts = {} } = await client.listRuns({ ...filter, counts: true, limit: 1000 });
    for (const [status, count] of Object.entries<number>(Counts)) {
      const listed = Runs.filter(({ Status }) => Status === status).length;
      if (count === listed || status === "retrying" || status === "owed") continue;
      const text = `the filter ${JSON.stringify(filter)} lists ${listed} ${status} runs, and counts ${count}`;
      violations.push({ rule: "counts", text });
    }
  }
  return violations;
}

/** The schedule still remembers its last runs. */
export async function checkLeftovers(client: Client, model: Model): Promise<Violation[]> {
  const names: string[] = [];
  for await (const { ID } of client.states()) names.push(ID);
  for await (const { Chan } of client.channels()) names.push(Chan);
  const remembered = model.runs.filter(({ way, isFork }) => way === "schedule" && !isFork).slice(-listedMax);
  return names
    .filter((name) => !lasting.test(name) && !remembered.some(({ id }) => name.startsWith(`${id}/`)))
    .map((name) => {
      const run = model.runs.find(({ id }) => name.startsWith(`${id}/`));
      return { rule: "left over", run, text: `${name} is still there` };
    });
}
