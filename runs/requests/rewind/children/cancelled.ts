/**
 * The part of a rewind that a worker does: only the code knows which of its cancelled children it still waits for.
 *
 * The worker repeats this until it has stored the outcome, so each child continues at most once for one rewind.
 */
import type { StateOut } from "../../../../protocol/http/responses.ts";
import { fingerprint } from "../../../../protocol/frozen/fingerprint.ts";
import { namespaceOf, splitId } from "../../../../protocol/frozen/names.ts";
import type { Child } from "../../../rules/rewind/children.ts";
import { deletedSignalsRisk } from "../../../rules/rewind/risks.ts";
import type { ChildChecks, RunningData } from "../../../format/run.ts";
import { inGroups } from "../../repairs/repair.ts";
import type { StateApi } from "../../service.ts";
import { droppedBeforeMs, lookAt } from "./children.ts";
import { lookAtDropped } from "./dropped.ts";
import { newReport } from "../report.ts";
import { checkChild, continueChildren, forChild, makeWay, type Call } from "../rewind.ts";
import { signalsTo, unreadSignals, upToLastOf, type Signal } from "../signals.ts";

/** The run that the worker holds. */
interface Held {
  readonly state: StateOut;
  readonly data: Pick<RunningData, "seed" | "retried" | "gaps">;
}

export interface Wanted extends ChildChecks, Held {
  /** The children that the code waits for, and about which the rewind has not decided. */
  readonly wanted: readonly Child[];
}

export type ChildrenOutcome =
  /** The run must wait for the end of this child. */
  | { readonly waitsFor: string }
  /** The run must first take one signal for each of these inboxes, because dropped runs have left signals there. */
  | { readonly inboxes: readonly string[] }
  /** For each child that the code waits for: whether it continues, or starts again. */
  | { readonly children: Readonly<Record<string, boolean>> };

/** @throws `bad_request` or `encoded` if a child can neither continue nor start again */
export async function continueCancelled(service: StateApi, held: Wanted): Promise<ChildrenOutcome> {
  const { data, wanted, ending, inTheWay, senders = [], beforeMs, isForced, accepted } = held;
  const { retried, gaps } = data;
  const caller = callerOf(held);
  const { space } = caller;
  const verb = retried?.step === undefined ? "retry" : "reset";
  const deleted: string[] = [];
  const parent = { ...caller, verb, beforeMs: droppedBeforeMs(data), knowsDescendants: true };
  for (const id of ending) {
    const dropped = await lookAtDropped(service, parent, { id, isNamed: inTheWay.includes(id) });
    // The rewind has not cancelled a run that a dropped child has started later. Such a run may never end, so nobody
    // waits for it.
    const open = dropped.ending.find((one) => !dropped.cancelled.includes(one));
    if (open !== undefined) return { waitsFor: space + open };
    deleted.push(...dropped.inTheWay);
  }
  const repeated = new Set([...ending, ...senders]);
  const taken = repeated.size > 0 ? upToLastOf(await unreadSignals(service, caller), repeated) : [];
  if (taken.length > 0) return { inboxes: taken.map(({ chan }) => space + chan) };
  const children = await inGroups(service, wanted, async (own, child) => {
    return { ...child, ...(await lookAt(own, caller, child, { beforeMs })), isAwaited: false };
  });
  const open = children.find(({ fate }) => fate.is === "ending");
  if (open) return { waitsFor: space + open.id };

  const request = requestOf(held);
  const orderFor = (child: (typeof children)[number]) => ({
    ...forChild(service, { isForced, accepted }, caller, child),
    request,
  });
  for (const child of children) await checkChild(service, orderFor(child), child, newReport());
  const again = children.filter(({ fate, isNamed }) => fate.is === "again" && isNamed).map(({ id }) => id);
  if (!isForced && !gaps?.dropsSignals) {
    for (const id of deleted) await checkSignals(service, space + id, new Set([caller.ownId, ...repeated]));
    for (const id of again) await checkSignals(service, space + id, repeated);
  }
  await continueChildren(service, children.filter(({ fate }) => fate.is === "continues").map(orderFor));
  await makeWay(
    service,
    [...deleted, ...again].map((id) => space + id),
  );
  return { children: Object.fromEntries(children.map(({ id, fate }) => [id, fate.is !== "again"])) };
}

function callerOf({ state, data }: Held): Call["caller"] {
  const names = { space: namespaceOf(state.ID), ownId: splitId(state.ID).id };
  return { state, ...names, status: "running", isCompensating: data.retried?.isOwed === true };
}

/** All deliveries of one rewind make the same request. */
function requestOf({ data: { seed, retried } }: Held): string {
  return fingerprint(`${seed} ${retried?.round}`);
}

/**
 * Checks the signals and requests of a child again before it is deleted, because it can get more after the client has
 * looked.
 *
 * @param repeated the senders that send their signals again
 * @throws `bad_request`
 */
async function checkSignals(service: StateApi, id: string, repeated: ReadonlySet<string | undefined>): Promise<void> {
  const { signals = [], requests = [] } = (await signalsTo(service, id)) ?? {};
  const advice = `Delete ${id}, resume this run, and send the new child what it needs.`;
  const check = (received: readonly Signal[], kind: "signal" | "request") => {
    const { length } = received.filter(({ sender }) => !repeated.has(sender));
    if (length > 0) throw service.error("bad_request", `${deletedSignalsRisk(id, length, kind).why} ${advice}`);
  };
  check(signals, "signal");
  check(requests, "request");
}
