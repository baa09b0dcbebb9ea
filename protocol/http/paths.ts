/**
 * The paths of runs, states and channels in the HTTP API, the text of a query, and the size of a page.
 */

export const runPath = (id: string, rest = ""): string => `/run/${encodeURIComponent(id)}${rest}`;
export const statePath = (id: string, rest = ""): string => `/state/${encodeURIComponent(id)}${rest}`;
export const channelPath = (chan: string, rest = ""): string => `/channel/${encodeURIComponent(chan)}${rest}`;

export type Query = Readonly<Record<string, string | number | boolean | readonly string[] | undefined>>;

/** The text of a query, with its `?`. It is empty if no name has a value. */
export function queryText(query: Query | undefined): string {
  let text = "";
  for (const name in query) {
    const value = query[name];
    if (value == null) continue;
    for (const one of Array.isArray(value) ? value : [value])
      text += `${text === "" ? "?" : "&"}${name}=${encodeURIComponent(one as string)}`;
  }
  return text;
}

/** The most items that the service gives in one page. */
export const pageMax = 1000;
