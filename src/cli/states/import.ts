/**
 * `slct state import`: creates a state for each line of the input, in batches. It skips states that exist, so it can be repeated.
 */
import { isSlctError } from "../../../sdk/client.ts";
import { statePath } from "../../../protocol/http/paths.ts";
import { Unfinished, UsageError } from "../errors.ts";
import { inputLines } from "../input/input.ts";
import { valueOf, writeJson } from "../output/json.ts";
import type { Shell } from "../shell.ts";

const batchLinesMax = 500;
const batchLengthMax = 256 * 1024;

interface Line {
  readonly number: number;
  readonly state: { readonly ID: string };
}

export async function importStates(shell: Shell): Promise<void> {
  const counts = { Created: 0, Existing: 0 };
  for await (const lines of batchesOf(inputLines(shell.invocation))) {
    const results = await createAll(shell, lines);
    for (const [n, line] of lines.entries()) counts[results[n] ?? (await createOne(shell, line))] += 1;
  }
  await shell.out.done(counts, `${counts.Created}`, `${counts.Created} created, ${counts.Existing} existed already`);
}

async function* batchesOf(texts: AsyncIterable<string>): AsyncGenerator<Line[]> {
  const lines: Line[] = [];
  let number = 0;
  let length = 0;
  for await (const text of texts) {
    number += 1;
    if (text.trim() === "") continue;
    try {
      const state = valueOf(text) as Line["state"] | null;
      if (typeof state?.ID !== "string") throw new UsageError(`a state needs an "ID"`);
      lines.push({ number, state });
    } catch (error) {
      throw stoppedAt(number, error);
    }
    length = (lines.length === 1 ? 0 : length) + text.length;
    if (lines.length >= batchLinesMax || length >= batchLengthMax) yield lines.splice(0);
  }
  yield lines;
}

/** Lines without a result are sent again alone, which retries them or tells what is wrong. */
async function createAll({ requester, patient }: Shell, lines: readonly Line[]) {
  const bodies = lines.map(({ state }) => requester.transport.namespace.global(state));
  const Requests = bodies.map((Body) => ({ Method: "PUT", Path: statePath(Body.ID), Body }));
  const body = writeJson({ Requests, ShareIndex: true });
  try {
    const { text } = await requester.send("POST", "/batch", await patient(), { body });
    const { Answers } = JSON.parse(text) as { Answers: { Status: number; Body: { reason?: string } }[] };
    return Answers.map(({ Status, Body }) => {
      if (Status < 300) return "Created";
      return Body.reason === "exists" ? "Existing" : null;
    });
  } catch (error) {
    if (isSlctError(error) && error.status !== undefined) return [];
    throw error;
  }
}

async function createOne({ call, patient }: Shell, { number, state }: Line): Promise<"Created" | "Existing"> {
  try {
    await call("PUT", statePath(state.ID), { ...(await patient()), body: state });
    return "Created";
  } catch (error) {
    if (isSlctError(error, "lock_error") && error.details["reason"] === "exists") return "Existing";
    throw stoppedAt(number, error);
  }
}

function stoppedAt(line: number, error: unknown): Unfinished {
  return new Unfinished(error, `Correct line ${line}, and import the whole input again.`);
}
