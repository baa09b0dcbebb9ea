/**
 * The cluster of one story, with its clients and workers. The test reaches it only as users do.
 */
import { isSlctError, type Client, type RunSummaryOut } from "../../../sdk/client.js";
import { createTestCluster, type TestCluster } from "../../../src/testing/testing.js";
import { codecOf, type Build } from "./application.js";
import { Fleet } from "./fleet.js";
import type { Look, Recorded } from "./follow.js";
import { Model, type Violation } from "./model.js";
import type { Setting } from "./story.js";

export interface HttpRequest {
  readonly method: "PUT" | "POST";
  readonly path: string;
  readonly body: object;
  readonly requestId: string;
}

interface HttpResponse {
  readonly status: number;
  readonly body: { readonly code?: string; readonly Data?: unknown; readonly Resumed?: boolean };
}

/** The codes with which a call may be refused. Any other error ends the test. */
const refusals = [
  "not_found",
  "ended",
  "not_failed",
  "bad_request",
  "exists",
  "owed",
  "encoded",
  "too_deep",
  "invalid_value",
];

export class Stage {
  readonly cluster: TestCluster;
  readonly model: Model;
  readonly fleet: Fleet;
  /** It sends the actions, and can lose answers. */
  readonly client: Client;
  /** The numbers of the jobs that no longer fail. */
  readonly mended = new Set<number>();
  /** What the current action has found by itself. */
  readonly violations: Violation[] = [];
  readonly #observer: Client;
  readonly #facts: Recorded[] = [];
  readonly #accepted = new Map<string, HttpRequest>();
  #listed: readonly RunSummaryOut[] = [];
  #requests = 0;

  constructor(setting: Setting) {
    this.cluster = createTestCluster({ seed: setting.seed, attemptsMax: 100 });
    this.model = new Model(setting);
    this.model.nowMs = this.nowMs;
    this.fleet = new Fleet(this.cluster, (untilMs) => this.model.upset(untilMs));
    const codec = codecOf(setting);
    this.client = this.cluster.newClient({ ...codec, fetch: this.fleet.fetch, onWarning: () => undefined });
    this.#observer = this.cluster.newClient(codec);
  }

  get nowMs(): number {
    return this.cluster.time.now();
  }

  build(): Build {
    const { setting, isThrowing } = this.model;
    const record: Build["record"] = (fact) => void this.#facts.push({ ...fact, atMs: this.nowMs });
    return { setting, isThrowing, mended: this.mended, record };
  }

  async look(): Promise<Look> {
    this.#listed = await this.#list();
    const listed = await Promise.all(this.#listed.map((shown) => this.#decoded(shown)));
    return { nowMs: this.nowMs, listed, facts: this.#facts.splice(0) };
  }

  /** @returns whether the call was accepted. It is refused if it throws, or returns false */
  async ask(call: Promise<unknown>): Promise<boolean> {
    const isAccepted = (await this.cluster.complete(call.catch(refuse), { within: "1m" })) !== false;
    if (!isAccepted) await this.#expectNoChange("a refused request");
    return isAccepted;
  }

  async dryRun(call: Promise<unknown>): Promise<void> {
    await this.cluster.complete(call.catch(refuse), { within: "1m" });
    await this.#expectNoChange("a dry run");
  }

  /** Sends a request about a run, a cart or a window, and keeps it for a late repeat. */
  async http(about: string, request: Omit<HttpRequest, "requestId">): Promise<boolean> {
    const whole = { ...request, requestId: `request-${++this.#requests}` };
    // A start that finds its run stores nothing, so the cluster forgets it like a refusal. So does a needless resume.
    const hasEffect = ({ status, body }: HttpResponse) =>
      request.method === "PUT" ? status === 201 : status < 300 && body.Resumed !== false;
    const isAccepted = await this.ask(this.send(whole).then(hasEffect));
    if (!isAccepted) return false;
    this.#accepted.set(about, whole);
    this.model.requests.set(about, { verb: request.path.split("/")[3] ?? "start", run: this.model.find(about) });
    return true;
  }

  async repeat(about: string): Promise<void> {
    const request = this.#accepted.get(about);
    if (request === undefined) return;
    await this.cluster.complete(this.send(request), { within: "1m" });
    await this.#expectNoChange(`the repeated ${request.method} ${decodeURIComponent(request.path)}`);
  }

  async close(): Promise<void> {
    this.fleet.kill(() => true);
    await this.cluster.close();
  }

  /** Repeats the request after a lost answer, as the manual says. */
  async send(request: HttpRequest): Promise<HttpResponse> {
    const { method, path, body, requestId } = request;
    const headers = { "content-type": "application/json", "request-id": requestId };
    const sending = this.fleet.fetch(`http://memory${path}`, { method, headers, body: JSON.stringify(body) });
    const answer = await sending.catch(() => undefined);
    if (answer === undefined) return this.send(request);
    const text = await answer.text();
    const isUnanswered = answer.status === 504 && path.includes("/ask?");
    if (answer.status >= 500 && !isUnanswered) throw new Error(`${method} ${path} got ${answer.status}: ${text}`);
    return { status: answer.status, body: JSON.parse(text || "{}") as HttpResponse["body"] };
  }

  /** If the request had to wait, or a fault has hit a worker meanwhile, the runs may have changed by themselves. */
  async #expectNoChange(what: string): Promise<void> {
    await this.cluster.untilQuiescent();
    if (this.nowMs !== this.model.nowMs || this.nowMs <= this.model.upsetMs || this.fleet.hasSlowWorker) return;
    const lineOf = ({ ID, CreatedAt, Version }: RunSummaryOut) => `${ID} ${CreatedAt} ${Version}`;
    const before = new Set(this.#listed.map(lineOf));
    const changed = (await this.#list()).filter((shown) => !before.has(lineOf(shown))).map(({ ID }) => ID);
    if (changed.length > 0)
      this.violations.push({ rule: "changed", text: `${what} has changed ${changed.join(", ")}` });
  }

  async #list(): Promise<readonly RunSummaryOut[]> {
    return (await this.#observer.listRuns({ limit: 1000 })).Runs;
  }

  /** With a codec, the list lacks the error of a run. */
  async #decoded(shown: RunSummaryOut): Promise<RunSummaryOut> {
    const isNews = shown.EndedAt !== undefined && shown.EndedAt >= this.model.nowMs;
    return shown.Codec && isNews && shown.Status !== "completed" ? this.#observer.run(shown.ID).get() : shown;
  }
}

function refuse(error: unknown): false {
  if (isSlctError(error) && refusals.includes(error.code)) return false;
  throw error;
}

export function runPath(id: string, verb?: string): string {
  return `/run/${encodeURIComponent(id)}${verb ? `/${verb}` : ""}`;
}
