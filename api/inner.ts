/**
 * The requests of a batch. Each goes through the handler of its route, so it has the checks, the rights and the limits
 * of a request from outside.
 */
import { SlctError } from "../protocol/errors.js";
import { warnIgnored, type Exchange, type Handler, type Inner } from "./exchange.js";
import { parseQuery } from "./wire/query.js";

export interface InnerRoute {
  readonly handler: Handler;
  /** Names that its query may have. */
  readonly parameters: ReadonlySet<string>;
}

/** The routes by method and path, such as `PUT /state/:id`. */
export type InnerRoutes = ReadonlyMap<string, InnerRoute>;

export interface InnerRequest extends Inner {
  readonly method: string;
  /** Percent-encoded, with its query. */
  readonly url: string;
  readonly requestId: string | undefined;
  readonly ifVersion: number | undefined;
}

/**
 * @param whole the request of the client
 * @returns undefined if there is no such route
 * @throws SlctError `bad_id`, `bad_request`
 */
export function openInner(
  whole: Pick<Exchange, "api" | "caller" | "req" | "res">,
  routes: InnerRoutes,
  inner: InnerRequest,
): [Handler, Exchange] | undefined {
  const { api, caller, req: outer, res } = whole;
  const { method, url, body, requestId, ifVersion } = inner;
  const { pattern, params } = readPath(method, url);
  const route = routes.get(`${method} ${pattern}`);
  if (route === undefined) return undefined;
  const { query, ignored } = parseQuery(url, route.parameters);
  warnIgnored(inner.warnings ?? res, ignored);
  const headers = {
    "request-id": requestId,
    "if-match": ifVersion === undefined ? undefined : `"${ifVersion}"`,
    "slct-worker": outer.headers["slct-worker"],
    "content-length": String(body?.length ?? 0),
  };
  const req = { method, url, headers, socket: outer.socket };
  return [route.handler, { api, caller, req, res, params, query, inner }];
}

/** @throws SlctError `bad_id` */
function readPath(method: string, url: string): Pick<Exchange, "params"> & { readonly pattern: string } {
  const [path = ""] = url.split("?", 1);
  const [, kind, name, rest = ""] = /^\/(state|channel)\/([^/]*)(\/.*)?$/.exec(path) ?? [];
  if (name === undefined || `${method} ${path}` === "GET /state/poll") return { pattern: path, params: {} };
  const param = kind === "state" ? "id" : "chan";
  try {
    return { pattern: `/${kind}/:${param}${rest}`, params: { [param]: decodeURIComponent(name) } };
  } catch {
    throw new SlctError("bad_id", "The path is not valid percent-encoded UTF-8.");
  }
}
