/** Reads and writes the data of a run, whose journal is in `Data` or in the journal of its state. */
import type { Json } from "../../../protocol/http/responses.ts";
import { journalChange, factsOf, writeRun } from "../../../runs/format/format.ts";
import { readRun } from "../../../runs/stored.ts";
import type { PatchBody } from "../../../protocol/http/requests.ts";
import { read, write, type Coding } from "../codecs/coding.ts";
import type { JournalEntry, RunningData, StoredData } from "../../../runs/format/run.ts";

/** The data of a run with its journal. @param journal the entries of its state's journal, as they are stored */
export async function withJournal(data: StoredData, coding: Coding, journal: readonly Json[]): Promise<RunningData> {
  const entries = factsOf(data).isApart ? await Promise.all(journal.map((entry) => read(coding, entry))) : [];
  return readRun(data, entries as unknown as readonly JournalEntry[]);
}

/** The patch that stores a run whose journal was `before`. */
export async function rewritten(
  data: RunningData,
  before: readonly JournalEntry[],
  coding: Coding,
): Promise<PatchBody> {
  const Data = await write(coding, writeRun(data));
  const change = journalChange(data, before);
  if (change === undefined) return { Data };
  return {
    Data,
    Journal: { Keep: change.keep, Add: await Promise.all(change.add.map((entry) => write(coding, entry))) },
  };
}
