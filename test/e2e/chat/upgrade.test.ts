/**
 * Chats of 0.3.0 continue while their node, their worker, their web server and their pages are upgraded, one after the other.
 * During each upgrade, one chat waits for an approval, and another one is in the middle of an answer.
 */
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { createClient } from "../../../sdk/client.js";
import { openCluster } from "../../../src/cli/local/cluster-file.js";
import { freeRun } from "../../../src/cli/local/free-ports.js";
import { ProcessCluster, waitFor } from "../harness.js";
import { digest, numbered } from "./digest.js";
import { approvalOf, openPage, partsOf, type Chat } from "./open-page.js";
import { startWeb, startWorker } from "./programs.js";
import { sdkOf, type Release } from "./release.js";

type Piece = "node" | "worker" | "web" | "page";

/** It brings a chat above 4 KiB, from where today's web server stores it as a history. */
const storedSignal = numbered(5000);
const note = "Too long to show: 330002 characters.";
/** What the model is told of the output of each tool in its own turn. */
const outputs = { rows: "30000 rows", file: digest(numbered(300_000)) };

test.each<Piece[]>([
  ["node", "worker", "web", "page"],
  ["web", "page", "node", "worker"],
])(
  "chats continue through upgrades in the order %s, %s, %s, %s",
  async (...order) => {
    const shop = await openShop();
    const { pages, releases } = shop;
    /** The lines of a request for each chat so far. A function gives a line that depends on the worker. */
    const ada: (string | (() => string))[] = [];
    const bob: string[] = [];
    const expectToldAda = () => {
      const lines = ada.map((line) => (typeof line === "string" ? line : line()));
      expect(shop.lastRequest("Ada")).toEqual(lines.slice(0, -1));
    };
    for (const text of ["Ada", storedSignal]) await say(pages.ada, text, ada);
    for (const text of ["Bob", storedSignal]) await say(pages.bob, text, bob);

    for (const piece of [...order, undefined]) {
      for (const name of ["rows", "file"] as const) {
        await pages.ada.sendMessage({ text: `!${name}` });
        // A web server of 0.3.0 keeps only the note, and a worker of 0.3.0 reads only that, even with `toModelOutput`.
        const isKept = releases.web === "today";
        const ofOldWorker = name === "rows" ? `${note.length / 10} rows` : note;
        const told = () => (releases.worker !== "today" ? ofOldWorker : isKept ? outputs[name] : note);
        ada.push(`user: !${name}`, `assistant: calls ${name}`, () => `tool: ${told()}`, "assistant: Done.");
        await expect.poll(() => shop.lastRequest("Ada")?.at(-1)).toBe(`tool: ${outputs[name]}`);
      }
      await pages.ada.sendMessage({ text: "!pay" });
      void pages.bob.sendMessage({ text: "Think" });
      await waitFor("the first words", () => partsOf(pages.bob).at(-1) === "Let me");

      if (piece !== undefined) await shop.upgrade(piece);

      await pages.ada.addToolApprovalResponse({ id: approvalOf(pages.ada), approved: true });
      await waitFor("the end of both answers", () => {
        shop.proceed();
        return hasEnded(pages.ada, "Done.") && hasEnded(pages.bob, "Let me think.");
      });
      ada.push("user: !pay", "assistant: calls pay", "tool: paid", "assistant: Done.");
      bob.push("user: Think", "assistant: Let me think.");
      await say(pages.ada, "Thanks", ada);
      await say(pages.bob, "Thanks", bob);
      await waitFor("the requests", () => shop.lastRequest("Bob")?.at(-1) === "user: Thanks");
      expectToldAda();
      expect(shop.lastRequest("Bob")).toEqual(bob.slice(0, -1));
    }

    expect(shop.actions().filter((action) => action === "pay")).toHaveLength(order.length + 1);
    expect(partsOf(await shop.open("ada"))).toEqual(partsOf(pages.ada));
    const { Runs } = await shop.client.listRuns({ prefix: "shop/" });
    expect(new Set(Runs.map(({ Status }) => Status))).toEqual(new Set(["completed"]));
    const { Channels } = await shop.client.listChannels({ prefix: "shop/bob/~history/" });
    expect(Channels).toHaveLength(1);
  },
  180_000,
);

test.each<Piece>(["node", "worker"])(
  "long outputs do not stop a chat while only the web server and the %s are upgraded",
  async (piece) => {
    const shop = await openShop();
    await shop.upgrade(piece);
    await shop.upgrade("web");
    const page = shop.pages.ada;
    for (const text of ["Ada", "!dump", "!dump", "!dump", "Thanks"]) {
      await page.sendMessage({ text });
      expect(hasEnded(page, "Done.")).toBe(true);
    }
    await expect.poll(() => shop.lastRequest("Ada")?.at(-1)).toBe("user: Thanks");
    expect(shop.lastRequest("Ada")?.at(-3)).toBe("tool: Too long to show: 1650002 characters.");
  },
  120_000,
);

async function say(page: Chat, text: string, lines: unknown[]): Promise<void> {
  await page.sendMessage({ text });
  expect(page.error).toBeUndefined();
  lines.push(`user: ${digest(text)}`, "assistant: Done.");
}

function hasEnded(page: Chat, text: string): boolean {
  if (page.error) throw page.error;
  return page.status === "ready" && partsOf(page).at(-1) === text;
}

/** All pieces begin with 0.3.0. */
async function openShop() {
  const releases: Record<Piece, Release> = { node: "0.3.0", worker: "0.3.0", web: "0.3.0", page: "0.3.0" };
  const cluster = ProcessCluster.over(mkdtempSync(join(tmpdir(), "slct-e2e-")), await freeRun(1), 1);
  onTestFinished(() => cluster.close());
  await openCluster(cluster.dir, { nodes: 1, port: cluster.port });
  await cluster.startBuild("n1", join(import.meta.dirname, "../../released/0.3.0/build/src/main.js"));
  const { api } = cluster.member("n1");
  const workers = [startWorker(api, { release: "0.3.0" })];
  const web = await startWeb(api, { release: "0.3.0" });

  async function open(id: string, { resumes = true } = {}) {
    const { DurableChatTransport: Transport } = await sdkOf(releases.page);
    return openPage(id, { api: `http://127.0.0.1:${web.port}/api/chat` }, { Transport, resumes });
  }
  const pages = { ada: await open("ada"), bob: await open("bob") };

  async function upgrade(piece: Piece): Promise<unknown> {
    releases[piece] = "today";
    switch (piece) {
      case "node":
        await cluster.stopAll();
        return cluster.start("n1");
      case "worker":
        await workers[0]?.kill();
        return workers.push(startWorker(api));
      case "web":
        await web.kill();
        return startWeb(api, { port: web.port });
      case "page":
        await pages.bob.stop();
        pages.ada = await open("ada");
        pages.bob = await open("bob", { resumes: false });
        return void pages.bob.resumeStream();
    }
  }

  return {
    client: createClient(api),
    releases,
    pages,
    open,
    upgrade,
    proceed: () => workers.at(-1)?.proceed(),
    actions: () => workers.flatMap(({ actions }) => actions()),
    /** @param first the first message of the chat */
    lastRequest: (first: string) =>
      workers.flatMap(({ requests }) => requests()).findLast(([line]) => line === `user: ${first}`),
  };
}
