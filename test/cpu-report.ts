/**
 * Prints the CPU time of each test file and of each tier, beside their budgets. CPU time varies with the machine, so a
 * missed budget is marked and fails nothing.
 */
import type { Reporter } from "vitest/node";
import { tiers, type Tier } from "./tiers.ts";

export interface FileTime {
  readonly path: string;
  readonly tier: string;
  readonly cpuMs: number;
}

export const cpuReporter: Reporter = {
  onTestRunEnd(modules) {
    const times = modules.map((module) => ({
      path: module.relativeModuleId,
      tier: module.project.name,
      cpuMs: module.meta().cpuMs ?? 0,
    }));
    modules[0]?.project.vitest.logger.log(["", ...cpuReport(times)].join("\n"));
  },
};

/** The slowest files come last, directly above the sum of their tier. */
export function cpuReport(times: readonly FileTime[]): string[] {
  const sorted = times.toSorted((a, b) => a.cpuMs - b.cpuMs);
  return tiers.flatMap((tier) => {
    const own = sorted.filter((time) => time.tier === tier.name);
    return own.length === 0 ? [] : linesOf(tier, own);
  });
}

function linesOf({ name, budgetSeconds, fileBudgetSeconds }: Tier, times: readonly FileTime[]): string[] {
  const sumMs = times.reduce((sum, { cpuMs }) => sum + cpuMs, 0);
  return [
    ...times.map(({ path, cpuMs }) => line(path, cpuMs, fileBudgetSeconds)),
    line(`the tier ${name}, whose budget is ${budgetSeconds} s`, sumMs, budgetSeconds),
  ];
}

function line(what: string, cpuMs: number, budgetSeconds = Infinity): string {
  const seconds = cpuMs / 1000;
  const mark = seconds > budgetSeconds ? ` (over ${budgetSeconds} s)` : "";
  return `cpu: ${seconds.toFixed(1).padStart(6)} s  ${what}${mark}`;
}
