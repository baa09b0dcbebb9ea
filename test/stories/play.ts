/**
 * Plays one story over HTTP, and checks how it ends.
 */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ExpectStatic } from "vitest";
import { createClient, supersedes, type Published } from "../../sdk/client.ts";
import type { RunOut, TimelineOut } from "../../protocol/http/runs.ts";
import { waitFor } from "../e2e/harness.ts";
import type { Stage } from "./stage.ts";
import type { Action, Story } from "./story.ts";

const ended = ["completed", "failed", "cancelled", "terminated"];
/** All stories share a worker, so each new session of one story also holds up the others. */
const patienceMs = 150_000;

export class Play {
  readonly #stage: Stage;
  readonly #tag: string;
  readonly #story: Story;
  readonly #expect: ExpectStatic;
  /** With its namespace. */
  #id: string;

  constructor(stage: Stage, [tag, story]: readonly [string, Story], expect: ExpectStatic) {
    this.#stage = stage;
    this.#tag = tag;
    this.#story = story;
    this.#expect = expect;
    this.#id = this.#idOf(tag);
  }

  async run(): Promise<void> {
    const { Workflow, Input = this.#tag, Do = [], Effects } = this.#story;
    if (Workflow) await this.#change("PUT", this.#path(), { Input });
    for (const action of Do) await this.#act(action);
    if (Workflow) await this.#checkEnd();
    if (Effects) this.#expect(this.#effects).toEqual(Effects);
  }

  async #checkEnd(): Promise<void> {
    const { Status = "completed", Output, Error, Others = {}, Apart, Steps, Stream } = this.#story;
    const run = await this.#until(({ Status: now }) => ended.includes(now));
    this.#expect(run).toMatchObject({ Status, ...(Error && { Error }) });
    if (Output !== undefined) this.#expect(run.Output ?? null).toEqual(Output);
    for (const [key, output] of Object.entries(Others)) {
      const other = await this.#until(({ Status: now }) => ended.includes(now), this.#idOf(`${this.#tag}-${key}`));
      this.#expect([other.Status, other.Output ?? null]).toEqual(["completed", output]);
      if (Apart) this.#expect((other.EndedAt ?? 0) - run.CreatedAt).toBeGreaterThanOrEqual(Apart);
    }
    if (Steps) {
      const { Records } = (await this.#call<TimelineOut>("GET", this.#path("/timeline"))).body;
      this.#expect(Records.flatMap(({ Kind, Op }) => (Kind === "step" ? Op : [])).sort()).toEqual(Steps);
    }
    if (Stream) this.#expect(await this.#streamed()).toEqual(Stream);
  }

  async #act(action: Action): Promise<unknown> {
    const { Value: Data = null } = action;
    const post = (verb: string, body: object) => this.#change<{ ID: string }>("POST", this.#path(`/${verb}`), body);
    if ("Until" in action) return this.#until(({ Status }) => Status === action.Until);
    if ("Effect" in action) return this.#untilEffect(action.Effect);
    if ("Open" in action) return writeFileSync(join(this.#stage.dir, `${this.#tag}.${action.Open}`), "");
    if ("Tell" in action) return post("tell", { Inbox: action.Tell, Data });
    if ("Cancel" in action) return post("cancel", { Reason: action.Cancel });
    if ("Terminate" in action) return post("terminate", { Reason: action.Terminate });
    if ("Retry" in action) return post("retry", action.Retry);
    if ("Reset" in action) return post("reset", action.Reset);
    if ("Resume" in action) return post("resume", action.Resume);
    if ("Fork" in action) return (this.#id = (await post("fork", action.Fork)).ID);
    if ("Kill" in action) return this.#stage.stop("SIGKILL").then(() => this.#stage.start());
    if ("Stop" in action) return this.#stage.stop("SIGTERM");
    if ("Deploy" in action) return this.#stage.stop("SIGTERM").then(() => this.#stage.start(action.Deploy));
    if ("Start" in action) {
      const key = `${this.#tag}-${action.Start}`;
      return this.#change("PUT", this.#path("", this.#idOf(key)), { Input: action.Input ?? key });
    }
    if ("Event" in action) {
      const path = this.#path("/tell", `${this.#stage.namespace}:${action.Event}/${this.#tag}`);
      return this.#change("POST", path, { Inbox: "event", Data, Start: {}, IfEnded: "restart" });
    }
    return this.#look(action, Data);
  }

  async #look(action: Action, Data: unknown): Promise<unknown> {
    const expect = this.#expect;
    const channel = (name: string, verb: string) =>
      `/channel/${encodeURIComponent(`${this.#stage.namespace}:${this.#tag}.${name}`)}/${verb}`;
    if ("Send" in action) return this.#change("POST", channel(action.Send, "send?wait=60"), { Data });
    if ("Close" in action) return this.#change("POST", channel(action.Close, "close"), { Value: Data });
    if ("Receive" in action)
      return expect(await this.#change("POST", channel(action.Receive, "recv?wait=60"), {})).toMatchObject({ Data });
    if ("Ask" in action) {
      const { body } = await this.#call("POST", this.#path("/ask?wait=60"), { Name: action.Ask, Data });
      return expect(body).toMatchObject(action.Refusal ? { code: action.Refusal } : { Data: action.Answer });
    }
    if ("Resolve" in action) {
      const { Vars } = await this.#until((run) => run.Vars?.[action.Resolve] !== undefined);
      return this.#client.resolve(Vars?.[action.Resolve] as string, Data);
    }
    if ("Label" in action) {
      const list = `/run?prefix=${encodeURIComponent(this.#id)}&label=${action.Label}=${String(Data)}`;
      return waitFor("the label", async () => (await this.#call<{ Runs: [] }>("GET", list)).body.Runs.length > 0);
    }
    if (!("Problem" in action)) throw new Error(`unknown action ${JSON.stringify(action)}`);
    const { Problem } = await this.#until(() => true);
    const Message: unknown = expect.stringMatching(/\((program|stories)\.\w+:\d+\)/);
    return expect(Problem).toMatchObject({ Code: action.Problem, Message });
  }

  async #streamed(): Promise<unknown[]> {
    let values: Published<unknown>[] = [];
    for await (const later of this.#client.subscribe(this.#id.replace(/^.*?:/, ""), "text", { follow: false }))
      values = [...values.filter((earlier) => !supersedes(later, earlier)), later];
    return values.map(({ value }) => value);
  }

  get #client() {
    return createClient({ endpoints: this.#stage.setup.api, namespace: this.#stage.namespace });
  }

  get #effects(): string[] {
    const file = join(this.#stage.dir, this.#tag);
    return existsSync(file) ? readFileSync(file, "utf8").split("\n").slice(0, -1) : [];
  }

  async #untilEffect(line: string): Promise<void> {
    await waitFor(line, () => this.#effects.includes(line), patienceMs).catch(async (error: Error) => {
      const { body } = await this.#call("GET", this.#path());
      throw new Error(`${error.message}: ${JSON.stringify(body)}`);
    });
  }

  /** @throws Error with the run as it is, if it does not get there */
  async #until(isThere: (run: RunOut) => boolean, id = this.#id): Promise<RunOut> {
    const end = performance.now() + patienceMs;
    for (let query = ""; ;) {
      const { body: run } = await this.#call<RunOut>("GET", this.#path(query, id));
      if (isThere(run)) return run;
      if (performance.now() > end || run.Status === "paused" || ended.includes(run.Status))
        throw new Error(`the run does not go on: ${JSON.stringify(run)}`);
      query = `?after=${run.Version}&wait=1`;
    }
  }

  #idOf(key: string): string {
    return `${this.#stage.namespace}:${this.#story.Workflow}/${key}`;
  }

  #path(rest = "", id = this.#id): string {
    return `/run/${encodeURIComponent(id)}${rest}`;
  }

  async #change<T>(method: string, path: string, body: object): Promise<T> {
    const response = await this.#call<T>(method, path, body);
    if (!response.ok) throw new Error(`${method} ${path}: ${JSON.stringify(response.body)}`);
    return response.body;
  }

  async #call<T>(method: string, path: string, body?: object): Promise<{ ok: boolean; body: T }> {
    const sent = body && { headers: { "content-type": "application/json" }, body: JSON.stringify(body) };
    const response = await fetch(this.#stage.setup.api + path, { method, ...sent });
    return { ok: response.ok, body: (await response.json()) as T };
  }
}
