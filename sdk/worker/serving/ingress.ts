/**
 * Calls handlers of services and objects over HTTP: `POST /mail/welcome`, `POST /account/alice/add`.
 *
 * A request starts a run whose key is the `Idempotency-Key`, and gets its response only when that run is stored. So a
 * repeated request has no further effect, and the call is completed even if this program crashes. The gateway does no
 * authentication.
 */
import { isSpecial, mapped, parseExactly } from "../../../protocol/forms.ts";
import { isBytes } from "../../../protocol/large-values.ts";
import type { Json } from "../../../protocol/http/responses.ts";
import type { Client } from "../../client.ts";
import { checked } from "../../values/channel.ts";
import { systemClock } from "../../client/clock.ts";
import { durationMs, type Duration } from "../../values/duration.ts";
import { Failure, isSlctError, SlctError } from "../../values/errors.ts";
import { fromStored, plainTextOf } from "../../values/stored/json.ts";
import { runIdOf, type DefinitionRef } from "../../values/reference.ts";
import { external, type MessageRef } from "../../values/start.ts";
import { clientOf, type Connection } from "../connection.ts";
import type { Handler } from "./serve.ts";

/** Handlers by name, of a service or an object. */
export type Handlers = { readonly [handler: string]: DefinitionRef<never, unknown> };

/** The handlers that can be called over HTTP, and how long a request waits for its result. */
export interface IngressOptions extends Connection {
  /** The services whose handlers HTTP clients may call. */
  readonly services?: readonly { readonly name: string; readonly handlers: Handlers }[];
  /** The objects whose handlers HTTP clients may call. */
  readonly objects?: readonly { readonly name: string; readonly of: (key: string) => Handlers }[];
  /** Prefix of all paths, such as `/api`. Default: none. */
  readonly path?: string;
  /** How long a request waits for its result, at most 45 s. A request can change it with `?wait=`. Default 30 s. */
  readonly wait?: Duration;
  /** The URL of a `serve` handler that executes the calls. Default: a worker polls for them. */
  readonly callback?: string;
}

/** The run that a request is about. */
interface Called {
  readonly ref: Handlers[string];
  /** The key of the run. */
  readonly key: string;
  readonly id: string;
  /** The path at which a GET reads the result. */
  readonly location: string;
}

const defaultWait = "30s";
const waitMaxMs = 45_000;
/** The default limit of the service. */
const bodyBytesMax = 4 * 1024 * 1024;
const passing = ["unreachable", "timeout", "no_leader", "overloaded"] as const;

/**
 * Makes the HTTP gateway, a web handler for services and objects.
 * ```ts
 * http.createServer(nodeHandler(ingress({ services: [mail], objects: [account], endpoints }))).listen(3000);
 * ```
 * @remarks
 * - `POST /mail/welcome` calls a handler of a service with the JSON body, and `POST /account/alice/add` one of the
 *   object `alice`.
 * - `GET /mail/welcome/r1` and `GET /account/alice/add/r1` read the result of the call with the `Idempotency-Key` `r1`.
 * - `?wait=10` or `Prefer: wait=10` waits this many seconds. `Prefer: respond-async` does not wait, and `?delay=24h`
 *   starts the call later.
 *
 * 200 has the result. 202 has `ID`, `Status` and the `Location` of the result, and is the only success for a token that
 * may only start. 400 means an invalid body, 404 an unknown handler or call, 409 another body for this key, and 413 a
 * body above 4 MiB. 422 has the `code` and `details` that the handler has thrown. After 503, retry with the same key.
 */
export function ingress(options: IngressOptions): Handler {
  const { clock = systemClock } = options;
  const client = clientOf("ingress", options);

  return async (request) => {
    try {
      const url = new URL(request.url);
      const waitMs = waitOf(request, url, options.wait ?? defaultWait);
      if (request.method === "GET") return await respond(client, find(options, url, undefined), waitMs, request.signal);
      if (request.method !== "POST") throw new Refusal(405, "Only POST and GET are allowed here.");
      const called = find(options, url, request.headers.get("idempotency-key") ?? crypto.randomUUID());
      const delay = url.searchParams.get("delay");
      const startAt = delay === null ? undefined : clock.now() + durationMs(delay);
      const body = await bodyOf(request);
      // A worker may know a schema that this program does not have.
      const ref: MessageRef = called.ref.accepts ? { ...called.ref, isChecked: true } : external(called.ref);
      const how = {
        id: called.key,
        // A repeated request is recognized by its body. The input would not do, because a schema may make another one
        // from the same body, for example with the time.
        request: body,
        ...(startAt !== undefined && { startAt }),
        ...(options.callback !== undefined && { callback: options.callback }),
      };
      await client.start(ref, (await inputOf(body, called.ref)) as never, how).catch((error: unknown) => {
        if (!ref.isChecked || !isSlctError(error, "forbidden")) throw error;
        // A token that may only start cannot vouch for an input, so the worker applies the schema.
        return client.start(external(called.ref), withBytesRevived(body), how);
      });
      return await respond(client, called, startAt === undefined ? waitMs : 0, request.signal).catch(
        (error: unknown) => {
          if (!isSlctError(error, "forbidden")) throw error;
          return accepted(called, undefined);
        },
      );
    } catch (error) {
      return problem(error);
    }
  };
}

/**
 * Finds the handler that a path names.
 * @param posted the idempotency key of a POST. Undefined for a GET, which has the key in its path
 */
function find(
  { services = [], objects = [], path = "" }: IngressOptions,
  url: URL,
  posted: string | undefined,
): Called {
  const parts = url.pathname.startsWith(`${path}/`) ? url.pathname.slice(path.length + 1).split("/") : [];
  const [name = "", ...behind] = parts.map(decoded);
  const object = objects.find((one) => one.name === name);
  const [own, handler = "", given, ...more] = object === undefined ? [undefined, ...behind] : behind;
  const refs = object === undefined ? services.find((one) => one.name === name)?.handlers : own && object.of(own);
  const ref: MessageRef | undefined = refs && Object.hasOwn(refs, handler) ? refs[handler] : undefined;
  const key = posted ?? given;
  const isWhole = more.length === 0 && (given === undefined) === (posted !== undefined);
  if (ref === undefined || !key || !isWhole) throw new Refusal(404, `Nothing is called ${url.pathname} here.`);
  const location = `${path}/${[...parts, ...(posted === undefined ? [] : [encodeURIComponent(posted)])].join("/")}`;
  return { ref, key, id: runIdOf(ref.name, key, ref.to?.prefix), location };
}

function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    throw new Refusal(400, "The path is not well encoded.");
  }
}

/**
 * How long the request waits: `?wait=` or `Prefer: wait=`, in seconds or as a duration. `Prefer: respond-async` is 0.
 */
function waitOf({ headers }: Request, { searchParams }: URL, fallback: Duration): number {
  const prefer = headers.get("prefer") ?? "";
  if (/\brespond-async\b/.test(prefer)) return 0;
  const asked = searchParams.get("wait") ?? /\bwait=(\d+)/.exec(prefer)?.[1];
  const ms =
    asked === undefined ? durationMs(fallback) : durationMs(/^[\d.]+$/.test(asked) ? Number(asked) * 1000 : asked);
  return Math.min(ms, waitMaxMs);
}

/** A caller knows no forms but that for bytes, and a reference is an ordinary object. */
function withBytesRevived(json: Json): unknown {
  const isForSdk = (part: object) => isSpecial(part) && !isBytes(part);
  return fromStored(
    mapped(json, (part) => (isForSdk(part) ? { $slct: "escaped", json: JSON.stringify(part) } : undefined)),
  );
}

/** @throws SlctError `invalid_value` */
async function inputOf(json: Json, { accepts: schema }: Handlers[string]): Promise<Json> {
  const body = withBytesRevived(json) as Json;
  return schema === undefined ? body : ((await checked(schema, body, { what: "the input" })) as Json);
}

async function bodyOf(request: Request): Promise<Json> {
  const text = await request.text();
  if (new TextEncoder().encode(text).length > bodyBytesMax) throw new Refusal(413, "The body is larger than 4 MiB.");
  if (text.trim() === "") return null;
  try {
    return parseExactly(text, refuseInteger) as Json;
  } catch (error) {
    throw error instanceof Refusal ? error : new Refusal(400, "The body is no JSON.");
  }
}

function refuseInteger(): never {
  throw new Refusal(400, "The body has an integer beyond 2^53, which would be rounded. Send it as text.");
}

/** Responds with the result, or with 202 and the path where the result will be. */
async function respond(client: Client, called: Called, wait: number, signal: AbortSignal): Promise<Response> {
  try {
    const text = plainTextOf(await client.run(called.id).result({ wait, signal }));
    return new Response(text, { headers: { "content-type": "application/json" } });
  } catch (error) {
    if (!isSlctError(error, "not_ready")) throw error;
    return accepted(called, error.details["Status"]);
  }
}

/** @param Status undefined if the token may not read the run */
function accepted({ id, location }: Called, Status: unknown): Response {
  return Response.json({ ID: id, Status, Location: location }, { status: 202, headers: { location } });
}

class Refusal extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** A problem document (RFC 9457) with the `code` and `details` of the error. */
function problem(error: unknown): Response {
  const [status, code, details] = kindOf(error);
  const title = error instanceof Error && status < 500 ? error.message : "The call could not be completed";
  const headers = {
    "content-type": "application/problem+json",
    ...(status === 503 && { "retry-after": "1" }),
    ...(status === 405 && { allow: "GET, POST" }),
  };
  return new Response(plainTextOf({ title, status, code, details }), {
    status,
    headers,
  });
}

function kindOf(error: unknown): readonly [status: number, code: string, details?: Json | undefined] {
  if (error instanceof Refusal) return [error.status, error.status === 404 ? "not_found" : "bad_request"];
  if (error instanceof Failure) return [422, error.code, error.details];
  if (error instanceof RangeError) return [400, "bad_request"];
  if (isSlctError(error, "invalid_value")) return [400, error.code, error.details as { readonly [name: string]: Json }];
  if (isSlctError(error, ...passing)) return [503, error.code];
  if (error instanceof SlctError) return [error.status ?? (error.code === "bad_id" ? 400 : 500), error.code];
  return [500, "internal"];
}
