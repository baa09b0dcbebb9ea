/**
 * Rows that concern both the Raft core and its host: how requests end when their proposals and reads do.
 */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import type { SlctError } from "../../protocol/errors.ts";
import { settled } from "../cluster/engine.ts";
import { Mesh, timeoutMs } from "../cluster/mesh.ts";

beforeEach(() => {
  vi.useFakeTimers({ toFake: ["performance"] });
});
afterEach(() => {
  vi.useRealTimers();
});

const endOf = (promise: Promise<unknown>) =>
  promise.then(
    () => "done",
    (error: unknown) => (error as SlctError).code,
  );

/** n1 was the leader, accepted a command, and was cut off before it could replicate it. */
function deposed() {
  const mesh = new Mesh(["n1", "n2", "n3"]);
  mesh.elect("n1");
  const n1 = mesh.node("n1");
  const end = { of: "open" };
  void endOf(n1.submit("a")).then((of) => (end.of = of));
  n1.run();
  mesh.isolate("n1");
  mesh.loseLeader("n1");
  expect(n1.raft.role).not.toBe("leader");
  return { mesh, n1, end };
}

test("C14 a command that was open when its leader stepped down is applied once under the next leader", async () => {
  const { mesh, n1, end } = deposed();
  await settled();
  expect(end.of).toBe("open");
  mesh.loseLeader("n2");
  mesh.loseLeader("n3");
  mesh.elect("n2");
  mesh.heal();
  mesh.node("n2").raft.tick();
  mesh.settle();
  await settled();
  expect(end.of).toBe("done");
  for (const id of ["n1", "n2", "n3"]) expect(mesh.node(id).applied.filter((name) => name === "a")).toEqual(["a"]);
  expect(n1.proposals.count).toBe(0);
});

test("C14 without a new leader, the command ends with a timeout, which means an unknown result", async () => {
  const { n1, end } = deposed();
  vi.advanceTimersByTime(timeoutMs + 1);
  n1.proposals.sweep(n1.leadership);
  await settled();
  expect(end.of).toBe("timeout");
});

test.each(["n1", "n2"])("K10 a read at %s is answered only after that node has applied its index", async (id) => {
  const mesh = new Mesh(["n1", "n2", "n3"]);
  mesh.elect("n1");
  const node = mesh.node(id);
  node.stalled = true;
  void mesh.node("n3").submit("a");
  mesh.settle();
  const seen: string[][] = [];
  const read = node.fresh().then(() => seen.push([...node.applied]));
  mesh.settle();
  await settled();
  expect(seen).toEqual([]);
  node.stalled = false;
  node.run();
  await read;
  expect(seen).toEqual([expect.arrayContaining(["a"])]);
});
