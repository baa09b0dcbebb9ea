/**
 * Decides which requests of a busy client to one endpoint share a batch. This layer is below the retries, so each
 * request keeps its own response, attempts and deadline. docs/decisions/042-batches-in-lines.md has the reasons.
 */
import { linesMax, linesPath, probeMs } from "../../protocol/batch.js";
import { Batch, type Member } from "./batch.js";
import { Cutoff } from "./cutoff.js";
import type { HttpResponse, Exchange, Sent } from "./exchange.js";

/** `whole` is for a proxy that holds lines back, or does not know their route. */
type Form = "lines" | "whole";

/** Requests that can share a batch, because they have the same headers. */
interface Group {
  readonly form: Form;
  readonly headers: Sent["headers"];
  readonly members: Member[];
  length: number;
}

/** When this many requests are under way, further ones are collected for one turn of the event loop. */
const singleMax = 4;
/** The most characters of one body, and of a group. Proxies often refuse more than 1 MiB. */
const bodyLengthMax = 32 * 1024;
const groupLengthMax = 256 * 1024;
/** A busy client asks this often which form works, because proxies change. */
const probeEveryMs = 10_000;
/**
 * These requests fit into a whole batch: creates, commits, and sends that do not wait. Their responses have no values
 * of users.
 */
const fitsWhole = /^(?:PUT|PATCH) \/state\/[^/?]+(?:\?lease=[\d.]+)?$|^POST \/channel\/[^/?]+\/send(?:\?wait=0)?$/;
/**
 * These requests fit into a batch in lines. Polls, and selects that wait, keep their own connection, because its end
 * withdraws them at once.
 */
const fitsLines =
  /^(?:GET|PUT|PATCH) \/state\/(?!poll(?:\?|$))[^/?]+(?:\?|$)|^GET \/channel\?|^POST \/(?:select|channel\/[^/?]+\/send)(?:\?wait=0)?$/;
const waitSeconds = /(?<=[?&]wait=)[^&]+/;
/** An item of a batch has no field for these headers, so a request with one of them is sent alone. */
const loneHeaders = ["slct-lock", "if-none-match"] as const;
/** These headers belong to each item, so requests that differ in them can share a batch. */
const itemHeaders: ReadonlySet<string> = new Set(["request-id", "if-match", "content-type"]);
const unknownRoute: ReadonlySet<number | undefined> = new Set([403, 404, 405]);

/**
 * `setImmediate` is saved before a test installs fake timers. If it is fake already, it has a `clock` and is not used.
 */
const { setImmediate: immediate } = globalThis as { setImmediate?: (run: () => void) => void };
const afterTurn =
  immediate && !("clock" in immediate) ? immediate : (run: () => void) => void Promise.resolve().then(run);

export class Batcher {
  readonly #endpoint: string;
  readonly #single: Exchange;
  readonly #shared: Exchange;
  readonly #groups = new Map<string, Group>();
  #underWay = 0;
  #form: Form = "whole";
  #probedAtMs = -Infinity;

  /** `shared` sends the requests that belong to no single call. */
  constructor(endpoint: string, { single, shared }: Readonly<Record<"single" | "shared", Exchange>>) {
    this.#endpoint = endpoint;
    this.#single = single;
    this.#shared = shared;
  }

  /** @param path with its query */
  async send(path: string, sent: Sent): Promise<HttpResponse> {
    const request = `${sent.method} ${path}`;
    if (!fitsLines.test(request)) return this.#single(this.#endpoint + path, sent);
    this.#underWay += 1;
    try {
      if (this.#underWay <= singleMax) return await this.#single(this.#endpoint + path, sent);
      const beganMs = Date.now();
      if (Math.abs(beganMs - this.#probedAtMs) >= probeEveryMs) void this.#probe(sent);
      const fits = this.#form === "lines" || fitsWhole.test(request);
      const response = fits ? await this.#join(path, sent) : undefined;
      if (response) return response;
      if (sent.cutoff.isCut) throw sent.cutoff.reason;
      return await this.#single(this.#endpoint + withRestOfWait(path, Date.now() - beganMs), sent);
    } finally {
      this.#underWay -= 1;
    }
  }

  /** Adds the request to a batch. Gives undefined if the request has to be sent alone. */
  #join(path: string, sent: Sent): Promise<HttpResponse | undefined> | undefined {
    const { method, headers, body = "null", cutoff } = sent;
    const { "request-id": RequestId, "if-match": tag } = headers;
    if (typeof body !== "string" || body.length > bodyLengthMax) return undefined;
    if (loneHeaders.some((name) => name in headers)) return undefined;
    if (tag !== undefined && !/^"\d+"$/.test(tag)) return undefined;
    const wait = waitSeconds.exec(path)?.[0];
    const needsId = method === "POST" || (method !== "GET" && wait !== undefined);
    if (needsId && RequestId === undefined) return undefined;
    // `POST /batch` refuses even `wait=0`, which is the default of a send.
    const Path = method === "POST" ? path.replace("?wait=0", "") : path;
    const head = JSON.stringify({ Method: method, Path, RequestId, IfVersion: tag && Number(tag.slice(1, -1)) });
    const item = `${head.slice(0, -1)},"Body":${body}}`;
    return new Promise((resolve, reject) =>
      this.#collect(sent, { item, waits: Number(wait) > 0, cutoff, resolve, reject }),
    );
  }

  #collect(sent: Sent, member: Member): void {
    let key: string = this.#form;
    for (const name in sent.headers) if (!itemHeaders.has(name)) key += `\n${name}:${sent.headers[name]}`;
    const group = this.#groups.get(key) ?? { form: this.#form, headers: sharedHeaders(sent), members: [], length: 0 };
    group.length += member.item.length;
    if (group.members.push(member) === 1) {
      this.#groups.set(key, group);
      afterTurn(() => void this.#flush(key, group));
    }
    if (group.members.length >= linesMax || group.length >= groupLengthMax) void this.#flush(key, group);
  }

  async #flush(key: string, group: Group): Promise<void> {
    if (this.#groups.get(key) !== group) return;
    this.#groups.delete(key);
    const wanted = group.members.filter(({ cutoff }) => !cutoff.isCut);
    for (const { cutoff, resolve } of group.members) if (cutoff.isCut || wanted.length < 2) resolve();
    if (wanted.length < 2) return;
    const inLines = group.form === "lines";
    const url = this.#endpoint + (inLines ? linesPath : "/batch");
    const status = await new Batch(wanted).send(this.#shared, url, group.headers, inLines);
    if (inLines && unknownRoute.has(status)) this.#form = "whole";
  }

  /** Finds out whether a line arrives before the end of its response. No request waits for the probe. */
  async #probe(sent: Sent): Promise<void> {
    this.#probedAtMs = Date.now();
    // `AbortSignal.timeout` is used because fake timers do not replace it.
    const cutoff = Cutoff.by(AbortSignal.timeout(probeMs * 0.75));
    const passes = await new Promise<boolean>((resolve) => {
      const onLines = () => resolve(true);
      const onEnd = () => resolve(false);
      const probe = { method: "POST", headers: sharedHeaders(sent), body: '{"Requests":[]}', cutoff, onLines };
      this.#shared(this.#endpoint + linesPath, probe).then(onEnd, onEnd);
    });
    cutoff.cut();
    // If this program was blocked until the end of the response, the line proves nothing.
    this.#form = passes && Date.now() - this.#probedAtMs < probeMs ? "lines" : "whole";
  }
}

function sharedHeaders({ headers }: Sent): Sent["headers"] {
  const shared: Record<string, string> = { "content-type": "application/json" };
  for (const [name, value] of Object.entries(headers)) if (!itemHeaders.has(name)) shared[name] = value;
  return shared;
}

/**
 * Subtracts the elapsed time from the wait in a path. A wait never becomes 0, which would be another kind of request.
 */
function withRestOfWait(path: string, elapsedMs: number): string {
  if (elapsedMs <= 0) return path;
  const rest = (ms: number) => ms && Math.max(1, Math.ceil(ms - elapsedMs));
  return path.replace(waitSeconds, (seconds) => String(rest(Number(seconds) * 1000) / 1000));
}
