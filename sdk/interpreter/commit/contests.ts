/**
 * Of the cases of one select, only one sends or receives at shared channels, even if the cases are branches that continue
 * after their handover.
 *
 * The first handover in a branch makes that branch the winner. Each other branch that has or makes an offer then waits
 * for nothing more, and the select's own cases at shared channels are muted. Timers, signals and steps among the cases can
 * still end the select. The code sees nothing of all this, so a replay need not know when it has happened.
 */
import { readAs } from "../../../runs/format/format.ts";
import type { JournalEntry, Received } from "../../../runs/format/run.ts";
import { handoverIn } from "../../../runs/rules/unread-values.ts";
import { withFailedIterations } from "../../../runs/rules/rewind/values.ts";
import type { Contest, OpenSelect } from "../open.ts";
import type { Run } from "../run.ts";
import { ensureWithdrawn } from "./unstored.ts";

/** @param branches the operations of the branches among the cases of the select */
export function beginContest(run: Run, select: OpenSelect, branches: readonly string[]): void {
  if (branches.length + Number(select.isOffer ?? false) > 1) (run.contests ??= new Map()).set(select.op, { branches });
}

export function isInContest({ contests }: Run, op: string): boolean {
  return [...(contests?.values() ?? [])].some(({ branches }) => branches.some((branch) => isIn(branch, op)));
}

/** Whether these entries, or the finished iterations of these loops, have sent or received at a shared channel. */
export function hasHandedOver(run: Run, entries: readonly JournalEntry[], loops: readonly Received[] = []): boolean {
  const isHandover = (entry: JournalEntry) =>
    readAs(entry, "loop") ? entry.handedOver : handoverIn(run.origin.id, entry);
  return loops.some(({ handedOver }) => handedOver) || withFailedIterations(entries).some(isHandover);
}

/** Withdraws the selects of the branches that have lost. Call it when the code has had all its turns. */
export function stopLosers(run: Run, contests: Map<string, Contest>): void {
  const { open } = run;
  for (const [op, contest] of contests) {
    const offering = contest.branches.filter((branch) => open.hasOfferIn(branch));
    const select = open.get(op);
    // An interruption ends the select, but a protected branch continues.
    if (select === undefined && offering.length === 0) contests.delete(op);
    if (offering.length === 0 && !(select?.kind === "select" && select.isOffer)) continue;
    contest.winner ??= winnerOf(run, contest);
    if (contest.winner !== undefined)
      for (const branch of offering) if (branch !== contest.winner) silence(run, branch);
  }
}

/** The selects whose own cases at shared channels have lost against one of their branches. */
export function mutedSelects({ open }: Run, contests: ReadonlyMap<string, Contest>): string[] {
  const isOffer = (op: string) => (open.get(op) as OpenSelect | undefined)?.isOffer;
  return [...contests].flatMap(([op, { winner }]) => (winner !== undefined && isOffer(op) ? op : []));
}

function winnerOf(run: Run, { branches }: Contest): string | undefined {
  const branchOf = (op: string) => branches.find((branch) => isIn(branch, op));
  const first = run.journal.entries.find((entry) => branchOf(entry.op) && hasHandedOver(run, [entry]));
  const [loop] = [...(run.loops?.frames ?? [])].find(([op, { handedOver }]) => handedOver && branchOf(op)) ?? [];
  return branchOf(loop ?? first?.op ?? "");
}

/**
 * The selects stay open for the code, but the service does not have them. One of them may get its result before the
 * commit has withdrawn it. It counts as interrupted, so the code then executes again, and gets that result.
 */
function silence({ open, selects, unstored }: Run, branch: string): void {
  for (const one of open.values()) {
    if (one.kind !== "select" || !isIn(branch, one.op)) continue;
    open.unqueue(one);
    if (!selects.registered.delete(one.op)) continue;
    const { cancels, interrupted } = ensureWithdrawn(unstored);
    cancels.add(one.op);
    interrupted.add(one.op);
  }
}

function isIn(branch: string, op: string): boolean {
  return op.startsWith(`${branch}.`);
}
