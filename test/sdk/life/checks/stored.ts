/**
 * The checks that ask the cluster themselves: counts, leftovers, timelines, labels, and the check of new code.
 */
import type { Client } from "../../../../sdk/client.js";
import { listedMax } from "../../../../sdk/library/schedules/overlap.js";
import { check } from "../../../../sdk/sdk.js";
import { ignoring } from "../../../../sdk/values/errors.js";
import { codecOf, workflowsOf, type Build } from "../application.js";
import type { Model, Violation } from "../model.js";
import { workflowNames } from "../story.js";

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

/** The timeline has each accepted repair of the run once. A restart or a deletion removes them with the run. */
export async function checkRepairs(client: Client, model: Model, id: string): Promise<Violation[]> {
  const run = model.find(id);
  const timeline = await client.getTimeline(id).catch(ignoring("not_found"));
  if (timeline === undefined) return [];
  const repairs = model.repairs.filter((one) => one.id === id && one.createdMs === run?.createdMs);
  return repairs.flatMap(({ reason, isAccepted }): Violation[] => {
    const { length } = timeline.Records.filter(({ Reason }) => Reason === reason);
    const text = `the timeline of ${id} has the ${isAccepted ? "accepted" : "refused"} repair "${reason}" ${length} times`;
    return length === Number(isAccepted) ? [] : [{ rule: "timeline", run, text }];
  });
}

export async function checkLabel(client: Client, id: string): Promise<Violation[]> {
  const { Labels, Vars } = await client.run(id).get();
  const { last } = (Vars ?? {}) as { last?: string };
  const label = Labels?.["last"];
  return label === last ? [] : [{ rule: "label", text: `${id} has the label ${label}, and the variable ${last}` }];
}

/** No deployment changes the steps without marking that, so `check` must let the code pass. */
export async function checkCode(client: Client, { setting, codes }: Model): Promise<Violation[]> {
  const build: Build = { setting, isThrowing: false, mended: new Set(), record: () => undefined };
  const types = [...workflowNames, "account"];
  const { findings } = await check({
    client,
    workflows: workflowsOf(build, codes),
    types,
    samples: 2,
    ...codecOf(setting),
  });
  return findings
    .filter(({ verdict }) => verdict === "breaks")
    .map(({ runs, message }) => ({ rule: "check", text: `the check says about ${runs.join(", ")}: ${message}` }));
}
