import { expect, it } from "vitest";
import { Claims } from "../../../cluster/callbacks/claims.ts";
import { Receivers, type ReceiverSlot } from "../../../cluster/callbacks/receivers.ts";
import type { Command } from "../../../select/command.ts";
import type { StateDelivery } from "../../../select/outcome.ts";
import type { State } from "../../../select/types.ts";
import { Engine } from "../engine.ts";
import { ManualTime } from "../manual-time.ts";

const put = (id: string, uri: string): Command => ({
  ...{ kind: "put", id, digest: id, callback: { type: 1, uri } },
  selects: [{ id: "1", cases: [{ op: "default" }], choice: "random" }],
});
const caller = { kind: "demand", for: "caller", prefix: "", max: 1, leaseMs: 1, park: true } as const;

/** Nodes that share the callbacks of one log. Their calls end when the test says so. */
function open(names: readonly string[], slots = 8) {
  const engine = new Engine();
  const time = new ManualTime();
  let proposer = "";
  const nodes = names.map((self) => {
    const calls: { readonly delivery: StateDelivery; readonly slot: ReceiverSlot }[] = [];
    const now = () => time.nowMs();
    const receivers = new Receivers({ slots, firstMs: 1000, maxMs: 1000, factor: 1, random: () => 0.5 });
    const submit = (command: Command) => {
      proposer = self;
      return engine.submit(command);
    };
    const call = (delivery: StateDelivery, slot: ReceiverSlot) => void calls.push({ delivery, slot });
    const claims = new Claims({ self, receivers, leaseMs: () => 30_000, submit, call, now, time });
    return { self, calls, receivers, claims, ids: () => calls.map(({ delivery }) => delivery.state.id) };
  });
  engine.listen(({ effects, outcome }, { command }) => {
    for (const { claims } of nodes) {
      for (const effect of effects) if (effect.kind === "state") claims.onState(effect.id, effect.state);
      claims.onCallers(engine.machine.callers);
      claims.pump();
    }
    if (command.kind !== "claim" || !outcome.ok || outcome.answer.kind !== "handOuts") return;
    nodes.find(({ self }) => self === proposer)?.claims.onClaimed(command.ids, outcome.answer.handOuts);
  });
  for (const [at, node] of names.entries()) void engine.submit({ ...caller, ref: { node, epoch: 1, seq: at } });
  return { engine, time, nodes };
}

/** What the states say that nobody calls now. */
const errorsOf = ({ view }: Engine) =>
  view.entries("s\0").flatMap(([, state]) => ((state as State).lock ? [] : [(state as State).lastError]));

it("the nodes share the states, and each is called once", async () => {
  const { engine, time, nodes } = open(["n1", "n2", "n3"], 100);
  const ids = Array.from({ length: 60 }, (_, n) => `s${n}`);
  for (const id of ids) await engine.submit(put(id, `http://${id}/`));
  await time.pass(0);
  expect(nodes.flatMap((node) => node.ids()).sort()).toEqual([...ids].sort());
  for (const node of nodes) expect(node.calls.length).toBeGreaterThan(5);
});

it("the states of a node that is gone go to the others", async () => {
  const { engine, time, nodes } = open(["n1", "n2"]);
  nodes[1]?.claims.stop();
  const ids = ["a", "b", "c", "d"];
  for (const id of ids) await engine.submit(put(id, `http://${id}/`));
  await time.pass(0);
  expect(nodes[0]?.calls.length).toBeLessThan(4);
  await engine.submit({ kind: "forget", node: "n2", epoch: 2 });
  await time.pass(0);
  expect(nodes[0]?.ids().sort()).toEqual(ids);
});

it("an idle receiver does not wait for a slow one, and what waits costs no entries", async () => {
  const { engine, time, nodes } = open(["n1"]);
  for (let n = 0; n < 100; n++) await engine.submit(put(`slow${n}`, "http://slow/"));
  await time.pass(0);
  expect(nodes[0]?.ids()).toEqual(["slow0", "slow1"]);
  const entries = engine.index;
  await time.pass(60_000);
  expect(engine.index).toBe(entries);
  await engine.submit(put("idle", "http://idle/"));
  await engine.submit(put("other-url", "http://slow/other"));
  await time.pass(0);
  expect(nodes[0]?.ids().sort()).toEqual(["idle", "other-url", "slow0", "slow1"]);
});

it("when a receiver asks for a pause, its other states wait for the end of it", async () => {
  const { engine, time, nodes } = open(["n1"], 4);
  const [node] = nodes;
  if (node === undefined) return;
  for (const id of ["a", "b", "c"]) await engine.submit(put(id, "http://busy/"));
  await time.pass(0);
  expect(node.ids()).toEqual(["a"]);
  const [first] = node.calls;
  if (first) node.receivers.ended(first.slot, { pauseMs: 5000 }, time.nowMs());
  node.claims.pump();
  await time.pass(4999);
  expect(node.ids()).toEqual(["a"]);
  await time.pass(1);
  expect(node.ids()).toEqual(["a", "b"]);
});

it("states of a host that cannot be reached say so, many in one entry; one at a time tries it", async () => {
  const { engine, time, nodes } = open(["n1"], 2);
  const [node] = nodes;
  if (node === undefined) return;
  for (let n = 0; n < 300; n++) await engine.submit(put(`s${n}`, "http://down/"));
  for (let n = 0; n < 5; n++) {
    await time.pass(0);
    const { delivery, slot } = node.calls[n] ?? {};
    if (slot === undefined || delivery === undefined) break;
    node.receivers.ended(slot, { error: "connection refused" }, time.nowMs());
    const { id, lock } = delivery.state;
    const failed = { kind: "callbackFailed", error: "connection refused", delayMs: 60_000, pause: false } as const;
    await engine.submit({ ...failed, id, lock: lock?.token ?? "" });
  }
  const entries = engine.commands.length;
  for (let n = 0; n < 7; n++) await time.pass(100);
  expect(engine.commands.slice(entries).map(({ kind }) => kind)).toEqual(["hold", "hold"]);
  expect(new Set(errorsOf(engine))).toEqual(new Set(["connection refused"]));
  const calls = node.calls.length;
  await time.pass(200);
  expect(node.calls.length).toBe(calls + 1);
  await time.pass(60_000);
  expect(node.calls.length).toBe(calls + 1);
});

it("a claim that was given up and is applied all the same is called", async () => {
  const { engine, time, nodes } = open(["n1"]);
  await engine.submit(put("a", "http://a/"));
  engine.instant = false;
  await time.pass(0);
  const [{ command } = { command: undefined }] = engine.queue;
  engine.lose("timeout");
  await time.pass(0);
  engine.instant = true;
  if (command?.kind === "claim") await engine.submit(command);
  await time.pass(1000);
  expect(nodes[0]?.ids()).toEqual(["a"]);
});

it("a host is tried again after an outage, even if the callers have changed during a claim", async () => {
  const { engine, time, nodes } = open(["n1"]);
  const [node] = nodes;
  if (node === undefined) return;
  await engine.submit(put("a", "http://x/"));
  engine.instant = false;
  await time.pass(0);
  node.claims.onCallers(["n1", "n2"]);
  node.claims.onCallers(["n1"]);
  node.claims.pump();
  await time.pass(0);
  engine.instant = true;
  for (const { command } of engine.queue.splice(0)) await engine.submit(command);
  expect(node.ids()).toEqual(["a"]);

  const failed = { error: "connection refused" };
  for (const { slot } of node.calls) node.receivers.ended(slot, failed, time.nowMs());
  for (let n = 0; n < 4; n++)
    node.receivers.ended(node.receivers.started({ host: "x", uri: "http://x/" }), failed, time.nowMs());
  await engine.submit(put("b", "http://x/"));
  await time.pass(1000);
  expect(node.ids()).toEqual(["a", "b"]);
});

it("a state is taken again with its commit, unless others wait for its receiver or the node stops", async () => {
  const { engine, time, nodes } = open(["n1"]);
  const [node] = nodes;
  if (node === undefined) return;
  await engine.submit(put("a", "http://x/"));
  await time.pass(0);
  const [first] = node.calls;
  if (first === undefined) return;
  const { state } = first.delivery;
  node.receivers.ended(first.slot, "reached", 0);
  expect(node.claims.reserve(state)).toBe(true);
  node.claims.onClaimed(["a"], [first.delivery]);
  expect(node.ids()).toEqual(["a", "a"]);
  for (let n = 0; n < 5; n++) await engine.submit(put(`s${n}`, "http://x/"));
  await time.pass(0);
  expect(node.claims.reserve(state)).toBe(false);
  node.claims.stop();
  expect(node.claims.reserve({ ...state, callback: { type: 1, uri: "http://y/" } })).toBe(false);
});
