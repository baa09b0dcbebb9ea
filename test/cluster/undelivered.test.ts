/** A node tells its log when the signals for a run that has never started are deleted. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pino } from "pino";
import { expect, onTestFinished, test, vi } from "vitest";
import { keeperOf } from "../../protocol/names.ts";
import { settings } from "./engine.ts";
import { openMember } from "./local-member.ts";
import { Network } from "./network.ts";

test("the end of a keeper is logged only if its run is missing", async () => {
  const root = mkdtempSync(join(tmpdir(), "slct-undelivered-"));
  const lines: string[] = [];
  const logger = pino({ level: "warn" }, { write: (line: string) => void lines.push(line) });
  const onFatal = (error: unknown) => {
    throw error;
  };
  const config = { settings: { ...settings, retentionMs: 1 } };
  const node = await openMember("n1", {
    root,
    network: new Network(),
    ids: ["n1"],
    onFatal,
    config,
    hooks: { logger },
  });
  onTestFinished(async () => {
    await node.close();
    rmSync(root, { recursive: true });
  });
  const patience = { timeout: 60_000 };
  await vi.waitUntil(() => node.ready(), patience);

  await node.submit({ kind: "put", id: "order/1", digest: "", selects: [{ id: "1", choice: "random", cases: [] }] });
  for (const run of ["order/1", "order/2"])
    await node.submit({ kind: "put", id: keeperOf(run), digest: "", selects: [] });
  const logged = () => lines.filter((line) => line.includes('"undelivered"')).map((line) => JSON.parse(line) as object);
  await vi.waitUntil(() => logged().length > 0, patience);
  expect(logged()).toMatchObject([{ run: "order/2", msg: "the signals for order/2 are deleted: it has not started" }]);
});
