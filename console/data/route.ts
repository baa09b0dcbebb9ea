/** The address of a view: `#/view/name?query`. */
import { splitId } from "../../protocol/frozen/names.ts";
import { isWorkflowName } from "../../protocol/names.ts";
import { cell } from "./cell.ts";

function current() {
  const [, view, encoded = "", query] = /^#\/([^/?]*)\/?([^?]*)(.*)/.exec(location.hash) ?? [];
  // Unlike decodeURIComponent, this accepts a percent sign that somebody has typed.
  const name = new URLSearchParams(`name=${encoded.replace(/[+&]/g, encodeURIComponent)}`).get("name") ?? "";
  return { view: view || "runs", name, query: Object.fromEntries(new URLSearchParams(query)) };
}

export const route = cell(current());
addEventListener("hashchange", () => route.set(current()));

export const runUrl = (id: string) => `#/run/${encodeURIComponent(id)}`;
export const stepUrl = (id: string, op: string) => `${runUrl(id)}?${new URLSearchParams({ op })}`;
export const stateUrl = (id: string) => `#/state/${encodeURIComponent(id)}`;
export const looksLikeRun = (id: string) => isWorkflowName(/^(.*?)\/./s.exec(splitId(id).id)?.[1] ?? "");
/** Many responses have only the ID of a state. If that only looks like a run, the page of the run leads on to the state. */
export const runOrStateUrl = (id: string) => (looksLikeRun(id) ? runUrl(id) : stateUrl(id));
export const channelUrl = (chan: string) => `#/channel/${encodeURIComponent(chan)}`;
export const limitUrl = (id: string, key?: string) =>
  `#/limit/${encodeURIComponent(id)}${key === undefined ? "" : `?${new URLSearchParams({ key })}`}`;
/** @param name with its namespace, such as `shop:nightly` */
export const scheduleUrl = (name: string) => `#/schedule/${encodeURIComponent(name)}`;
export const runsUrl = (query: Record<string, string>) => `#/runs?${new URLSearchParams(query)}`;
export const searchUrl = (view: string, text: string) => `#/${view}?q=${encodeURIComponent(text)}`;

/** Undefined removes a parameter. */
type Changes = Record<string, string | undefined>;

/** The current address with another query. */
export function urlWith(changes: Changes): string {
  const { view, name, query } = route.get();
  const kept = Object.entries({ ...query, ...changes }).filter(
    (pair): pair is [string, string] => pair[1] !== undefined,
  );
  return `#/${view}${name && `/${encodeURIComponent(name)}`}?${new URLSearchParams(kept)}`;
}

/** Changes the query without a new entry in the history of the browser. */
export function setQuery(changes: Changes): void {
  history.replaceState(null, "", urlWith(changes));
  route.set(current());
}
