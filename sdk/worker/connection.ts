/**
 * The client through which a worker or a handler reaches the service.
 */
import { present } from "../../protocol/frozen/present.ts";
import { createClient, type Client, type ClientInterceptor, type ClientOptions } from "../client.ts";
import { ownRequest } from "../values/intercept.ts";
import { randomHex, workerHeader } from "../client/http/request.ts";

/** A `client`, or the `endpoints`, the `token` and the `namespace` to make one. */
export interface Connection extends Partial<
  Pick<ClientOptions, "endpoints" | "token" | "tokenFile" | "namespace" | "clock">
> {
  /** A client, in place of `endpoints`, `token`, `tokenFile` and `namespace`. */
  readonly client?: Client;
  /**
   * The name in `slct workers` and in the history of a run, at most 119 bytes. A worker that sends heartbeats adds `#`
   * and a random part. Default: the host name and the PID.
   */
  readonly name?: string;
}

/**
 * Gives the client of a connection.
 * @param where the function that needs the client
 * @throws TypeError without a client and endpoints, or if the client is of another namespace
 */
export function clientOf(where: string, connection: Connection & Pick<ClientOptions, "interceptors">): Client {
  const client = plainClientOf(where, connection);
  const interceptors = (connection.interceptors ?? []).filter((one) => one.request);
  return interceptors.length > 0 ? hooked(client, interceptors) : client;
}

/**
 * Wraps the calls of the client in the interceptors. It makes a new object, because the program may use the same client
 * for its own calls.
 */
function hooked(client: Client, interceptors: readonly ClientInterceptor[]): Client {
  const calls = Object.entries(client).flatMap(([name, call]: [string, unknown]) => {
    if (typeof call !== "function") return [];
    const value = (...args: unknown[]) => ownRequest(interceptors, (): unknown => Reflect.apply(call, client, args));
    return [[name, { value, enumerable: true }] as const];
  });
  return Object.create(client, Object.fromEntries(calls)) as Client;
}

function plainClientOf(where: string, connection: Connection): Client {
  const { client, endpoints, token, tokenFile, namespace, clock, name = ownName() } = connection;
  if (client && namespace !== undefined && namespace !== client.namespace)
    throw new TypeError(`the client is not of the namespace ${namespace}`);
  if (client) return client;
  if (endpoints === undefined) throw new TypeError(`${where} needs \`endpoints\` or a \`client\`, to reach the nodes`);
  const headers = name ? { "slct-worker": workerHeader(name) } : {};
  return createClient({
    endpoints,
    headers,
    namespace,
    ...present({ token, tokenFile, clock }),
  });
}

/** A name that no other worker has, not even an earlier start of this program in the same container. */
export function uniqueName({ name = ownName() ?? "worker" }: Connection): string {
  return `${name}#${randomHex(4)}`;
}

export function ownName(): string | undefined {
  const { process } = globalThis as { process?: Partial<typeof globalThis.process> };
  return process?.getBuiltinModule && `${process.getBuiltinModule("os").hostname().slice(0, 100)}:${process.pid}`;
}
