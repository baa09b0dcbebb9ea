/**
 * Finds the route of a request in the table routes.ts. A request that has none gets a route that refuses it.
 */
import { SlctError } from "../protocol/errors.js";
import type { Right } from "./access/access.js";
import { errorPage, errorPageRoute, errorPageType } from "./error-page.js";
import type { Exchange, Handler } from "./exchange.js";
import { HttpRefusal } from "./problem.js";
import { routes } from "./routes.js";
import { queryNamesOf } from "./routes/route.js";

export interface ServedRoute {
  /** As the metrics name it, such as `/state/:id`. */
  readonly path: string;
  readonly right: Right;
  readonly handler: Handler;
  /** Names that its query may have. */
  readonly parameters: ReadonlySet<string>;
  /** The route changes something even in a GET. */
  readonly changes: boolean;
}

export interface Found extends Pick<Exchange, "params"> {
  readonly route: ServedRoute;
}

/** The routes that have the same path. */
interface Place {
  /** The path, split at its slashes. */
  readonly parts: readonly string[];
  /** Undefined if the next place is to be tried. */
  readonly routeFor: (method: string) => ServedRoute | undefined;
}

export const knownMethods: readonly string[] = ["GET", "PUT", "POST", "PATCH", "DELETE", "HEAD", "OPTIONS"];

export class Router {
  /** By the first part of the path, in the order in which they are tried. */
  readonly #places = new Map<string | undefined, Place[]>();

  /** @param consoleFiles absent if the node has no console */
  constructor(consoleFiles: Handler | undefined) {
    for (const path of new Set(routes.map((route) => route.path))) this.#add(path, routesAt(path));
    this.#add(errorPageRoute, page(errorPageRoute, showErrorPage));
    if (consoleFiles === undefined) return;
    for (const path of ["/console", "/console/", "/console/:file"]) this.#add(path, page("/console", consoleFiles));
  }

  find(method: string, url: string): Found {
    const queryAt = url.indexOf("?");
    const path = queryAt < 0 ? url : url.slice(0, queryAt);
    const given = path.split("/");
    for (const { parts, routeFor } of this.#places.get(given[1]) ?? []) {
      const route = fits(parts, given) ? routeFor(method) : undefined;
      if (route === undefined) continue;
      const params = paramsOf(parts, given);
      return params
        ? { route, params }
        : unknown(new SlctError("bad_id", "The path is not valid percent-encoded UTF-8."));
    }
    return unknown(noRoute(path));
  }

  #add(path: string, routeFor: Place["routeFor"]): void {
    const parts = path.split("/");
    this.#places.set(parts[1], [...(this.#places.get(parts[1]) ?? []), { parts, routeFor }]);
  }
}

function fits(parts: readonly string[], given: readonly string[]): boolean {
  if (parts.length !== given.length) return false;
  return parts.every((part, at) => (part.startsWith(":") ? given[at] !== "" : given[at] === part));
}

/** Undefined if a name cannot be decoded. */
function paramsOf(parts: readonly string[], given: readonly string[]): Found["params"] | undefined {
  const params: Record<string, string> = {};
  try {
    for (const [at, part] of parts.entries())
      if (part.startsWith(":")) params[part.slice(1)] = decodeURIComponent(given[at] ?? "");
  } catch {
    return undefined;
  }
  return params;
}

function routesAt(path: string): Place["routeFor"] {
  const here = routes.filter((route) => route.path === path);
  const served = new Map<string, ServedRoute>();
  for (const route of here) {
    const { method, right, handler, unsafeGet: changes = false } = route;
    const one = { path, right, handler, parameters: queryNamesOf(route), changes };
    served.set(method, one);
    // HEAD is a GET without a body in its response.
    if (method === "GET" && !changes) served.set("HEAD", one);
  }
  const left = new Set<string>(here.flatMap((route) => route.leftToNextRoute ?? []));
  const Allow = knownMethods.filter((method) => served.has(method)).join(", ");
  const other = openRoute(path, ({ req }) => {
    throw new HttpRefusal(405, "bad_request", `${req.method ?? ""} is not possible here, only ${Allow}.`, { Allow });
  });
  return (method) => served.get(method) ?? (left.has(method) ? undefined : other);
}

/** A route that checks no token. */
function openRoute(path: string, handler: Handler): ServedRoute {
  return { path, right: "open", handler, parameters: new Set(), changes: false };
}

function page(path: string, handler: Handler): Place["routeFor"] {
  const route = openRoute(path, handler);
  return (method) => (method === "GET" || method === "HEAD" ? route : undefined);
}

const showErrorPage: Handler = ({ params }) => ({
  status: 200,
  body: errorPage(params["code"] ?? ""),
  type: errorPageType,
});

function unknown(error: SlctError): Found {
  return { route: openRoute("unknown", () => Promise.reject(error)), params: {} };
}

function noRoute(path: string): SlctError {
  if (emptyName.test(path)) return new SlctError("bad_id", `The path ${path} has an empty name.`);
  const [, kind, name = ""] = namedPath.exec(path) ?? [];
  const [end = ""] = (kind === "run" && runEnd.exec(name)) || [];
  const encoded = name.slice(0, name.length - end.length).replaceAll("/", "%2F") + end;
  const isEncoded = kind === undefined || (kind === "run" && /%2F/i.test(name));
  const hint = isEncoded ? "" : ` A / in a name is %2F: /${kind}/${encoded}`;
  return new SlctError("not_found", `There is no route ${path}.${hint}`);
}

/** Matches a path with more parts than any route has, which usually means that a slash in a name was not encoded. */
const namedPath = /^\/(state|channel|run)\/(.+\/.+)$/;
const runEnd = /\/(result|timeline|tell|cancel|terminate|retry|fork|fork\/preview|stream\/[^/]+)$/;
const emptyName = /^\/(state|channel|run)\/(\/|$)/;
