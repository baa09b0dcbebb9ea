/**
 * Plays a case on a test cluster. At its end all slow calls finish, and the user loads the chat and writes a last message.
 */
import type { RecordOut, RunSummaryOut } from "../../protocol/http/runs.ts";
import { nextTurn } from "../../src/testing/virtual-time.ts";
import type { Action, Case } from "./case.ts";
import type { History } from "./history.ts";
import { farewell, type Prompt } from "./model.ts";
import { operate } from "./operator.ts";
import { Stage, turnPrefix } from "./stage.ts";
import { Tab, type Page } from "./tab.ts";
import { ChatWorker } from "./worker.ts";

export interface Turn extends RunSummaryOut {
  readonly records: readonly RecordOut[];
}

/** What the rules judge. */
export interface Outcome {
  readonly played: Case;
  readonly history: History;
  /** The tabs of the story, and a new one, when all has come to rest. */
  readonly atRest: { readonly tabs: readonly Page[]; readonly reloaded: Page; readonly lastTurn: Turn | undefined };
  /** That new tab after its last message, and a further one. */
  readonly atEnd: { readonly tab: Page; readonly reloaded: Page; readonly turns: readonly Turn[] };
  /** What the model has got for the last message. */
  readonly lastRequests: readonly Prompt[];
}

/** This time is enough for the lease of a killed worker to end, and for the retries of model calls. */
const restMs = 120_000;

export async function play(played: Case): Promise<Outcome> {
  const story = new Play(played);
  process.on("unhandledRejection", story.onEscape);
  try {
    for (const action of played.story) await story.perform(action);
    return await story.end();
  } finally {
    await story.close();
    process.off("unhandledRejection", story.onEscape);
  }
}

class Play {
  readonly #stage: Stage;
  readonly #tabs = new Map<number, Tab>();
  readonly #opened: Tab[] = [];
  #worker: ChatWorker;

  constructor(played: Case) {
    this.#stage = new Stage(played);
    this.#worker = this.#hire();
  }

  readonly onEscape = (error: unknown): void => this.#stage.history.add({ is: "escape", error });

  async perform(action: Action): Promise<void> {
    const { pause } = action;
    // A second tab is open from the start, so it gets out of date.
    for (const { tab } of this.#stage.played.story) if (!this.#tabs.has(tab)) this.#tabs.set(tab, await this.#open());
    await this.#begin(action, this.#tabs.get(action.tab) as Tab);
    if ("ms" in pause) await this.#stage.pass(pause.ms);
    else for (let turn = 0; turn < pause.turns; turn++) await nextTurn();
  }

  async end(): Promise<Outcome> {
    const { cluster, gates, history, model, played } = this.#stage;
    await this.#stage.pass(70);
    history.note("all slow calls finish, and the faults end");
    this.#worker.writesLeft = Infinity;
    model.hasWrongSetting = false;
    gates.openForGood();
    await this.#stage.pass(restMs);
    const last = await this.#open();
    await cluster.advance(0);
    const tabs = Array.from(this.#tabs.values(), ({ page }) => page);
    const atRest = { tabs, reloaded: last.page, lastTurn: (await this.#turns(-1))[0] };

    this.#stage.begin(last.send(farewell));
    await this.#stage.pass(restMs);
    const reloaded = await this.#open();
    await cluster.advance(0);
    const atEnd = { tab: last.page, reloaded: reloaded.page, turns: await this.#turns(0) };
    return { played, history, atRest, atEnd, lastRequests: model.lastRequests };
  }

  async close(): Promise<void> {
    for (const tab of this.#opened) await tab.close();
    this.#worker.kill();
    await this.#stage.cluster.close();
  }

  async #begin(action: Action, tab: Tab): Promise<void> {
    const stage = this.#stage;
    const { gates, history, model } = stage;
    switch (action.do) {
      case "send":
        return stage.begin(tab.send(action.text));
      case "stop":
        return stage.begin(tab.stop());
      case "regenerate":
        return stage.begin(tab.regenerate());
      case "approve":
      case "deny":
        return stage.begin(tab.decide(action.do === "approve", action));
      case "reload":
        await tab.close();
        this.#tabs.set(action.tab, await this.#open());
        return;
      case "finish":
        return history.note(`${gates.openOne(action.choice) ?? "nothing"} finishes`);
      case "kill":
        return this.#replaceWorker();
      case "kill later":
        this.#worker.writesLeft = 1 + (action.choice % 6);
        return;
      case "toggle setting":
        model.hasWrongSetting = !model.hasWrongSetting;
        return history.note(`a setting of the model is now ${model.hasWrongSetting ? "wrong" : "right"}`);
      case "wait":
        return;
      case "retry":
      case "retry all":
      case "reset":
      case "fork":
      case "terminate":
      case "cancel":
        return stage.begin(operate(stage, action.do, action));
    }
  }

  async #open(): Promise<Tab> {
    const tab = new Tab(`tab${this.#opened.length + 1}`, this.#stage);
    this.#opened.push(tab);
    await tab.load();
    return tab;
  }

  #hire(): ChatWorker {
    return new ChatWorker(this.#stage, () => this.#replaceWorker());
  }

  #replaceWorker(): void {
    this.#stage.history.add({ is: "kill" });
    this.#stage.history.note("the worker is killed, and a new one starts");
    this.#worker.kill();
    this.#worker = this.#hire();
  }

  /** @param from as in `slice` */
  async #turns(from: number): Promise<Turn[]> {
    const { client } = this.#stage.cluster;
    const { Runs } = await client.listRuns({ prefix: turnPrefix });
    const withRecords = async (run: RunSummaryOut) => ({ ...run, records: (await client.getTimeline(run.ID)).Records });
    return Promise.all(Runs.slice(from).map(withRecords));
  }
}
