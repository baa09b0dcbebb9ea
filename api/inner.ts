/**
 * The requests of a batch. Each goes through the handler of its route, so it has the checks, the rights and the limits
 * of a request from outside.
 */
import { reportUnknown, type Exchange, type Handler, type Inner } from "./exchange.ts";
import { parseQuery } from "./wire/query.ts";
import { refuse } from "./wire/values.ts";

/** The routes that a batch takes, by method and path, such as `PUT /state/:id`. */
export type InnerRoutes = readonly string[];

export interface InnerRequest extends Inner {
  readonly method: string;
  /** Percent-encoded, with its query. */
  readonly url: string;
  readonly requestId: string | undefined;
  readonly ifVersion: number | undefined;
}

/**
 * @param whole the request of the client
 * @throws SlctError `bad_id`, `bad_request`
 */
export function openInner(
  whole: Pick<Exchange, "api" | "caller" | "req" | "res">,
  routes: InnerRoutes,
  inner: InnerRequest,
): [Handler, Exchange] {
  const { api, caller, req: outer, res } = whole;
  const { method, url, body, requestId, ifVersion } = inner;
  const { route, params, error } = api.findRoute(method, url);
  if (error?.code === "bad_id") throw error;
  if (!routes.includes(`${method} ${route.path}`))
    refuse(`This batch takes only these requests: ${routes.join(", ")}.`);
  const { query, ignored } = parseQuery(url, route.parameters);
  reportUnknown({ path: route.path, to: inner.warnings ?? res }, ignored);
  const headers = {
    "request-id": requestId,
    "if-match": ifVersion === undefined ? undefined : `"${ifVersion}"`,
    "slct-worker": outer.headers["slct-worker"],
    "content-length": String(body?.length ?? 0),
  };
  const req = { method, url, headers, socket: outer.socket };
  return [route.handler, { api, caller, req, res, path: route.path, params, query, inner }];
}
