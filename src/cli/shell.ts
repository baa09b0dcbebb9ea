/**
 * What every command has: the client, the output, and a signal that ends it. {@link act} turns a function into the
 * action of a command.
 */
import { setTimeout as pause } from "node:timers/promises";
import type { CommandUnknownOpts } from "@commander-js/extra-typings";
import { createClient, type CallOptions, type Client, type Codecs, type Json } from "../../sdk/client.ts";
import { Requester, type MutationOptions } from "../../sdk/client/http/request.ts";
import { moveClient } from "../../sdk/client/http/target.ts";
import { Transport, type Call } from "../../sdk/client/http/transport.ts";
import type { Use } from "../embedded/attachment.ts";
import { loadCodecs } from "./input/codecs.ts";
import { isPassing, messageOf, noteOf } from "./errors.ts";
import { invocationOf, type Invocation } from "./invocation.ts";
import { readJson, writeJson } from "./output/json.ts";
import type { Session } from "./login/session.ts";
import { Logins } from "./login/store.ts";
import { Output, type Format } from "./output/output.ts";
import { folderOf, followedTokenFile, placeOf, type Chosen } from "./settings.ts";
import { suggester, type Suggest } from "./output/suggestions.ts";

export interface Shell {
  readonly endpoints: readonly string[];
  /** For calls whose responses are read by the program. */
  readonly client: Client;
  /** Makes a call that carries values of users. Their numbers stay exactly as they were written. */
  readonly call: (method: Call["method"], path: string, request?: Request) => Promise<Json>;
  readonly requester: Requester;
  /** A client that sees encoded values as they are stored. */
  readonly withoutCodecs: Client;
  /** The codecs that the module of `--codec` exports. */
  readonly codecs: Codecs;
  /** Options of a call that waits long. Once a node has responded, the call outlives a restart of the cluster. */
  readonly patient: () => Promise<CallOptions>;
  readonly out: Output;
  readonly invocation: Invocation;
  readonly suggest: Suggest;
  /** A client whose endpoints and token can be passed to another program. */
  readonly clientToPass: () => Promise<Client>;
  /** Aborts on SIGINT and SIGTERM. */
  readonly signal: AbortSignal;
}

export interface Request extends MutationOptions {
  readonly query?: Call["query"];
  readonly body?: unknown;
  readonly waitMs?: number;
  readonly isLong?: boolean;
  readonly ifVersion?: number;
  readonly lock?: string;
}

/** When a command gives up: if no node responds from the beginning, and if the cluster is away later. */
export const contactMs = 5_000;
const outageMs = 600_000;

/** How often `--watch` looks. */
const watchMs = 1000;

export function outputOf(command: CommandUnknownOpts): Output {
  return new Output(invocationOf(command), (command.optsWithGlobals()["output"] as Format | undefined) ?? "table");
}

/** The node of an embedded folder is started if it does not run, and stays as long as the command. */
export async function reachPlace(
  flags: Chosen,
  env: Invocation["env"],
): Promise<ReturnType<typeof placeOf> & { readonly embedded?: Use }> {
  const dir = folderOf(flags, env);
  if (dir === undefined) return placeOf(flags, env);
  const { visit } = await import("../embedded/attachment.ts");
  const embedded = await visit(dir).catch((error: unknown) => {
    // The advice for an SlctError is about the endpoints of a cluster.
    throw new Error((error as Error).message);
  });
  return { endpoints: [embedded.endpoint()], token: embedded.token, embedded };
}

/** Undefined unless `slct login` was run for these endpoints. */
async function sessionFor(endpoints: readonly string[], { env, fetch }: Invocation): Promise<Session | undefined> {
  const logins = new Logins(env);
  const saved = logins.find(endpoints);
  return saved && (await import("./login/session.ts")).sessionOf(logins, saved, fetch);
}

async function openShell(command: CommandUnknownOpts): Promise<Shell> {
  const invocation = invocationOf(command);
  const { env, fetch } = invocation;
  const { signal } = invocation.stop;
  const out = outputOf(command);
  const flags = command.optsWithGlobals();
  const namespace = (flags["namespace"] as string | undefined) ?? (env["SLCT_NAMESPACE"] || undefined);
  const { endpoints, token, embedded } = await reachPlace(flags, env);
  const tokenFile = embedded ? undefined : followedTokenFile(flags, env);
  const session = token === undefined ? await sessionFor(endpoints, invocation) : undefined;
  const place = {
    endpoints,
    ...(tokenFile === undefined ? token !== undefined && { token } : { tokenFile }),
    ...(fetch && { fetch }),
    // The session replaces this token in each request.
    ...(session && { token: "signed-in", fetch: session.fetch }),
    namespace,
    retry: { timeoutMs: contactMs },
    onWarning: warningPrinter(out),
  };
  const requester = new Requester(new Transport(place));
  const codecs = await loadCodecs(flags["codec"] as string | undefined);
  const client = createClient({ ...place, codec: codecs });
  const withoutCodecs = codecs.length > 0 ? createClient(place) : client;
  embedded?.follow((address) => {
    requester.transport.moveTo(address);
    for (const one of new Set([client, withoutCodecs])) moveClient(one, address);
  });
  let contact: Promise<CallOptions> | undefined;
  return {
    endpoints: place.endpoints,
    client,
    withoutCodecs,
    requester,
    codecs,
    patient: () => (contact ??= client.health({ signal }).then(() => ({ signal, timeoutMs: outageMs }))),
    out,
    invocation,
    suggest: suggester(flags),
    clientToPass: async () =>
      session ? createClient({ endpoints, namespace, token: await session.tokenFor(endpoints) }) : client,
    signal,
    call: async (method, path, { query, body, waitMs, isLong, ...options } = {}) => {
      const names = requester.transport.namespace;
      const content = { query, waitMs, isLong, ...(body !== undefined && { body: writeJson(names.global(body)) }) };
      return names.local(readJson((await requester.send(method, path, { signal, ...options }, content)).text));
    },
  };
}

/** The most warnings that are remembered, so that they are not repeated. */
const warnedMax = 10_000;

function warningPrinter(out: Output): (warning: string) => void {
  const warned = new Set<string>();
  return (warning) => {
    if (warned.has(warning)) return;
    if (warned.size < warnedMax) warned.add(warning);
    const meaning = warning === "soft-limit" ? " (the request is larger than recommended)" : "";
    out.warn(noteOf(`warning of the service: ${warning}${meaning}`));
  };
}

/**
 * The action of a command. It gets the arguments, then the options.
 * @param run returns the exit code; nothing for 0
 */
export function act<Args extends unknown[]>(
  run: (shell: Shell, ...args: Args) => Promise<number | void>,
): (...args: Args) => Promise<void> {
  return async (...args) => {
    const command = args.at(-1) as CommandUnknownOpts;
    const code = await run(await openShell(command), ...args);
    invocationOf(command).exitCode = code ?? 0;
  };
}

/** Prints what `read` gives. With `watch`, prints it again whenever it has changed, also after an outage. */
export async function show(shell: Shell, watch: boolean | undefined, read: () => Promise<string>): Promise<void> {
  let last: string | undefined;
  do {
    const text = await read().catch((error: unknown) => {
      if (last === undefined || !isPassing(error)) throw error;
      shell.out.warn(messageOf(error));
      return "";
    });
    if (text !== last) await shell.out.screen(text, watch === true);
    last = text;
    if (watch) await pause(watchMs, undefined, { signal: shell.signal });
  } while (watch);
}
