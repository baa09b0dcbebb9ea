/**
 * The process that enforces one limit for one key.
 *
 * A run waits in a send to the gate, on one channel for each priority. The gate lets it pass by receiving. So the service keeps
 * the queue, and a run that is cancelled or deleted leaves it. A run does not release its place, because a crash could
 * prevent that. The gate waits for its result instead, and checks from time to time that it has not been deleted.
 */
import { otherwise, recv, type Case } from "../values/cases.js";
import { resultChannel } from "../../protocol/names.js";
import type { ProcessContext } from "../process/context.js";
import { process, type ProcessDefinition } from "../process/definition.js";
import type { Rule } from "../process/limits.js";

/** What a run sends to pass. Its rule counts from then on. */
export interface Ticket extends Rule {
  readonly id: string;
  /** A channel that is closed as long as the run exists. */
  readonly permit: string;
}

interface Gate extends Rule {
  readonly holders: readonly Pick<Ticket, "id" | "permit">[];
  /** When the last runs passed a rate. */
  readonly starts: readonly number[];
  /** Priorities other than 0 at which runs may wait. */
  readonly priorities: readonly number[];
  /** Time of the last event. After a replay, `p.now()` does not know the events of earlier iterations. */
  readonly at: number;
  readonly passedAt: number;
  /** Null: the gate has nothing to remember, and can be deleted. */
  readonly checkAt: number | null;
}

/** Further priorities wait until some of these are served. */
const prioritiesMax = 500;
/** The pause between two checks is a part of the time since the last run passed. */
const checkMs = { min: 5000, part: 1 / 4, max: 600_000 } as const;

export const queueChannel = (id: string, priority: number): string => `${id}/~queue/${priority}`;
export const priorityChannel = (id: string): string => `${id}/~priority`;

export const gate: ProcessDefinition<null, never> = {
  ...process<null, never>("slct.limit", { version: 1, keep: "result" }, (p) => {
    const open = {
      count: 1,
      holders: [],
      starts: [],
      priorities: [],
      at: 0,
      passedAt: 0,
      checkAt: p.now() + checkMs.min,
    };
    return p.scope((p) => p.loop<Gate, never>(open, next), { cancel: "ignore" });
  }),
  mustEnd: true,
};

async function next(now: Gate, p: ProcessContext): Promise<Gate> {
  const { count, periodMs = 0, holders, starts, priorities, checkAt } = now;
  const notBefore = (starts.at(-count) ?? -Infinity) + periodMs;
  const served = holders.length < count ? [...priorities, 0].sort((a, b) => b - a) : [];
  Object.assign(p.vars, { running: holders.length, idle: checkAt === null });
  const cases: Record<string, Case<object>> = {};
  // In a busy gate other cases are always ready, so the timer of the check would never win.
  if (checkAt !== null && checkAt <= now.at) return check(now, p);
  if (priorities.length < prioritiesMax) cases["priority"] = recv(priorityChannel(p.info.id));
  for (const [n, { id }] of holders.entries()) cases[`end ${n}`] = recv(resultChannel(id));
  if (notBefore > now.at) cases["open"] = p.at(notBefore);
  else for (const one of served) cases[`pass ${one}`] = recv(queueChannel(p.info.id, one));
  if (checkAt !== null) cases["check"] = p.at(checkAt);
  const { tag, value } = (await p.select(cases, { choice: "order" })) as { tag: string; value?: unknown };
  const [kind, n] = tag.split(" ");
  const awake = { ...now, at: p.now(), checkAt: Math.min(checkAt ?? Infinity, p.now() + checkMs.min) };
  if (kind === "open") return awake;
  if (kind === "check") return { ...now, at: p.now(), priorities: "pass 0" in cases ? [] : priorities };
  if (kind === "priority") return { ...awake, priorities: [...new Set([...priorities, Number(value)])] };
  if (kind === "end") return { ...awake, holders: holders.filter((_, at) => at !== Number(n)) };
  const { id, permit, ...rule } = value as Ticket;
  const counted = rule.periodMs
    ? { starts: [...starts, p.now()].slice(-rule.count) }
    : { holders: [...holders, { id, permit }] };
  return { ...awake, ...rule, ...counted, passedAt: p.now(), priorities: priorities.filter((one) => one <= Number(n)) };
}

async function check(now: Gate, p: ProcessContext): Promise<Gate> {
  const look = (permit: string) => p.select({ there: recv(permit), gone: otherwise() });
  const found = await Promise.all(now.holders.map(({ permit }) => look(permit)));
  const holders = now.holders.filter((_, n) => found[n]?.tag === "there");
  const quietMs = now.at - now.passedAt;
  const leftMs = (now.periodMs ?? 0) - quietMs;
  const pauseMs = Math.max(checkMs.min, leftMs, Math.min(Math.round(quietMs * checkMs.part), checkMs.max));
  const isIdle = holders.length + now.priorities.length === 0 && leftMs <= 0;
  return { ...now, holders, checkAt: isIdle ? null : now.at + pauseMs };
}
