/**
 * Plans the scan of a query: which states the indexes give it, and which fields it watches for.
 */
import type { StateQuery } from "../../cluster/node.ts";
import { namespaceOf } from "../../protocol/frozen/names.ts";
import { markLabel } from "../../protocol/labels.ts";
import { isNamespace, isWorkflowName } from "../../protocol/names.ts";
import { statesOf, type RunQuery } from "../../runs/requests/reads/list.ts";
import type { RunSearch } from "../../runs/requests/service.ts";
import type { Exchange } from "../exchange.ts";
import { checkedStateQuery } from "../handlers/states/search.ts";
import { refuse } from "../wire/values.ts";
import { compileCondition, type Condition, type Expression } from "./compile.ts";
import { readProgress, type Progress } from "./cursor.ts";
import type { Scope } from "./facts.ts";
import type { Field } from "./survey.ts";

export interface Plan extends Omit<Scope, "nowMs"> {
  readonly filter: RunQuery;
  /** The prefix of the filter. */
  readonly prefix: string;
  /** The only run that may match. */
  readonly id: string | undefined;
  /** The candidates, by the filter and by the condition. */
  readonly states: StateQuery;
  readonly condition: Condition | undefined;
  readonly columns: readonly Expression[];
  /** Each variable and label that the expressions name, once. */
  readonly fields: readonly Field[];
  /** The data of open runs must be read too. */
  readonly needsData: boolean;
  readonly readsProblem: boolean;
  /** Each run that matches needs its summary. */
  readonly listsRuns: boolean;
  readonly hasLoops: boolean;
  readonly progress: Progress;
}

/** For these statuses, the record of an open run tells whether it passes. */
const openStatuses: readonly unknown[] = [undefined, "open", "pending", "running", "waiting"];

/** @throws SlctError `bad_request` */
export function planOf(
  { api }: Pick<Exchange, "api">,
  { where, namespace, id, cursor, ...given }: RunSearch,
  { columns, listsRuns }: { readonly columns: readonly Expression[]; readonly listsRuns: boolean },
): Plan {
  if (namespace !== undefined && !isNamespace(namespace)) refuse("namespace is not the name of a namespace.");
  const { type, status, codeVersion, since, before, chan, label = [] } = given;
  if (id !== undefined && (type ?? status ?? codeVersion ?? since ?? before ?? chan ?? label[0]) !== undefined)
    refuse("id takes no other filter than where.");
  const space = namespace === undefined ? "" : `${namespace}:`;
  const filter = { ...given, prefix: id ?? given.prefix ?? (type === undefined ? space : undefined) };
  const condition = where === undefined ? undefined : compileCondition(where);
  const expressions = condition ? [condition, ...columns] : columns;
  const byAbsence = id === undefined ? (condition?.fields.filter((one) => one.selectsByAbsence) ?? []) : [];
  const all = [...byAbsence, ...expressions.flatMap((one) => one.fields)];
  const fields = [...Map.groupBy(all, ({ path }) => JSON.stringify(path)).values()].flatMap(([first]) => first ?? []);
  const unproven = fields.flatMap((field, n) => (byAbsence.includes(field) ? n : []));
  const first = unproven.length > 0 ? { ...scanProgress(fields), isProving: true, unseen: unproven } : undefined;
  const readsVersion = codeVersion !== undefined || expressions.some((one) => one.readsVersion);
  const readsProblem = expressions.some((one) => one.readsProblem);
  const states = checkedStateQuery(api, candidatesOf(filter, condition));
  return {
    filter,
    prefix: states.prefix,
    id,
    states: narrowed(states, condition, space),
    condition,
    columns,
    fields,
    needsData: readsVersion || readsProblem || !openStatuses.includes(status),
    readsProblem,
    listsRuns,
    hasLoops: expressions.some((one) => one.hasLoops),
    progress: cursor === undefined ? (first ?? scanProgress(fields)) : readProgress(cursor, fields.length),
    space,
    variables: [...new Set(fields.flatMap(({ path: [root, name = ""] }) => (root === "vars" ? name : [])))],
    texts: expressions.flatMap(({ texts }) => texts),
  };
}

/** The progress at the beginning of the search for matches. */
export function scanProgress(fields: readonly Field[]): Progress {
  return { isProving: false, hasRead: false, unseen: fields.map((_, n) => n), position: undefined };
}

function candidatesOf(filter: RunQuery, condition: Condition | undefined) {
  const own = condition?.narrowing.status;
  const status = filter.status === "open" && openStatuses.includes(own) ? (own ?? "open") : (filter.status ?? own);
  // Not all of these runs have the label of their status.
  const isStopped = status === "cancelled" || status === "terminated";
  return statesOf({ ...filter, status: isStopped ? "completed" : status });
}

function narrowed(states: StateQuery, condition: Condition | undefined, space: string): StateQuery {
  const { workflow = "", labels = [] } = condition?.narrowing ?? {};
  const typePrefix = `${space}${workflow}/`;
  const isType = isWorkflowName(workflow.slice(namespaceOf(workflow).length)) && states.prefix.startsWith(space);
  const all = [...(states.labels ?? []), ...labels.filter((label) => !label.startsWith(`${markLabel}=`))];
  return {
    ...states,
    ...(isType && typePrefix.startsWith(states.prefix) && { prefix: typePrefix }),
    ...(all.length > 0 && { labels: all }),
  };
}
