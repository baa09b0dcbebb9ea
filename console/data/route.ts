/** The address of a view: `#/view/name?query`. */
import { cell } from "./cell.js";

function current() {
  const [, view, encoded = "", query] = /^#\/([^/?]*)\/?([^?]*)(.*)/.exec(location.hash) ?? [];
  // Unlike decodeURIComponent, this accepts a percent sign that somebody has typed.
  const name = new URLSearchParams(`name=${encoded.replace(/[+&]/g, encodeURIComponent)}`).get("name") ?? "";
  return { view: view || "overview", name, query: Object.fromEntries(new URLSearchParams(query)) };
}

export const route = cell(current());
addEventListener("hashchange", () => route.set(current()));

export const processUrl = (id: string) => `#/process/${encodeURIComponent(id)}`;
export const channelUrl = (chan: string) => `#/channel/${encodeURIComponent(chan)}`;
export const searchUrl = (view: string, text: string) => `#/${view}?q=${encodeURIComponent(text)}`;

/** Changes the query without a new entry in the history of the browser. */
export function setQuery(changes: Record<string, string>): void {
  const { view, query } = route.get();
  history.replaceState(null, "", `#/${view}?${new URLSearchParams({ ...query, ...changes })}`);
  route.set(current());
}
