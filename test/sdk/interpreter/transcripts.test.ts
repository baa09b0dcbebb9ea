/**
 * The stories of the interpreter. script.ts has the language of `code`; a bar separates branches.
 *
 * `code …` (again: for the next worker) · `fire SELECT [VALUE]` · `closed CHAN` · `deliver` · `end OP VALUE|error|failure` ·
 * `crash` · `work`: does what is ready until the run waits.
 */
import { expect, test } from "vitest";
import type { JournalEntry, RunData } from "../../../runs/format/run.ts";
import type { Commit } from "../../../sdk/interpreter/commit/commit.ts";
import { Failure } from "../../../sdk/values/errors.ts";
import { checkTranscript, listTranscripts } from "../../datadriven.ts";
import { closedBy, World, type Happening } from "./world.ts";

test.each(listTranscripts(import.meta.dirname))("%s", (name) => {
  let world: World | undefined;
  checkTranscript(import.meta.dirname, name, (command) => {
    if (!command.startsWith("code ")) return perform(world as World, command.split(" "));
    const branches = command
      .slice("code ".length)
      .split(" | ")
      .map((branch) => branch.split(", "));
    world ??= new World(branches);
    world.branches = branches;
    return "";
  });
  expect(world).toBeDefined();
});

function perform(world: World, [verb, name = "", value]: readonly string[]): string {
  if (verb === "work") return work(world).map(show).join("\n");
  const thrown = value === "error" ? new Error("down") : value === "failure" && new Failure("declined");
  if (verb === "fire") world.fire(name, value);
  else if (verb === "closed") world.closed.add(name);
  else if (verb === "deliver") world.deliver();
  else if (verb === "end") world.endAttempt(name, thrown ? { thrown } : { value: value ?? null });
  else if (verb === "crash") world.crash();
  else throw new Error(`no command: ${verb}`);
  return "";
}

function work(world: World): Happening[] {
  const before = world.running.size;
  const happened = world.advance();
  const last = happened.at(-1);
  const hasKnown = last === undefined && world.script.run.unstored.ended.size > 0 && before === world.running.size;
  const continues = hasKnown || last?.kind === "refused" || (last?.kind === "stored" && last.keepsLease);
  return continues ? [...happened, ...work(world)] : happened;
}

function show(one: Happening): string {
  switch (one.kind) {
    case "started":
      return `start ${one.due.step.op} ${one.due.step.is}, attempt ${one.due.attempt}${one.due.step.aborted ? ", aborted" : ""}`;
    case "refused":
      return `refused: ${one.refusal} → ${one.remedy}`;
    case "broken":
      return `broken: ${one.message}`;
    case "stored":
      return [one.keepsLease ? "checkpoint" : "put back", ...showCommit(one.commit)].join("\n  ");
  }
}

/** The body of the request. `Data` has a line for each part that a replay reads. */
function showCommit({ request: { body } }: Commit): string[] {
  const { Data, Add, Close, ...others } = body;
  const data = Data as RunData;
  const run = "result" in data ? data.run : data;
  const retries = Object.entries(run?.retries ?? {});
  const parts = {
    "Data.result": "result" in data ? [JSON.stringify(data.result)] : [],
    "Data.journal": run?.journal?.map(showEntry) ?? [],
    "Data.loops": Object.entries(run?.loops ?? {}).map(([op, { n }]) => `${op}@${n}`),
    "Data.retries": retries.map(([op, one]) => `${op} failed ${one.attempts} lost ${one.lost ?? 0}`),
    "Data.received": run?.received?.map(({ Data }) => JSON.stringify(Data)) ?? [],
    "Data.ended": run?.ended?.map(showEntry) ?? [],
    Add: (Add ?? []).map(({ ID }) => ID),
    Close: Close ? closedBy(body) : [],
  };
  return [
    ...Object.entries(parts).flatMap(([name, list]) => (list.length === 0 ? [] : `${name}: ${list.join(" · ")}`)),
    ...Object.entries(others).map(([name, value]) => `${name}: ${JSON.stringify(value)}`),
  ];
}

function showEntry(entry: JournalEntry): string {
  const { data, value, error, did } = entry as { data?: unknown; value?: unknown; error?: Error; did?: true | Error };
  const wrong = error ?? (did === true ? undefined : did);
  const outcome = wrong ? ` ✗ ${wrong.message}` : (data ?? value) ? ` = ${JSON.stringify(data ?? value)}` : "";
  return `${entry.op === entry.is ? "" : `${entry.op} `}${entry.is}${outcome}`;
}
