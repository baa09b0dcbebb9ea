/**
 * What the people of a story share: the cluster, the web server, the model and the history.
 */
import { chatHandler } from "../../sdk/ai.ts";
import { createTestCluster, type TestCluster } from "../../src/testing/testing.ts";
import type { Case } from "./case.ts";
import { Gates } from "./gates.ts";
import { History } from "./history.ts";
import { Model } from "./model.ts";

export const chatKey = "ada";
/** The number of a turn follows. */
export const turnPrefix = `chat/${chatKey}/`;
const sliceMsMax = 2100;

export class Stage {
  readonly played: Case;
  readonly cluster: TestCluster;
  readonly history: History;
  readonly gates = new Gates();
  readonly model: Model;
  readonly handler: ReturnType<typeof chatHandler>;
  /** The posts that the handler has not answered yet. */
  openPosts = 0;

  constructor(played: Case) {
    this.played = played;
    this.cluster = createTestCluster({ seed: played.seed });
    this.history = new History(this.cluster.time.now);
    this.model = new Model(played, this.history, this.gates);
    this.handler = chatHandler(this.cluster.client, "chat");
  }

  /** The wait of a post expires only at the end of an `advance`, so time passes in slices while a post is open. */
  async pass(ms: number): Promise<void> {
    await this.cluster.untilQuiescent();
    let leftMs = ms;
    while (this.openPosts > 0 && leftMs > 0) {
      const sliceMs = Math.min(leftMs, sliceMsMax);
      await this.cluster.advance(sliceMs);
      // The next action must not have the time of a turn that has just begun, because the rules compare those.
      await this.cluster.advance(1);
      leftMs -= sliceMs;
    }
    if (leftMs > 0) await this.cluster.advance(leftMs);
  }

  /** The story does not wait for an action, because it may need time or a later action. */
  begin(action: Promise<unknown>): void {
    action.catch((error: unknown) => this.history.add({ is: "escape", error }));
  }
}
