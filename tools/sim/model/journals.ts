/**
 * Journals of states in the naive model: a plain list for each state.
 */
import { keys } from "../../../select/keys.ts";
import { removedMax } from "../../../select/channels/chan.ts";
import type { JournalChange } from "../../../select/command.ts";
import type { Deadline } from "../../../select/timers/timer.ts";
import type { Owner, Raw, State } from "../../../select/types.ts";
import type { Random } from "../../random.ts";
import type { ModelState } from "./records.ts";
import { textOf } from "./world.ts";

interface Records {
  readonly states: ReadonlyMap<string, State>;
  readonly deadlines: ReadonlyMap<string, Deadline>;
  readonly entries: ReadonlyMap<string, Raw>;
}

interface Changing {
  readonly journal?: JournalChange;
}

/** Mostly a few entries more; sometimes a cut, more than one entry of the log removes, or more than there is. */
export function journalOf(random: Random, length: number): JournalChange | undefined {
  if (!random.chance(0.25)) return undefined;
  const count = random.chance(0.002) ? removedMax + 200 : random.below(4);
  const name = random.below(1000);
  const add = Array.from({ length: count }, (_, at) => new Uint8Array(Buffer.from(`"é${name}.${at}"`)));
  const keep = random.chance(0.02) ? length + 1 : random.below(length + 1);
  return { ...(random.chance(0.4) ? { keep } : {}), ...(random.chance(0.9) ? { add } : {}) };
}

/** Whether it keeps more entries than there are. */
export function keepsTooMany({ journal }: Changing, state: ModelState | undefined): boolean {
  return (journal?.keep ?? 0) > (state?.journal.length ?? 0);
}

export function changeJournal(state: ModelState, { journal }: Changing): void {
  if (journal === undefined) return;
  const { keep = state.journal.length, add = [] } = journal;
  state.journal = [...state.journal.slice(0, keep), ...add.map((entry) => textOf(entry) ?? "")];
}

export function entriesIn(
  { entries }: Pick<Records, "entries">,
  { life = 0, journal }: State,
): readonly (string | undefined)[] {
  return Array.from({ length: journal?.length ?? 0 }, (_, at) => textOf(entries.get(keys.entry(life, at))));
}

/** Each record is in a journal, or a deadline will remove it. */
export function checkJournals({ entries, states, deadlines }: Records, report: (problem: string) => void): void {
  const expected = new Set<string>();
  const add = ({ life }: Pick<Owner, "life">, from: number, to: number) => {
    for (let at = from; at < to; at++) expected.add(keys.entry(life, at));
  };
  for (const { id, life = 0, journal } of states.values()) {
    if (journal === undefined) continue;
    if (journal.length === 0) report(`${id}: an empty journal`);
    add({ life }, 0, journal.length);
    for (let at = 0; at < journal.length; at++) {
      if (!entries.has(keys.entry(life, at))) report(`${id}: entry ${at} is missing`);
    }
  }
  for (const one of deadlines.values()) if (one.kind === "journal") add(one.owner, one.from, one.to);
  for (const key of entries.keys()) if (!expected.has(key)) report("an entry of a journal that is gone");
}
