/**
 * What a commit tells the service about shared channels. An offer is a select that sends or receives at one.
 *
 * When a run gets any result, the service suspends its offers until a commit confirms that the code has handled that
 * result. So a commit names the handled results as soon as an offer waits for that. It also returns the values that no
 * code has got to their channels, and the last commit lists those that are unread.
 */
import { caseOps } from "../../../protocol/http/case-ops.js";
import { cancelSelect } from "../../../protocol/frozen/names.js";
import { present } from "../../../protocol/frozen/present.js";
import type { ResultOut } from "../../../protocol/http/responses.js";
import { retrySelect, startSelect, type JournalEntry } from "../../../runs/format/run.js";
import { cutOff, unreadValuesOf } from "../../../runs/rules/unread-values.js";
import { droppedOf, signalsIn } from "../../../runs/views/unread.js";
import { mutedSelects } from "./contests.js";
import { unlessEmpty } from "./data.js";
import type { Request } from "./request.js";
import { interruptionOf, outcomeOf, type Run } from "../run.js";

/**
 * Whether others wait until a commit has seen the new results: the offers of the run, those of its children after an
 * interruption, or a sender that has asked for a receipt.
 */
export function isAwaitedOutside({ unstored: { results }, open }: Run): boolean {
  if (open.offers.size > 0) return results.length > 0;
  return results.some(({ Select, OwesReceipt }) => OwesReceipt ?? (Select === cancelSelect && open.calls > 0));
}

/** A value that came for a select which the code has given up must not wait in this run for a receive that may not come. */
export function returnUnasked({ durable, unstored }: Run): void {
  for (const { Select } of durable.takeover.giveUp(unstored.results)) unstored.returned.add(Select);
}

/** Adds the fields about handovers to the body of a commit that stores all changes. */
export function withHandovers(run: Run, body: Request["body"], keepsLease: boolean): Request["body"] {
  const { results, returned } = run.unstored;
  const namesSeen = run.open.offers.size > 0 || isAwaitedOutside(run) || results.some(({ From }) => From !== undefined);
  const stays = (id: string) => !returned.has(id);
  const seen = namesSeen ? [...run.selects.unnamed].filter(stays) : [];
  if (returned.size > 0) Object.assign(body, { Cancel: body.Cancel?.filter(stays), Return: [...returned] });
  // If the worker dies, the run is delivered again only if its state has a result. Returning a value removes its
  // result.
  if (keepsLease && returned.size > 0 && results.every(({ Select }) => returned.has(Select))) {
    const wake = { ID: retrySelect(startSelect, run.commits.turns + 1), Cases: [{ Op: caseOps.default }] };
    Object.assign(body, { Add: [...(body.Add ?? []), wake] });
  }
  return Object.assign(
    body,
    present({
      Seen: unlessEmpty(seen),
      Mute: unlessEmpty(mutedSelects(run)),
      Unread: unreadOf(run),
      Dropped: droppedBy(run),
    }),
  );
}

/** An interruption has ended a loop, which drops these entries. The end of the run must still list their unread values. */
export function keepCutOffValues(run: Run, dropped: readonly JournalEntry[]): void {
  if (interruptionOf(run) === undefined) return;
  const { durable, origin } = run;
  const isNew = ({ Select }: ResultOut) => !durable.unfinished.some((known) => known.Select === Select);
  durable.unfinished = [...durable.unfinished, ...cutOff(origin.id, dropped).filter(isNew)];
}

/** The end of a run also drops the signals that have left their inboxes, and have not reached the code. */
function droppedBy(run: Run): Request["body"]["Dropped"] {
  const { id } = run.origin;
  const held = outcomeOf(run) === undefined ? [] : signalsIn(id, run.durable.takeover.received);
  return droppedOf(id, [...run.unstored.dropped.values(), ...held]);
}

function unreadOf(run: Run): Request["body"]["Unread"] {
  const outcome = outcomeOf(run);
  if (outcome === undefined) return undefined;
  const kept = [...run.durable.unfinished, ...run.durable.takeover.received];
  const isInterrupted = "error" in outcome && interruptionOf(run) !== undefined;
  return unlessEmpty(unreadValuesOf(run.origin.id, { journal: run.journal.entries, kept, isInterrupted }));
}
