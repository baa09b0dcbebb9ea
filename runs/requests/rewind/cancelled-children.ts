/**
 * The part of a rewind that a worker does: only the code knows which of its cancelled children it still waits for.
 *
 * The worker repeats this until it has stored the outcome, so each child continues at most once for one rewind.
 */
import type { StateOut } from "../../../protocol/responses.js";
import { fingerprint } from "../../../protocol/frozen/fingerprint.js";
import { namespaceOf, splitId } from "../../../protocol/frozen/names.js";
import type { Child } from "../../rules/rewind/children.js";
import { deletedSignalsRisk } from "../../rules/rewind/risks.js";
import type { ChildChecks, RunningData } from "../../format/run.js";
import { inGroups } from "../repair.js";
import type { StateApi } from "../service.js";
import { lookAt } from "./children.js";
import { lookAtDropped } from "./dropped-children.js";
import { newReport } from "./report.js";
import { checkChild, continueChild, forChild, makeWay } from "./rewind.js";
import { signalsTo, unreadSignals, upToLastOf } from "./signals.js";

/** `late` has only the children whose starts the worker has dropped. */
export interface Wanted extends ChildChecks {
  /** The state of the run that the worker holds. */
  readonly state: StateOut;
  readonly data: Pick<RunningData, "seed" | "retried" | "gaps">;
  /** The children that the code waits for, and about which the rewind has not decided. */
  readonly wanted: readonly Child[];
}

export type ChildrenOutcome =
  /** The run must wait for the end of this child. */
  | { readonly waitsFor: string }
  /** The run must first take one signal for each of these inboxes, because dropped runs have left signals there. */
  | { readonly inboxes: readonly string[] }
  /** These are the decisions for `Gaps.children`. */
  | { readonly children: Readonly<Record<string, boolean>> };

/** @throws `bad_request` or `encoded` if a child can neither continue nor start again */
export async function continueCancelled(
  service: StateApi,
  {
    state,
    data: { seed, retried, gaps },
    wanted,
    ending,
    inTheWay,
    late = [],
    senders = [],
    beforeMs,
    isForced,
  }: Wanted,
): Promise<ChildrenOutcome> {
  const space = namespaceOf(state.ID);
  const caller = {
    state,
    space,
    ownId: splitId(state.ID).id,
    status: "running",
    isCompensating: retried?.isOwed === true,
  } as const;
  const verb = retried?.step === undefined ? "retry" : "reset";
  const deleted: string[] = [];
  const repeating = { ...caller, verb, beforeMs, knowsDescendants: true };
  for (const child of [...ending.map((id) => ({ id, isNamed: inTheWay.includes(id) })), ...late]) {
    const dropped = await lookAtDropped(service, repeating, child);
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
    return { ...child, ...(await lookAt(own, caller, child, { beforeMs })), wanted: "likely" as const };
  });
  const open = children.find(({ fate }) => fate.is === "ending");
  if (open) return { waitsFor: space + open.id };

  const request = fingerprint(`${seed} ${retried?.round}`);
  const orderFor = (child: (typeof children)[number]) => ({
    ...forChild(service, { isForced }, caller, child),
    request,
  });
  for (const child of children) await checkChild(service, orderFor(child), child, newReport());
  const again = children.filter(({ fate, isNamed }) => fate.is === "again" && isNamed).map(({ id }) => id);
  if (!isForced && !gaps?.dropsSignals) {
    for (const id of deleted) await checkSignals(service, space + id, new Set([caller.ownId, ...repeated]));
    for (const id of again) await checkSignals(service, space + id, repeated);
  }
  for (const child of children) if (child.fate.is === "continues") await continueChild(service, orderFor(child));
  await makeWay(
    service,
    [...deleted, ...again].map((id) => space + id),
  );
  return { children: Object.fromEntries(children.map(({ id, fate }) => [id, fate.is !== "again"])) };
}

/**
 * Checks the signals of a child again before it is deleted, because it can get signals after the client has looked.
 *
 * @param repeated the senders that send their signals again
 * @throws `bad_request`
 */
async function checkSignals(service: StateApi, id: string, repeated: ReadonlySet<string | undefined>): Promise<void> {
  const { signals = [] } = (await signalsTo(service, id)) ?? {};
  const { length } = signals.filter(({ sender }) => !repeated.has(sender));
  if (length === 0) return;
  const advice = `Delete ${id}, resume this run, and send the new child what it needs.`;
  throw service.error("bad_request", `${deletedSignalsRisk(id, length).why} ${advice}`);
}
