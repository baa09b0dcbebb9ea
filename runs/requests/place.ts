/**
 * Reads the limit that a run waits for: its value, its use, and the place of the run in its queue.
 *
 * The parts are read one after the other while runs pass, so the numbers may be of slightly different moments. What the token
 * may not read is left out.
 */
import type { ChannelsOut, StateOut } from "../../protocol/responses.js";
import type { WhyOut } from "../../protocol/inspection.js";
import { boundText, queueChannel, readQueueChannel, ruleId, type Bound } from "../../protocol/frozen/limits.js";
import { boundOf, isGate, ruleIn } from "../../protocol/limits.js";
import type { Gate, Rule, Ticket } from "../../protocol/limits.js";
import { writtenPart } from "../../protocol/names.js";
import { pageMax, statePath } from "../../protocol/paths.js";
import type { LimitWaitOut } from "../../protocol/runs.js";
import { isEnd, type RunView } from "../views/summary.js";
import { atGate, atTake, gateAt, limitWaitOut, placesMax } from "../views/waiting.js";
import type { AtGate, AtLimit, LimitFacts } from "../views/waiting.js";
import type { StateApi } from "./service.js";
import { get, stateOf, ignoring } from "./states.js";

/** A gate that has work and gets no worker for so long is worth a remark. */
const unservedMs = 5000;
/** A node refuses an inspection while many run. After so many tries the place is left out. */
const triesMax = 3;

/** Only the name of the limit. It needs no request, so a list can have it. */
export function nameLimit(service: StateApi, view: RunView): LimitWaitOut | undefined {
  const at = gateOf(service, view) ?? takeOf(service, view);
  return at && limitWaitOut(at, namesOf(at, view));
}

/** @returns also the select in which the run waits */
export async function readLimit(
  service: StateApi,
  view: RunView,
): Promise<{ select: string; out: LimitWaitOut } | undefined> {
  const at = gateOf(service, view);
  if (at === undefined) return readTake(service, view);
  const read = <T>(path: string, query = {}) => get<T>(service, path, query).catch(ignoring("not_found", "forbidden"));
  const [state, ruleState, queues, why] = await Promise.all([
    read<StateOut>(statePath(at.gate)),
    read<StateOut>(statePath(view.space + ruleId(at.limit))),
    read<ChannelsOut>("/channel", { prefix: queueChannel(at.gate, 0).slice(0, -1), limit: pageMax }),
    readWhy(service, view.state.ID),
  ]);
  const gate = isGate(state?.Data) ? state.Data : undefined;
  const rule = ruleIn(ruleState?.Data);
  const bound = rule ? boundOf(rule, at.limit.key) : (gate?.bound ?? (state && ticketBound(at)));
  const wait = why?.Waits.find(({ Select, Chan }) => Select === at.select.ID && gateAt(Chan) === at.gate);
  const holders = wait?.Partners.flatMap(({ ID }) => (ID === undefined ? [] : { ID })) ?? [];
  const facts: LimitFacts = {
    ...namesOf(at, view, rule),
    Value: bound && boundText(bound),
    Declared: rule && boundText(rule.declared),
    InUse: at.limit.kind === "concurrency" ? gate?.used : undefined,
    ...(queues && placeOf(at, { id: view.ownId, gate, queues, wait })),
    HeldUntil: (gate?.heldUntil ?? 0) > at.nowMs ? gate?.heldUntil : undefined,
    UnservedSince: state && unservedSince(state, at.nowMs),
    Holders: holders.length > 0 ? holders : undefined,
  };
  return { select: at.select.ID, out: limitWaitOut(at, facts) };
}

/** The node knows at which limit a take stands, and its place there. */
async function readTake(service: StateApi, view: RunView): ReturnType<typeof readLimit> {
  const first = takeOf(service, view);
  if (first === undefined) return undefined;
  const why = await readWhy(service, view.state.ID);
  const wait = why?.Waits.find(({ Select, Op }) => Select === first.select.ID && Op === "take");
  const use = wait?.Limit;
  if (wait === undefined || use === undefined)
    return { select: first.select.ID, out: limitWaitOut(first, namesOf(first, view)) };
  const at = atTake([first.select], first.nowMs, use) ?? first;
  const rule = ruleIn((await stateOf(service, use.ID).catch(ignoring("forbidden")))?.Data);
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

/** The ID of a gate has fingerprints of long names and keys. A codec hides what the run knows of them. */
function namesOf({ limit: { name, key } }: AtLimit, { run }: RunView, rule?: Rule): LimitFacts {
  const texts = [...((run?.admission?.at ?? run?.queued)?.names ?? []), ...(rule?.keys ?? []).map(([one]) => one)];
  return { Name: rule?.name ?? writtenPart(name, texts), Key: key && writtenPart(key, texts) };
}

async function readWhy(service: StateApi, id: string): Promise<WhyOut | undefined> {
  let why: WhyOut | undefined;
  for (let tries = 0; why === undefined && tries < triesMax; tries++)
    why = await get<WhyOut>(service, statePath(id, "/why")).catch(ignoring("not_found", "overloaded"));
  return why;
}

function gateOf(service: StateApi, { status, state }: RunView): AtGate | undefined {
  return isEnd(status) ? undefined : atGate(state.Selects, service.nowMs());
}

/** For a limit without a stored rule: each run brings the value in its ticket. */
function ticketBound({ select }: AtGate): Bound | undefined {
  const ticket = select.Cases[0]?.Data as Partial<Ticket> | null | undefined;
  return typeof ticket?.count === "number" ? (ticket as Ticket) : undefined;
}

function unservedSince({ Status, Results }: StateOut, nowMs: number): number | undefined {
  const since = Math.floor(Math.min(...Results.map(({ At }) => At)));
  return Status === "pending" && nowMs - since >= unservedMs ? since : undefined;
}

interface Line {
  readonly id: string;
  readonly gate: Gate | undefined;
  readonly queues: ChannelsOut;
  /** The case of the run at the gate. */
  readonly wait: WhyOut["Waits"][number] | undefined;
}

/** Higher priorities go first. Within one, the runs that the gate has taken are ahead of those in the channel. */
function placeOf({ priority }: AtGate, { id, gate, queues, wait }: Line): LimitFacts {
  if (queues.Cursor !== null) return {};
  const heads = gate?.heads ?? [];
  const headAt = priority === undefined ? heads.findIndex((head) => head.id === id) : -1;
  const own = priority ?? heads[headAt]?.priority ?? 0;
  const sentAbove = (lowest: number) =>
    queues.Channels.filter(({ Chan }) => (readQueueChannel(Chan)?.priority ?? -Infinity) > lowest).reduce(
      (sum, { Senders }) => sum + Senders,
      0,
    );
  const isAhead = ({ priority = 0 }: Ticket, at: number) =>
    priority > own || (priority === own && (headAt < 0 || at < headAt));
  const ahead = sentAbove(own) + heads.filter(isAhead).length;
  const all = sentAbove(-Infinity) + heads.length;
  const inChannel = priority === undefined ? 1 : wait?.Place;
  if (inChannel !== undefined) return { Place: ahead + inChannel, Waiting: Math.max(all, ahead + inChannel) };
  return { Ahead: (wait?.Of ?? 0) > 2 * placesMax ? ahead + placesMax : undefined, Waiting: Math.max(all, 1) };
}
