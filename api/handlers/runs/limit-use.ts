/**
 * `GET /limit?use=true`: adds to the limits of a namespace how much of each is in use, and the limits that only steps have.
 */
import type { Node, Question } from "../../../cluster/node.js";
import { readRuleId, rulePrefix } from "../../../protocol/frozen/limits.js";
import type { TakeLimitsOut, UseOut } from "../../../protocol/http/inspection.js";
import type { LimitOut } from "../../../protocol/limits.js";
import { pageMax } from "../../../protocol/http/paths.js";
import { boundOutText } from "../../../runs/views/limits.js";

type WithId = readonly [id: string, limit: LimitOut];

/** @param space a namespace with its colon, or nothing */
export async function withUse(node: Node, space: string, known: readonly WithId[]): Promise<LimitOut[]> {
  const all: LimitOut[] = [];
  // A node runs only a few inspections at once, so the limits take turns.
  for (const [ID, limit] of [...known, ...(await limitsOfSteps(node, space))]) {
    const { InUse, Waiting, Complete } = await inspect<UseOut>(node, { kind: "use", name: ID, limit: 0 });
    all.push({ ...limit, Use: { ID, InUse, Waiting, Complete } });
  }
  return all;
}

/** It looks at the first 1,000 limits of the namespace that are in use. */
async function limitsOfSteps(node: Node, space: string): Promise<WithId[]> {
  const { Limits } = await inspect<TakeLimitsOut>(node, { kind: "defaults", name: space + rulePrefix, limit: pageMax });
  return Limits.flatMap(({ ID, Limit }): WithId[] => {
    const rule = readRuleId(ID.slice(space.length));
    if (rule === undefined) return [];
    const Value = boundOutText(Limit);
    return [
      [ID, { Name: rule.name, Kind: rule.kind, Keyed: rule.isKeyed, Value, Declared: Value, Keys: [], OfSteps: true }],
    ];
  });
}

/** The request has made the node fresh enough already. */
async function inspect<T>(node: Node, question: Omit<Question, "olderMs">): Promise<T> {
  return (await node.inspect({ ...question, olderMs: 0 }, { stale: true, minIndex: node.appliedIndex })).record as T;
}
