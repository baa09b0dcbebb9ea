/**
 * The rights that a token has through the definitions of its types: it may read them, and its runs may take their limits. So a
 * program that only starts runs needs no right to the limits, with which it could also change them.
 */
import type { Node } from "../../cluster/node.ts";
import { definitionId, definitionPrefix, definitionsIn, isOwnLimit, limitsIn } from "../../protocol/definitions.ts";
import { readRuleId, ruleId } from "../../protocol/frozen/limits.ts";
import { namespaceOf, splitId } from "../../protocol/frozen/names.ts";
import { prefixOf, typeOf } from "../../protocol/names.ts";
import { attemptPlaces, startPlaces } from "../../runs/format/start.ts";
import { selectsOf, type Command, type PatchCommand, type PutCommand } from "../../select/command.ts";
import type { CaseSpec, Need, SelectSpec, Take } from "../../select/types.ts";
import { SlctError } from "../../protocol/errors.ts";
import type { Token } from "./tokens.ts";

const decoder = new TextDecoder();

/**
 * The name that the token must be able to read in order to read the state `id`. For the definitions of a type, a right
 * to any part of that type is enough.
 */
export function readAs({ rights }: Token, id: string): string {
  const space = namespaceOf(id);
  if (!id.startsWith(space + definitionPrefix)) return id;
  const type = prefixOf(space + id.slice(space.length + definitionPrefix.length));
  return [...rights.read, ...rights.write].find((prefix) => prefix.startsWith(type) || type.startsWith(prefix)) ?? id;
}

/**
 * Whether a run waits with this take for the limits of its definition. {@link checkedTakes} checks the rights for it.
 */
export function isTakeOfRun({ as, needs }: Take): boolean {
  return (as === startPlaces || as === attemptPlaces) && needs.every(({ limit }) => readRuleId(splitId(limit).id));
}

function mayWrite({ rights }: Token, name: string): boolean {
  return rights.admin || rights.write.some((prefix) => name.startsWith(prefix));
}

/** The needs of a case that only a stored definition can allow. A token for a whole type may take the limits named after it. */
function doubtfulNeeds(token: Token, id: string, one: CaseSpec): readonly Need[] {
  if (one.op !== "take" || !isTakeOfRun(one)) return [];
  const space = namespaceOf(id);
  const isOfType = ({ limit }: Need) => {
    const rule = limit.startsWith(space) ? readRuleId(limit.slice(space.length)) : undefined;
    const [name = ""] = rule?.name.split(":") ?? [];
    return rule !== undefined && isOwnLimit({ ...rule, name }, typeOf(id).slice(space.length));
  };
  return one.needs.filter(
    (need) => !mayWrite(token, isOfType(need) ? prefixOf(typeOf(id)) : need.limit) && !mayWrite(token, need.limit),
  );
}

export function hasDoubtfulTakes(token: Token, command: Command): command is PutCommand | PatchCommand {
  if (command.kind !== "put" && command.kind !== "patch") return false;
  const states = [{ id: command.id, selects: selectsOf(command) }, ...(command.spawn ?? [])];
  return states.some(({ id, selects }) =>
    selects.some(({ cases }) => cases.some((one) => doubtfulNeeds(token, id, one).length > 0)),
  );
}

/**
 * Checks the takes that only a stored definition can allow. If none allows the take of a new run, the run starts
 * without it, and its first worker takes the places.
 * @returns fields that replace those of the command
 * @throws SlctError `forbidden` for such a take of a run that exists
 */
export async function checkedTakes(
  token: Token,
  command: Command,
  node: Pick<Node, "state">,
): Promise<Partial<Pick<PutCommand, "selects" | "spawn">>> {
  if (!hasDoubtfulTakes(token, command)) return {};
  const listed = new Map<string, readonly Need[]>();
  for (const type of new Set([command, ...(command.spawn ?? [])].map(({ id }) => typeOf(id))))
    listed.set(type, await listedNeeds(node, type));
  const unlisted = (id: string, one: CaseSpec) =>
    doubtfulNeeds(token, id, one).find(
      ({ limit, full }) =>
        !listed.get(typeOf(id))?.some((own) => own.limit === limit && (full ?? own.full) === own.full),
    );
  const allowed = (id: string, selects: readonly SelectSpec[]) =>
    selects.map((select) => ({
      ...select,
      cases: select.cases.map((one) => (one.op === "take" && unlisted(id, one) ? plainStart(one) : one)),
    }));
  const spawn = command.spawn && {
    spawn: command.spawn.map((one) => ({ ...one, selects: allowed(one.id, one.selects) })),
  };
  if (command.kind === "put" && command.lock === undefined)
    return { ...spawn, selects: allowed(command.id, command.selects) };
  const [other] = selectsOf(command).flatMap(({ cases }) => cases.flatMap((one) => unlisted(command.id, one) ?? []));
  if (other === undefined) return { ...spawn };
  const refusal = `The token ${token.name} may not write ${JSON.stringify(other.limit)}`;
  throw new SlctError("forbidden", `${refusal}, and no definition of ${typeOf(command.id)} lists that limit.`);
}

async function listedNeeds(node: Pick<Node, "state">, type: string): Promise<Need[]> {
  const { record } = await node.state(definitionId(type), { stale: true, minIndex: 0 });
  const list = definitionsIn(record?.data && JSON.parse(decoder.decode(record.data)));
  const stopped = list.flatMap(({ Stops = [] }) => Stops.map(({ Limit }) => ({ limit: namespaceOf(type) + Limit })));
  const listed = list.flatMap(limitsIn).map((limit) => ({
    limit: namespaceOf(type) + ruleId(limit),
    ...(limit.defined.Full && { full: limit.defined.Full }),
  }));
  return [...listed, ...stopped];
}

function plainStart({ notBeforeMs }: Take): CaseSpec {
  return notBeforeMs === undefined ? { op: "default" } : { op: "time", deadlineMs: notBeforeMs, form: { kind: "at" } };
}
