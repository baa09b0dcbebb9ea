/** Reads and writes the data of a run, whose journal is in `Data` or in the journal of its state. */
import type { Json } from "../../protocol/responses.js";
import { journalChange, factsOf, readRun, writeRun } from "../../runs/format/format.js";
import type { PatchBody } from "../../protocol/requests.js";
import { read, write, type Coding } from "./coding.js";
import { SlctError } from "./errors.js";
import type { JournalEntry, RunningData, StoredData } from "../../runs/format/run.js";

/**
 * The data of a run with its journal, wherever that is.
 * @throws SlctError `unknown_process` if the journal is apart and cannot be read here
 */
export async function withJournal(
  data: StoredData,
  coding: Coding,
  readJournal: (() => Promise<readonly Json[]>) | undefined,
): Promise<RunningData> {
  if (!factsOf(data).isApart) return readRun(data);
  if (readJournal === undefined) {
    const message = "its journal is not part of its state: `serve` needs endpoints to read it";
    throw new SlctError("unknown_process", message);
  }
  const entries = await Promise.all((await readJournal()).map((entry) => read(coding, entry)));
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
