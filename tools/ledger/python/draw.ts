/**
 * Draws the Python case of a seed: the case in TypeScript, without what Python lacks, and with an idiom of asyncio for each statement.
 */
import { streamSeed } from "../../random.ts";
import { workflowNames, type Block, type Case, type Definition, type Statement } from "../case.ts";
import { Dice } from "../draw/dice.ts";
import { drawCase } from "../draw/draw.ts";

export function drawPythonCase(seed: number, draw = drawCase): Case {
  const dice = new Dice(streamSeed(seed, "ledger in Python"));
  const { program, story } = draw(seed);
  const converted = (definition: Definition | undefined) =>
    definition && { ...definition, body: inPython(dice, definition.body) };
  const definitions = Object.fromEntries(workflowNames.map((name) => [name, converted(program[name])]));
  const own = {
    language: "python",
    hasCodec: undefined,
    hasTally: undefined,
    window: undefined,
    beginsOutdated: undefined,
    secondWorker: program.secondWorker && "today",
  };
  const ignoresAborts = dice.pick([undefined, true]) && dice.flag(0.8);
  // The round trip drops the fields that are undefined.
  const drawn = { seed, program: { ...program, ...definitions, ...own, ignoresAborts }, story };
  return JSON.parse(JSON.stringify(drawn)) as Case;
}

function inPython(dice: Dice, block: Block): Block {
  return block.map((outer) => ({
    ...withIdiom(dice, outer),
    ...("body" in outer && { body: inPython(dice, outer.body) }),
    ...("other" in outer && { other: inPython(dice, outer.other) }),
  }));
}

function withIdiom(dice: Dice, statement: Statement): Statement {
  const { kind } = statement;
  if (kind === "message")
    return { kind: "activity", fails: statement.fails, onlyItem: statement.onlyItem, seconds: statement.seconds };
  if (kind === "charge" && statement.compensation)
    return { ...statement, compensation: { ...statement.compensation, unawaited: undefined } };
  if (kind === "scope") return { ...statement, isShielded: undefined };
  if (kind === "offer") return { ...statement, sleep: undefined };
  if (kind === "take") return { ...statement, isCareless: undefined };
  if (kind === "signal" || kind === "request" || kind === "approval")
    return { ...statement, idiom: dice.pick([undefined, "timeout", "wait"]) };
  if (kind === "listen") return { ...statement, idiom: dice.pick([undefined, "wait"]) };
  if (kind === "go" || kind === "all") return { ...statement, idiom: dice.pick([undefined, "group", "wait"]) };
  return statement;
}
