/**
 * `/definition`: the routes of docs/api/runs.md. runs/requests/definitions.ts does the work.
 */
import { definitionId, definitionsIn, type DefinitionOut } from "../../protocol/definitions.js";
import { SlctError } from "../../protocol/errors.js";
import { splitId } from "../../protocol/frozen/names.js";
import { isWorkflowName } from "../../protocol/names.js";
import { declare, removeDefinition } from "../../runs/requests/definitions.js";
import { stateOf } from "../../runs/requests/states.js";
import { checkRead } from "../access/rights.js";
import { json, neededBodyOf, type Exchange, type Reply } from "../exchange.js";
import { definitionOf, nameOf } from "../wire/definitions.js";
import { filterOf } from "../wire/query.js";
import type { RunHandler } from "./runs.js";

export const getDefinitions: RunHandler = async (exchange, service) => {
  const state = await stateOf(service, definitionId(typeIn(exchange)));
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
  if (isWorkflowName(splitId(type).id)) return type;
  throw new SlctError("bad_id", "The name of a workflow or a queue has letters, digits, dots, dashes and underscores.");
}

function respond(exchange: Exchange, list: readonly DefinitionOut[]): Reply {
  const Definitions = list.map((one) => ({ ...one, Type: typeIn(exchange) }));
  return json(200, { Definitions }, exchange.api.node.appliedIndex);
}
