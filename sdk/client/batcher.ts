/**
 * Lets the changes of a busy client share requests (`POST /batch`). It stands below the retries, so each change keeps its own
 * answer, attempts and deadline.
 */
import { isOk, type Answer, type Exchange, type Sent } from "./exchange.js";

interface Waiting {
  readonly url: string;
  readonly sent: Sent;
  /** Its text in a batch. */
  readonly item: string;
  readonly resolve: (answer: Answer | Promise<Answer>) => void;
  readonly reject: (error: unknown) => void;
}

/** Changes that can go together: they have the same endpoint and headers. */
interface Group {
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly waiting: Waiting[];
  length: number;
}

interface Answers {
  readonly Answers: readonly { readonly Status: number; readonly Index: number; readonly Body: unknown }[];
}

/** With so many changes under way, further ones are collected for `collectMs`. */
const singleMax = 16;
const collectMs = 1;
const groupMax = 100;
/** Characters of one body, and of a group. Proxies often refuse more than 1 MiB. */
const bodyLengthMax = 32 * 1024;
const groupLengthMax = 256 * 1024;
/** Creates, put-backs and sends that do not wait. Their answers have no values of users. */
const joinable =
  /^(?:PUT|PATCH) (.+)(\/state\/[^/?]+(?:\?lease=[\d.]+)?)$|^POST (.+)(\/channel\/[^/?]+\/send)(?:\?wait=0)?$/;

export class Batcher {
  readonly #single: Exchange;
  readonly #groups = new Map<string, Group>();
  #underWay = 0;
  /** The service is of release 0.1.0, or a gateway does not know the route. */
  #isUnknown = false;

  constructor(single: Exchange) {
    this.#single = single;
  }

  readonly exchange: Exchange = async (url, sent) => {
    const [, endpoint, path] = joinable.exec(`${sent.method} ${url}`)?.filter(Boolean) ?? [];
    const { body } = sent;
    const { "request-id": id, "if-match": tag, ...headers } = sent.headers;
    const isPlain = !("slct-lock" in headers) && /^("\d+")?$/.test(tag ?? "");
    if (this.#isUnknown || path === undefined || !isPlain || body === undefined || body.length > bodyLengthMax)
      return this.#single(url, sent);
    this.#underWay += 1;
    try {
      if (this.#underWay <= singleMax) return await this.#single(url, sent);
      const item = `${JSON.stringify({ Method: sent.method, Path: path, RequestId: id, IfVersion: tag ? Number(tag.slice(1, -1)) : undefined }).slice(0, -1)},"Body":${body}}`;
      return await new Promise<Answer>((resolve, reject) => {
        sent.signal.addEventListener("abort", () => reject(sent.signal.reason as Error));
        this.#collect(`${endpoint}/batch`, headers, { url, sent, item, resolve, reject });
      });
    } finally {
      this.#underWay -= 1;
    }
  };

  #collect(url: string, headers: Group["headers"], one: Waiting): void {
    const key = url + JSON.stringify(headers);
    const group = this.#groups.get(key) ?? { url, headers, waiting: [], length: 0 };
    const send = () => {
      if (this.#groups.get(key) !== group) return;
      this.#groups.delete(key);
      this.#send(group).catch((error: unknown) => group.waiting.forEach(({ reject }) => reject(error)));
    };
    this.#groups.set(key, group);
    group.length += one.item.length;
    if (group.waiting.push(one) === 1) setTimeout(send, collectMs);
    if (group.waiting.length >= groupMax || group.length >= groupLengthMax) send();
  }

  async #send({ url, headers, waiting: all }: Group): Promise<void> {
    const waiting = all.filter(({ sent }) => !sent.signal.aborted);
    const sendEach = () => waiting.forEach((one) => one.resolve(this.#single(one.url, one.sent)));
    if (waiting.length < 2) return sendEach();
    const unwanted = new AbortController();
    let wanted = waiting.length;
    for (const { sent } of waiting) sent.signal.addEventListener("abort", () => --wanted === 0 && unwanted.abort());
    const body = `{"Requests":[${waiting.map(({ item }) => item).join()}]}`;
    const answer = await this.#single(url, { method: "POST", headers, body, signal: unwanted.signal });
    if ([403, 404, 405].includes(answer.status)) this.#isUnknown = true;
    // One bad body refuses a whole batch. Each change is safe to repeat alone.
    if (!isOk(answer)) return sendEach();
    const { Answers } = JSON.parse(answer.text) as Answers;
    if (Answers.length !== waiting.length) return sendEach();
    const warning = answer.headers.get("slct-warning");
    for (const [n, { Status: status, Index, Body }] of Answers.entries()) {
      const type = status < 400 ? "application/json" : "application/problem+json";
      const later = [429, 503].includes(status) && { "retry-after": "1" };
      const own = {
        "content-type": type,
        "slct-index": `${Index}`,
        ...later,
        ...(n === 0 && warning && { "slct-warning": warning }),
      };
      waiting[n]?.resolve({ status, headers: new Map(Object.entries(own)), text: JSON.stringify(Body) });
    }
  }
}
