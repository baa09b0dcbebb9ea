/**
 * Reads the limit that a run waits for: its value, its use, and the place of the run in its queue.
 *
 * The parts are read one after the other while runs pass, so the numbers may be of slightly different moments. What the token
 * may not read is left out.
 */
import type { WhyOut } from "../../../protocol/http/inspection.ts";
import { boundText } from "../../../protocol/frozen/limits.ts";
import { ruleIn } from "../../../protocol/limits.ts";
import type { Rule } from "../../../protocol/limits.ts";
import { writtenPart } from "../../../protocol/names.ts";
import type { LimitWaitOut } from "../../../protocol/http/runs.ts";
import { isEnd, type RunView } from "../../views/summary.ts";
import { atTake, limitWaitOut, placesMax } from "../../views/waiting.ts";
import type { AtLimit, LimitFacts } from "../../views/waiting.ts";
import type { StateApi } from "../service.ts";
import { ignoring } from "../states.ts";

/** A node refuses an inspection while many others are running. After this many tries, the place is left out. */
const triesMax = 3;

/** Tells only the name of the limit. That needs no request, so a list can show it for every run. */
export function nameLimit(service: StateApi, view: RunView): LimitWaitOut | undefined {
  const at = takeOf(service, view);
  return at && limitWaitOut(at, namesOf(at, view));
}

/**
 * Asks the node at which limit the take of the run waits, and for its place in that queue.
 * @returns the limit, and the select in which the run waits
 */
export async function readLimit(
  service: StateApi,
  view: RunView,
): Promise<{ select: string; out: LimitWaitOut } | undefined> {
  const first = takeOf(service, view);
  if (first === undefined) return undefined;
  const why = await readWhy(service, view.state.ID);
  const wait = why?.Waits.find(({ Select, Op }) => Select === first.select.ID && Op === "take");
  const use = wait?.Limit;
  if (wait === undefined || use === undefined)
    return { select: first.select.ID, out: limitWaitOut(first, namesOf(first, view)) };
  const at = atTake([first.select], first.nowMs, use) ?? first;
  const rule = ruleIn((await service.getState(use.ID).catch(ignoring("forbidden")))?.Data);
  const holders = wait.Partners.flatMap(({ ID }) => (ID === undefined ? [] : { ID }));
  const facts: LimitFacts = {
    ...namesOf(at, view, rule),
    Value: boundText({
      count: use.Count,
      ...(use.Period !== undefined && { periodMs: Math.round(use.Period * 1000) }),
    }),
    Declared: rule && boundText(rule.declared),
    InUse: at.limit.kind === "concurrency" ? use.InUse : undefined,
    ...(wait.Place === undefined
      ? { Ahead: (wait.Of ?? 0) > placesMax ? placesMax - 1 : undefined }
      : { Place: wait.Place }),
    Waiting: Math.max(wait.Of ?? 1, wait.Place ?? 1),
    HeldUntil: (use.RestsUntil ?? 0) > at.nowMs ? use.RestsUntil : undefined,
    Holders: holders.length > 0 ? holders : undefined,
  };
  return { select: at.select.ID, out: limitWaitOut(at, facts) };
}

function takeOf(service: StateApi, { status, state }: RunView): AtLimit | undefined {
  return isEnd(status) ? undefined : atTake(state.Selects, service.nowMs());
}

/**
 * Finds the full name and key of a limit, whose ID has only fingerprints of long ones. The run knows them, unless a
 * codec hides it.
 */
function namesOf({ limit: { name, key } }: AtLimit, { run }: RunView, rule?: Rule): LimitFacts {
  const texts = [...(run?.queued?.names ?? []), ...(rule?.keys ?? []).map(([one]) => one)];
  return { Name: rule?.name ?? writtenPart(name, texts), Key: key && writtenPart(key, texts) };
}

async function readWhy(service: StateApi, id: string): Promise<WhyOut | undefined> {
  let why: WhyOut | undefined;
  for (let tries = 0; why === undefined && tries < triesMax; tries++)
    why = await service.inspect("why", id).catch(ignoring("not_found", "overloaded"));
  return why;
}
