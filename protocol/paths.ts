/**
 * The paths of states and channels in the HTTP API, and the size of a page.
 */

export const statePath = (id: string, rest = ""): string => `/state/${encodeURIComponent(id)}${rest}`;
export const channelPath = (chan: string, rest = ""): string => `/channel/${encodeURIComponent(chan)}${rest}`;

/** The most items that the service gives in one page. */
export const pageMax = 1000;
