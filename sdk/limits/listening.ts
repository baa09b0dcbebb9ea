/**
 * The selects with which a gate waits. It has one that blocks, or several that do not. So all of them have their results when
 * a worker gets the gate, and none is ever withdrawn.
 */
import { gateChannel, queueChannel, readGateId, ruleChannel, ruleId } from "../../protocol/limits.js";
import type { Gate, LimitName } from "../../protocol/limits.js";
import { resultChannel } from "../../protocol/names.js";
import type { CaseBody, SelectBody } from "../../protocol/requests.js";
import { boundIn, fitsAt, forgetsAt, roomIn } from "./room.js";

/** If this select takes its default, nobody waits ahead of the first head. */
export const passSelect = "pass";

/** Further priorities wait until some of these are served. */
const prioritiesMax = 500;
/** Further runs that replace others wait in their channel. */
const headsMax = 32;
/** After so many busy turns in a row, each turn takes twice as many messages as the one before. */
const batches = { after: 3, max: 32 } as const;
/**
 * A blocked gate asks its oldest permits whether their runs still exist. It does so when nothing has moved for twice as long
 * as usual, or as at the last check. So a gate whose runs end as they always do seldom asks.
 */
const checks = { permits: 8, minMs: 5000, maxMs: 600_000 } as const;
/** A gate also asks when nothing has moved for so long. Otherwise the permit of a deleted run would keep it for ever. */
const quietMsMax = 24 * 3_600_000;
/** An idle gate is still there after this time only if its worker has died before it could delete it. */
const idleMs = 600_000;

export interface Listening {
  readonly selects: readonly SelectBody[];
  readonly gate: Gate;
  readonly isIdle: boolean;
}

export function ruleChannelOf(id: string, { rule }: Gate): string {
  return ruleChannel(ruleId(readGateId(id) as LimitName), rule + 1);
}

const recv = (Chan: string): CaseBody => ({ Op: 1, Chan });
const select = (ID: string, Cases: readonly CaseBody[]): SelectBody => ({ ID, Cases, Choice: "order" });
const otherwise: CaseBody = { Op: 4 };

/** @param gate after its turn, at the time `gate.at` */
export function listening(id: string, gate: Gate, { isKept }: { readonly isKept: boolean }): Listening {
  const { at: nowMs, used, heads: [head] = [], priorities = [], heldUntil = nowMs, streak = 0 } = gate;
  const room = heldUntil > nowMs ? 0 : roomIn(gate, nowMs);
  const opensAt = Math.max(heldUntil, fitsAt(gate, head?.weight ?? 1, nowMs));
  const checkAt = used > 0 && opensAt === Infinity ? checkTime(gate) : Infinity;
  const mustCheck = head !== undefined || gate.mustCheck !== undefined;
  const quietAt = used > 0 ? Math.max(gate.movedAt, gate.checkedAt) + quietMsMax : Infinity;
  if ((mustCheck && checkAt <= nowMs) || quietAt <= nowMs) return check(id, gate);

  const news = [
    recv(ruleChannelOf(id, gate)),
    recv(gateChannel(id, "in")),
    ...(priorities.length < prioritiesMax ? [recv(gateChannel(id, "priority"))] : []),
  ];
  const ahead = [...priorities, 0].filter((one) => !head || one > (head.priority ?? 0)).sort((a, b) => b - a);
  const queues = ahead.map((one) => recv(queueChannel(id, one)));
  if (!head && streak >= batches.after && priorities.length < batches.max) {
    const length = Math.min(2 ** (streak - batches.after + 1), batches.max);
    const one = (n: number) => select(`${n}`, [...news, ...(n < room ? queues : []), otherwise]);
    return { selects: Array.from({ length }, (_, n) => one(n)), gate, isIdle: false };
  }

  const cases = [
    ...news,
    ...(head ? [recv(resultChannel(head.id))] : []),
    ...(room >= 1 ? queues : []),
    ...crowded(id, gate),
  ];
  if (opensAt <= nowMs && (head || priorities.length >= prioritiesMax))
    return { selects: [select(passSelect, [...cases, otherwise])], gate, isIdle: false };
  if (!mustCheck && checkAt < Infinity) cases.push({ ...recv(gateChannel(id, "next")), NotBefore: checkAt });
  const isEmpty = used === 0 && !head && opensAt <= nowMs;
  const isIdle = isEmpty && gate.starts === undefined;
  const dueAt = Math.min(
    opensAt > nowMs ? opensAt : Infinity,
    mustCheck ? checkAt : Infinity,
    quietAt,
    isIdle ? (isKept ? Infinity : nowMs + idleMs) : isEmpty ? forgetsAt(gate) : Infinity,
  );
  return { selects: [select("wait", dueAt < Infinity ? [...cases, { Op: 3, At: dueAt }] : cases)], gate, isIdle };
}

/** The cases for runs that do not wait at a full gate. */
function crowded(id: string, gate: Gate): CaseBody[] {
  const { heads = [], used, replaced = 0, at } = gate;
  const isFull = heads.length > 0 || roomIn(gate, at) < 1;
  const replacing = heads.filter(({ full }) => full === "replace").length;
  const mustReplace = replacing > 0 && replaced < used && used - replaced + replacing > boundIn(gate).count;
  return [
    ...(mustReplace ? [{ Op: 2, Chan: gateChannel(id, "replace") } as const] : []),
    ...(isFull && heads.length < headsMax ? [recv(gateChannel(id, "full"))] : []),
  ];
}

function checkTime({ movedAt, checkedAt, gapMs = 0 }: Gate): number {
  const quietMs = Math.max(checks.minMs, 2 * gapMs, 2 * (checkedAt - movedAt));
  return Math.min(movedAt + quietMs, checkedAt + checks.maxMs);
}

function check(id: string, before: Gate): Listening {
  const { at, used, mustCheck } = before;
  const gate = { ...before, checkedAt: at, mustCheck: mustCheck === "always" ? mustCheck : undefined };
  const one = (n: number) => select(`check ${n}`, [{ Op: 2, Chan: gateChannel(id, "check") }, otherwise]);
  return { selects: Array.from({ length: Math.min(used, checks.permits) }, (_, n) => one(n)), gate, isIdle: false };
}
