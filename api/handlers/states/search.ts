/**
 * `GET /state`: lists and counts states.
 */
import type { Node, StatePage, StateQuery, Tally } from "../../../cluster/node.ts";
import { statuses, type State } from "../../../select/types.ts";
import type { CountsOut } from "../../../protocol/http/responses.ts";
import { definitionPrefix } from "../../../protocol/definitions.ts";
import { namespaceOf } from "../../../protocol/frozen/names.ts";
import type { StateQuery as ServiceQuery } from "../../../runs/requests/service.ts";
import { chunks, freshen, type Exchange, type Reply } from "../../exchange.ts";
import { stateChunks } from "../../wire/responses.ts";
import { listChunks, type Chunk } from "../../wire/json/writer.ts";
import { present } from "../../../protocol/frozen/present.ts";
import { cursorOf, cursorText, filterOf, flagOf, instantOf, labelsOf, limitOf, oneOf } from "../../wire/query.ts";
import { checkedLabels, splitLabel } from "../../wire/traits.ts";
import { namePrefix, pathChan, refuse } from "../../wire/values.ts";

const orders = ["id", "oldest", "newest"] as const;

export async function listStates(exchange: Exchange): Promise<Reply> {
  const { api } = exchange;
  const query = stateQueryOf(exchange);
  await freshen(exchange);
  return api.memory.lists.run(async () => {
    const index = api.node.appliedIndex;
    return chunks(200, await pageChunks(api.node, query), index);
  });
}

/** @param shown gives the form in which the page has a state */
export async function pageChunks(node: Node, query: StateQuery, shown = (state: State) => state): Promise<Chunk[]> {
  const { states, cursor, tally } = await withoutDefinitions(node, query);
  const list = await listChunks(states, ({ state, data }) => stateChunks(shown(state), data));
  const rest = JSON.stringify({ Cursor: cursorText(cursor), ...(tally && countsOut(tally)) });
  return [`{"States":`, ...list, `,${rest.slice(1)}`];
}

/** Workers store their definitions in states that no program has made. So only a prefix that names them lists and counts them. */
async function withoutDefinitions(node: Pick<Node, "states">, query: StateQuery): Promise<StatePage> {
  const page = await node.states(query);
  const prefix = namespaceOf(query.prefix) + definitionPrefix;
  if (prefix === query.prefix || !prefix.startsWith(query.prefix)) return page;
  const states = page.states.filter(({ state }) => !state.id.startsWith(prefix));
  const { tally } = page;
  if (!tally?.counts.done) return { ...page, states };
  const definitions = await node.states(present({ ...query, prefix, cursor: undefined, limit: 1, omitsData: true }));
  const done = Math.max(0, tally.counts.done - (definitions.tally?.counts.done ?? 0));
  return { ...page, states, tally: { ...tally, counts: { ...tally.counts, done } } };
}

/** Applies the checks of `GET /state` to a query for states that the node itself makes for a list of runs. */
export function checkedStateQuery(api: Exchange["api"], { label = [], ...others }: ServiceQuery): StateQuery {
  const texts = Object.entries(present(others)).map(([name, value]) => [name, String(value)] as const);
  return stateQueryOf({ api, query: new Map([...texts, ["label", label.map(encodeURIComponent).join("&")]]) });
}

function stateQueryOf(exchange: Pick<Exchange, "api" | "query">): StateQuery {
  const { query } = exchange;
  const sinceMs = instantOf(query, "since");
  const beforeMs = instantOf(query, "before");
  const order =
    oneOf(orders, filterOf(query, "order"), "order") ?? ((sinceMs ?? beforeMs) === undefined ? "id" : "oldest");
  const labels = checkedLabels(labelsOf(query).map(splitLabel));
  const chan = filterOf(query, "chan");
  const counts = flagOf(query, "counts");
  if (counts && chan) refuse("counts cannot be combined with chan. GET /channel/{chan} tells how many wait there.");
  return present({
    prefix: prefixOf(exchange),
    status: oneOf([...statuses, "open"] as const, filterOf(query, "status"), "status"),
    labels: labels.length > 0 ? labels : undefined,
    sinceMs,
    beforeMs,
    chan: chan && pathChan(chan),
    order: order === "id" ? undefined : order,
    cursor: cursorOf(query),
    limit: limitOf(query),
    counts,
    omitsData: query.has("data") && !flagOf(query, "data"),
  });
}

/** The prefix of a list. A type is a prefix too, and if the query has both, the longer one counts. */
function prefixOf({ api, query }: Pick<Exchange, "api" | "query">): string {
  const read = (name: string) => namePrefix(query.get(name) ?? "", name, api.rules.limits.idBytesMax);
  const prefix = read("prefix");
  const type = read("type");
  if (type.includes("/")) refuse('type is the part of an ID before its first "/".');
  if (type === "" || prefix.startsWith(`${type}/`)) return prefix;
  return type.startsWith(prefix) ? `${type}/` : refuse("No ID can have both this type and this prefix.");
}

function countsOut({ counts, isComplete, minutes }: Tally): CountsOut {
  const Minutes = minutes?.map(({ atMs, started, ended }) => ({ At: atMs, Started: started, Ended: ended }));
  return { Counts: counts, Complete: isComplete, ...(Minutes && { Minutes }) };
}
