/**
 * Decides when a run must wait for an operator because of its family: its originals, its forks, and the other forks of
 * its originals. A fork must not continue on work that one of them has compensated, and no run may compensate a child
 * that another one has compensated or still relies on.
 */
import { causeMark, reversedHold, seedMark, sharedHold } from "../format/repairs/forks.ts";
import type { Acceptance, Hold, Reversal } from "../format/repairs/forks.ts";
import type { RunningData } from "../format/run.ts";
import type { RunView } from "../views/summary.ts";

/** What a worker knows of the run that it executes. */
export interface Member extends Pick<RunView, "state" | "space" | "ownId"> {
  readonly data: Pick<RunningData, "seed" | "retried" | "defersFrom">;
  /** The epochs of the calls of `p.defer` that have had no effect, because they belong to an original. */
  readonly skipped: ReadonlySet<number>;
  /** The children with IDs from the code that the run has started itself. A compensation may reverse any of them. */
  readonly children: ReadonlySet<string>;
}

export interface Notices {
  readonly reversals: readonly Reversal[];
  readonly acceptances: readonly Acceptance[];
}

/** A child on which an original or a completed fork relies. */
export interface SharedChild {
  readonly child: string;
  readonly other: string;
}

/** Whether a compensation of another run can concern the further work of this one. */
export function mayRelyOnOthers({ data, skipped, children }: Member): boolean {
  return data.retried?.forkOf !== undefined && skipped.size + children.size > 0;
}

export function holdBeforeWork(member: Member, { reversals, acceptances }: Notices): Hold | undefined {
  const mark = seedMark(member.data.seed);
  const ofCopiedWork = sinceRepair(member, reversals).filter(
    ({ seed, epochs }) => seed === mark && epochs.some((epoch) => member.skipped.has(epoch)),
  );
  const ofChildren = reversals.filter(({ children }) => children.some((child) => member.children.has(child)));
  const holds = [...ofCopiedWork, ...ofChildren].map(({ by }) => reversedHold(by));
  return firstUnaccepted(holds, acceptances);
}

export function holdBeforeCompensating(
  member: Member,
  { reversals, acceptances }: Notices,
  shared: readonly SharedChild[],
): Hold | undefined {
  const reversed = reversals.flatMap(({ by, children }) =>
    children.flatMap((child) => (member.children.has(child) ? { child, other: by } : [])),
  );
  // One resume accepts all children that are shared with one run, so the cause names only the first.
  const firstOfEach = new Map([...shared, ...reversed].toReversed().map((one) => [one.other, one]));
  return firstUnaccepted([...firstOfEach.values()].map(sharedHold), acceptances);
}

/**
 * The reversal by an original that has ended, provided that it has compensated anything. It may not have told
 * the fork of its compensations.
 *
 * @param fork the run that was forked from `original`: the member, or one of its originals
 */
export function reversalByEnd(member: Member, original: RunView, fork: Member["data"]): Reversal | undefined {
  const { state, status, run, ownId } = original;
  if (status !== "failed" && status !== "cancelled") return undefined;
  // If the original had ended before the fork was planned, the user has accepted the risk with "force".
  const forkedAt = Math.min(member.state.CreatedAt, member.data.retried?.at ?? Infinity);
  if (state.UpdatedAt < forkedAt) return undefined;
  // After a reset, its compensations may be for other work than the copied one.
  const { keys = 0, at = 0 } = run?.retried ?? {};
  if (run?.defersFrom !== undefined || (keys > 0 && at >= member.state.CreatedAt)) return undefined;
  const epochs = [...member.skipped].filter((epoch) => epoch < (fork.defersFrom ?? 0));
  return { by: ownId, t: state.UpdatedAt, seed: seedMark(run?.seed ?? fork.seed), epochs, children: [] };
}

/** A repair has checked the earlier reversals of copied work itself. Only the record of a fork has no `error`. */
function sinceRepair({ data: { retried } }: Member, reversals: readonly Reversal[]): readonly Reversal[] {
  return retried?.error === undefined ? reversals : reversals.filter(({ t }) => t >= retried.at);
}

function firstUnaccepted(holds: readonly Hold[], acceptances: readonly Acceptance[]): Hold | undefined {
  const accepted = new Set(acceptances.map((one) => one.accepted));
  return holds.find(({ cause }) => !accepted.has(causeMark(cause)));
}
