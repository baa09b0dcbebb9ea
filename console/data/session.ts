/** The connection to the node that served the page: the token, its rights, and requests. */
import { createClient, type SlctError } from "../../sdk/client.ts";
import { splitId } from "../../protocol/frozen/names.ts";
import { Requester } from "../../sdk/client/http/request.ts";
import { Transport, type Call } from "../../sdk/client/http/transport.ts";
import type { TokenOut } from "../../protocol/http/inspection.ts";
import { cell } from "./cell.ts";
import { readJson } from "./json.ts";
import { arrival, forgetPerson, signedInPerson } from "./sign-in.ts";

// `slct console` passes the token of an embedded node in the fragment, which a browser sends to no server.
const [, passed] = /^#token=([\w-]+)$/.exec(location.hash) ?? [];
if (passed !== undefined) {
  sessionStorage.setItem("token", passed);
  history.replaceState(null, "", "#/runs");
}

export const token = sessionStorage.getItem("token") ?? "";
/** Why the sign-in from which the browser has just returned has failed. */
export const signInProblem = await arrival;
export const person = token === "" ? signedInPerson() : undefined;
export const rights = cell<TokenOut | undefined>(undefined);
/** The largest log index seen in a response. */
export const logIndex = cell(0);
/** The query before the `#`, which holds for all views. */
export const settings = Object.fromEntries(new URLSearchParams(location.search));

/** The `Slct-Restore` in the first response of a node. It is null if the cluster was not restored. */
let firstRestore: string | null | undefined;

/** Reloading drops all that the page has read, and each dialog that was opened for it. */
function reloadAfterRestore({ headers }: Response): void {
  if (!headers.has("slct-index")) return;
  const restore = headers.get("slct-restore");
  if (firstRestore === undefined) firstRestore = restore;
  else if (restore !== null && restore !== firstRestore) location.reload();
}

async function fetchAndNoteIndex(url: string, init: RequestInit) {
  const response = await fetch(url, { ...init, cache: "no-store" });
  reloadAfterRestore(response);
  logIndex.set(Math.max(logIndex.get(), Number(response.headers.get("slct-index"))));
  return response;
}

const send = person?.signing(fetchAndNoteIndex) ?? fetchAndNoteIndex;
const options = { endpoints: location.origin, token, fetch: send, retry: { timeoutMs: 10_000 } };
export const requester = new Requester(new Transport(options));
export const client = createClient(options);

/** A run knows its children by their names within its namespace, so the client must use the same. */
export function inNamespace(globalId: string) {
  const { namespace, id } = splitId(globalId);
  return { client: createClient({ ...options, namespace }), id };
}

/** Sends a request that has values of users. It does not use the client, which would round their numbers. */
export async function post<T>(path: string, body: object, waitMs?: number, limits: { signal?: AbortSignal } = {}) {
  return readJson<T>((await requester.send("POST", path, limits, { body, waitMs })).text);
}

/** Reads a path once, outside of the periodic refresh of a view. */
export async function readOnce<T>(path: string, query: Call["query"]) {
  return readJson<T>((await requester.send("GET", path, {}, { query })).text);
}

/** Whether only a sign-in or another token helps after this error of the first read. */
export function needsSignIn({ status, code }: SlctError): boolean {
  return status === 401 || code === "no_issuer" || (status === 403 && person !== undefined);
}

/** An empty token signs out. Reloading drops all that the last token has read. */
export function signIn(next: string): void {
  sessionStorage.setItem("token", next);
  void forgetPerson().then(() => location.reload());
}

export const mayWrite = (name: string) => rights.get()?.Write.some((prefix) => name.startsWith(prefix)) ?? false;

/** Prefixes without overlap, which cover all readable names that begin with `wanted`. */
export function scopes(wanted = ""): string[] {
  const within = (a: string) => (b: string) => {
    if (a.startsWith(b)) return a;
    return b.startsWith(a) ? b : [];
  };
  const all = [
    ...new Set(
      rights
        .get()
        ?.Read.flatMap(within(wanted))
        .flatMap(within(settings["prefix"] ?? "")),
    ),
  ];
  return all.filter((one) => !all.some((other) => other !== one && one.startsWith(other)));
}
