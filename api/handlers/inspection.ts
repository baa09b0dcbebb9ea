/**
 * The routes that tell why something waits (docs/reference/routes.md), `/token` and `/sign-in`.
 */
import type { Question } from "../../cluster/node.ts";
import { SlctError } from "../../protocol/errors.ts";
import { namespaceOf } from "../../protocol/frozen/names.ts";
import { isWorkflowName } from "../../protocol/names.ts";
import { chanOf, freshnessOf, idOf, json, type Exchange, type Handler, type Reply } from "../exchange.ts";
import { present } from "../../protocol/frozen/present.ts";
import { cursorOf, cursorText, filterOf, limitOf, msOf, typesMax, type Query } from "../wire/query.ts";
import { namePrefix, refuse } from "../wire/values.ts";

export function inspect(kind: Question["kind"]): Handler {
  return async (exchange) => {
    const { api, query } = exchange;
    const name = subjectOf(exchange);
    const question = { kind, name, cursor: cursorOf(query), limit: limitOf(query), olderMs: msOf(query, "older") };
    const types = typesOf(query, name);
    const { index, record } = await api.node.inspect(
      present({ ...question, types, key: filterOf(query, "key") }),
      freshnessOf(exchange),
    );
    if (!record) throw new SlctError("not_found", `There is no state ${JSON.stringify(name)}.`);
    return json(
      200,
      "Cursor" in record ? { ...record, Cursor: cursorText(record.Cursor ?? undefined) } : record,
      index,
    );
  };
}

function subjectOf(exchange: Exchange): string {
  const { api, params, query } = exchange;
  if ("id" in params) return idOf(exchange);
  if ("chan" in params) return chanOf(exchange);
  return namePrefix(query.get("prefix") ?? "", "prefix", api.rules.limits.idBytesMax);
}

/** The types that `/queues` is asked for, each with its namespace. */
function typesOf(query: Query, prefix: string): string[] | undefined {
  const names = filterOf(query, "types")?.split(",");
  if (names === undefined) return undefined;
  if (names.length > typesMax) refuse(`types has at most ${typesMax} names. Use a prefix for more.`);
  if (prefix !== namespaceOf(prefix)) refuse('With types, prefix can only be a namespace, such as "shop:".');
  const wrong = names.find((name) => !isWorkflowName(name));
  if (wrong !== undefined) {
    const example = "prefix=shop:&types=order,mail";
    refuse(`${JSON.stringify(wrong)} is not the name of a workflow or a queue. Write them like this: ${example}.`);
  }
  return [...new Set(names)].map((name) => prefix + name);
}

export function getSignIn({ api }: Exchange): Promise<Reply> {
  const { issuer, client, scope } = api.access.signIn ?? {};
  const body =
    issuer === undefined
      ? { Issuer: null }
      : { Issuer: issuer, Client: client, Scope: scope, ClusterID: api.clusterId };
  return Promise.resolve(json(200, body, api.node.appliedIndex));
}

/** Tells what the token can do in effect: the right to write includes reading, and `admin` includes everything. */
export function getToken({ api, caller }: Exchange): Promise<Reply> {
  const all = { read: [], write: [""], metrics: true, admin: true };
  const { read, write, metrics, admin } = caller === undefined || caller.rights.admin ? all : caller.rights;
  const { start: Start, signal: Signal } = (admin ? undefined : caller?.rights) ?? {};
  const rights = {
    Read: [...new Set([...read, ...write])],
    Write: write,
    Start,
    Signal,
    Metrics: metrics,
    Admin: admin,
  };
  const headers = present({
    "Slct-Cluster-Id": api.clusterId,
    "Slct-Retention-Ms": api.node.retentionMs?.toString(),
    "Slct-Former-Retention-Ms": api.node.formerRetentionMs?.toString(),
  });
  return Promise.resolve(json(200, { Name: caller?.name ?? null, ...rights }, api.node.appliedIndex, headers));
}
