/**
 * The handlers of `/definition` and `/limit`, which read and change the timeouts, priorities and limits that workers declare.
 */
import type { Node, Question } from "../../../cluster/node.ts";
import { definitionId, definitionsIn, type DefinitionOut } from "../../../protocol/definitions.ts";
import { SlctError } from "../../../protocol/errors.ts";
import { readRuleId, ruleId, rulePrefix } from "../../../protocol/frozen/limits.ts";
import { splitId } from "../../../protocol/frozen/names.ts";
import type { TakeLimitsOut, UseOut } from "../../../protocol/http/inspection.ts";
import { pageMax } from "../../../protocol/http/paths.ts";
import type { LimitOut } from "../../../protocol/limits.ts";
import { isNamespace, isWorkflowName } from "../../../protocol/names.ts";
import {
  declare,
  declareAll,
  endStops,
  listDefinitions,
  removeDefinition,
} from "../../../runs/requests/limits/definitions.ts";
import { limitOut, listRules, setLimit } from "../../../runs/requests/limits/limits.ts";
import { listTakeLimits, setTakeLimit } from "../../../runs/requests/limits/take-limits.ts";
import { boundOutText } from "../../../runs/views/limits.ts";
import { checkRead } from "../../access/rights.ts";
import { json, neededBodyOf, type Exchange, type Reply } from "../../exchange.ts";
import { definitionOf, nameOf } from "../../wire/definitions.ts";
import { filterOf, flagOf } from "../../wire/query.ts";
import { textOf } from "../../wire/runs.ts";
import { refuse } from "../../wire/values.ts";
import type { RunHandler } from "./runs.ts";

export const getDefinitions: RunHandler = async (exchange, service) => {
  const state = await service.getState(definitionId(typeIn(exchange)));
  return respond(exchange, definitionsIn(state?.Data));
};

export const putDefinition: RunHandler = async (exchange, service) => {
  const type = changedType(exchange);
  const definition = definitionOf(splitId(type).id, await neededBodyOf(exchange, "DefinitionBody"));
  return respond(exchange, await declare(service, type, [definition]));
};

export const deleteDefinition: RunHandler = async (exchange, service) => {
  const { query } = exchange;
  const name = nameOf(filterOf(query, "version"), filterOf(query, "activity"));
  return respond(exchange, await removeDefinition(service, changedType(exchange), name));
};

export const getAllDefinitions: RunHandler = async (exchange, service) => {
  const Definitions = await listDefinitions(service, spaceOf(exchange));
  return json(200, { Definitions }, exchange.api.node.appliedIndex);
};

export const putAllDefinitions: RunHandler = async (exchange, service) => {
  const body = await neededBodyOf(exchange, "DefinitionsBody");
  const own = body.Definitions.map((one) => definitionOf(checkedType(one.Type), one));
  const Definitions = await declareAll(service, spaceOf(exchange), own, textOf(body.Worker, "Worker"));
  return json(200, { Definitions }, exchange.api.node.appliedIndex);
};

export const getLimits: RunHandler = async (exchange, service) => {
  const space = spaceOf(exchange);
  const ofTakes = flagOf(exchange.query, "takes") ? await listTakeLimits(service, space) : [];
  const all = [
    ...(await listRules(service, space)).map((rule) => [space + ruleId(rule), limitOut(rule)] as const),
    ...ofTakes.map((limit) => [space + limit.Name, limit] as const),
  ];
  const Limits = flagOf(exchange.query, "use")
    ? await withUse(exchange.api.node, space, all)
    : all.map(([, limit]) => limit);
  return json(200, { Limits }, exchange.api.node.appliedIndex);
};

export const changeLimit: RunHandler = async (exchange, service) => {
  const space = spaceOf(exchange);
  const { Name: name, Concurrency, Rate, Key, Keyed, EndHold } = await neededBodyOf(exchange, "SetLimitBody");
  const valueOf = (given: typeof Rate) => (given === "declared" ? null : (given ?? undefined));
  const values = { concurrency: valueOf(Concurrency), rate: valueOf(Rate) };
  const change = { space, values, key: Key ?? undefined, isKeyed: Keyed ?? undefined, endsHold: EndHold };
  const rules = await listRules(service, space);
  const ofTakes = rules.some((rule) => rule.name === name) ? undefined : await setTakeLimit(service, name, change);
  const Limits = ofTakes ? [ofTakes] : await setLimit(service, rules, name, change);
  if (!ofTakes) await endStops(service, space);
  return json(200, { Limits }, exchange.api.node.appliedIndex);
};

/** The namespace in the query with its colon, or nothing. */
function spaceOf({ query }: Exchange): string {
  const name = filterOf(query, "namespace");
  if (name !== undefined && !isNamespace(name))
    refuse("A namespace has 1 to 40 letters, digits, dots, dashes or underscores.");
  return name === undefined ? "" : `${name}:`;
}

/**
 * Checks the right to change the definitions here, because a request that would change nothing needs that right too.
 */
function changedType(exchange: Exchange): string {
  const type = typeIn(exchange);
  if (exchange.caller) checkRead(exchange.caller, true, definitionId(type));
  return type;
}

function typeIn({ params }: Exchange): string {
  const type = params["type"] ?? "";
  checkedType(splitId(type).id);
  return type;
}

function checkedType(name: string): string {
  if (isWorkflowName(name)) return name;
  throw new SlctError("bad_id", "The name of a workflow or a queue has letters, digits, dots, dashes and underscores.");
}

function respond(exchange: Exchange, list: readonly DefinitionOut[]): Reply {
  const Definitions = list.map((one) => ({ ...one, Type: typeIn(exchange) }));
  return json(200, { Definitions }, exchange.api.node.appliedIndex);
}

type WithId = readonly [id: string, limit: LimitOut];

/**
 * `GET /limit?use=true`: adds to the limits of a namespace how much of each is in use, and the limits that only steps have.
 *
 * @param space a namespace with its colon, or nothing
 */
async function withUse(node: Node, space: string, known: readonly WithId[]): Promise<LimitOut[]> {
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

/** Reads from this node's own records, because the handler has already waited for the consistency that the request asks for. */
async function inspect<T>(node: Node, question: Omit<Question, "olderMs">): Promise<T> {
  return (await node.inspect({ ...question, olderMs: 0 }, { stale: true, minIndex: node.appliedIndex })).record as T;
}
