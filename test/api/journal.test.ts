/**
 * While a node of release 0.1.0 may be a member, a journal is refused: that node would drop the entries.
 */
import { expect, test } from "vitest";
import { systemTime } from "../../cluster/environment.js";
import { MemoryNode } from "../../testkit/memory-node.js";
import { keys } from "../../select/keys.js";
import type { Meta } from "../../select/types.js";
import { startLocalServer } from "./local-server.js";

test("a journal needs cluster version 2, and the node asks whether it has come", async () => {
  const node = new MemoryNode({ time: systemTime, settings: { version: 1 } });
  const server = await startLocalServer({}, () => Promise.resolve({ node, close: () => node.close() }));
  const put = async () => {
    const body = JSON.stringify({ Selects: [{ ID: "1" }], Journal: { Add: [1] } });
    const headers = { "content-type": "application/json" };
    const answer = await fetch(`${server.url}/state/a`, { method: "PUT", headers, body });
    return { status: answer.status, ...((await answer.json()) as object) };
  };
  expect(await put()).toMatchObject({ status: 409, code: "not_ready" });
  // The version has risen, and this node learns it with its next fresh read.
  const { seed, settings } = node.view.get(keys.meta) as Meta;
  node.fresh = async () => {
    await node.submit({ kind: "configure", seed, settings: { ...settings, version: 2 } });
  };
  expect(await put()).toMatchObject({ status: 201, JournalLength: 1 });
  await server.close();
});
