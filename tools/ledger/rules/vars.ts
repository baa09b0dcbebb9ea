/**
 * The variables of a completed run have what its code has done in that history of the run, and each thing once.
 */
import { numbersOf, statementsIn, type Program } from "../case.ts";
import { beginning, leavesOf, repeats, type Facts, type Rule } from "../facts.ts";
import type { EventOf } from "../history.ts";
import { nameOf, numberOf, pathOfReceipt } from "../program/paths.ts";
import { amountOf, type Tally } from "../program/tally.ts";

export const varRules = { "tally-untrue": tallyUntrue } satisfies Record<string, Rule>;

/**
 * The output has the receipts that the statements have returned to their callers, and it never passes through the variables.
 * The tally in `Vars` must have the same receipts. Only a `try` or a race can drop a receipt from the output, after the code has counted it.
 */
function* tallyUntrue(facts: Facts): Iterable<string> {
  if (!facts.program.hasTally) return;
  const inTry = numbersIn(facts.program, ["try", "race"]);
  for (const completed of facts.all("completed")) {
    if (hasAcceptedRisk(facts, completed)) continue;
    const { ID } = completed.run;
    const { receipts = [], sum } = completed.vars as Partial<Tally>;
    const returned = returnedIn(completed);
    for (const [, again] of repeats(receipts, (receipt) => nameOf(pathOfReceipt(receipt))))
      yield `the tally of ${ID} has ${pathOfReceipt(again)} twice`;
    for (const receipt of [...returned, ...countedFor(facts, completed)])
      if (!receipts.includes(receipt)) yield `the tally of ${ID} has lost ${receipt}`;
    for (const receipt of receipts)
      if (!returned.includes(receipt) && !inTry.has(numberOf(receipt)))
        yield `the tally of ${ID} has ${receipt}, which no statement has returned`;
    const total = receipts.reduce((before, receipt) => before + amountOf(receipt), 0);
    if (sum !== total) yield `the sum of ${ID} is ${sum}, but its receipts add up to ${total}`;
  }
}

/** Whether the operator has forced a repair whose refusal had said that it could lose a change, or make it twice. */
function hasAcceptedRisk(facts: Facts, completed: EventOf<"completed">): boolean {
  const ids = originsOf(completed.run.ID);
  const refused = facts
    .all("verb")
    .filter(({ refusal }) => ids.some((id) => refusal?.message.includes(id) && refusal.message.includes("p.vars")));
  return refused.some((refusal) => facts.isForced(completed.run.path, refusal, completed));
}

/** The ID of this run, and those of the runs that it was forked from. */
function originsOf(id: string): string[] {
  const original = id.replace(/\.fork\d+$/, "");
  return original === id ? [id] : [id, ...originsOf(original)];
}

/** The output also has the receipts of children, whose paths are longer. */
function returnedIn({ run, output }: EventOf<"completed">): string[] {
  const receipts = leavesOf(output).filter((leaf) => typeof leaf === "string");
  return receipts.filter((receipt) => receipt.split("/").length === run.path.split("/").length + 1);
}

/**
 * The receipts that the code has counted since the last verb, also in a `try`. No repair can have taken these back. A worker
 * whose step began before that verb may have lost its lease to it, and then stores nothing that its code counts. A deleted
 * run may have had the same ID, and its receipts do not count. If a signal wins a race after all, the code executes again
 * without the other branch.
 */
function countedFor(facts: Facts, completed: EventOf<"completed">): string[] {
  const { ID, path, CreatedAt } = completed.run;
  const since = facts.verbsAt(path, beginning, completed).at(-1) ?? beginning;
  const calls = facts.all("call").filter(({ index }) => index < since.index);
  const earlier = new Set(facts.all("call").flatMap(({ atMs, receipt }) => (atMs < CreatedAt ? [receipt] : [])));
  const inRace = numbersIn(facts.program, ["race"]);
  return facts
    .stored("counted")
    .filter((one) => !calls.some(({ worker, path }) => worker === one.worker && path === pathOfReceipt(one.receipt)))
    .filter((one) => one.run === ID && one.path === path && one.atMs > since.atMs && one.index < completed.index)
    .filter(({ atMs, receipt }) => atMs >= CreatedAt && !earlier.has(receipt) && !inRace.has(numberOf(receipt)))
    .map(({ receipt }) => receipt);
}

function numbersIn(program: Program, kinds: readonly string[]): ReadonlySet<number | undefined> {
  const numbers = numbersOf(program);
  const inside = [...numbers.keys()].flatMap((outer) => (kinds.includes(outer.kind) ? statementsIn([outer]) : []));
  return new Set(inside.map((statement) => numbers.get(statement)));
}
