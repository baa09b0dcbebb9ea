/** All faults and all workloads by name. */
import type { Target } from "./client.ts";
import type { Fault } from "./fault.ts";
import { badLinkFaults } from "./faults/bad-links.ts";
import { clockFaults } from "./faults/clocks.ts";
import { diskFaults } from "./faults/disks.ts";
import { failpointFaults } from "./faults/failpoints.ts";
import { linkFaults } from "./faults/links.ts";
import { memberFaults, wipe } from "./faults/members.ts";
import { processFaults } from "./faults/processes.ts";
import type { Workload } from "./workload.ts";
import { bank } from "./workloads/bank.ts";
import { callbacks } from "./workloads/callbacks.ts";
import { creates } from "./workloads/creates.ts";
import { leases } from "./workloads/leases.ts";
import { lists } from "./workloads/lists.ts";
import { queue } from "./workloads/queue.ts";
import { race } from "./workloads/race.ts";
import { register } from "./workloads/register.ts";
import { rendezvous } from "./workloads/rendezvous.ts";
import { timers } from "./workloads/timers.ts";

export const faults: readonly Fault[] = [
  ...processFaults,
  ...linkFaults,
  ...badLinkFaults,
  ...diskFaults,
  wipe,
  ...clockFaults,
  ...failpointFaults,
  ...memberFaults,
];

export interface WorkloadSetting {
  /** No fault of this run changes clocks. */
  readonly trueClocks: boolean;
  /** The address at which nodes can call this process back. */
  readonly callbackHost: string;
}

type Open = (target: Target, setting: WorkloadSetting) => Workload | Promise<Workload>;

export const workloads: Readonly<Record<string, Open>> = {
  creates,
  register,
  queue,
  rendezvous,
  race,
  bank,
  lists,
  leases,
  timers: (target, { trueClocks }) => timers(target, trueClocks),
  callbacks: (target, { callbackHost }) => callbacks(target, callbackHost),
};

/** @param names faults or groups of faults; undefined: all. @throws Error for an unknown name */
export function chooseFaults(names: readonly string[] | undefined): readonly Fault[] {
  if (names === undefined) return faults;
  return names.flatMap((name) => {
    const found = faults.filter((fault) => fault.name === name || fault.group === name);
    if (found.length === 0)
      throw new Error(`there is no fault ${name}; there are ${faults.map((one) => one.name).join(", ")}`);
    return found;
  });
}

/** @param names undefined: all. @throws Error for an unknown name */
export function chooseWorkloads(names: readonly string[] | undefined): readonly Open[] {
  return (names ?? Object.keys(workloads)).map((name) => {
    const open = workloads[name];
    if (open === undefined)
      throw new Error(`there is no workload ${name}; there are ${Object.keys(workloads).join(", ")}`);
    return open;
  });
}
