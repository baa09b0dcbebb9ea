/** Whether a client with several endpoints sends its changes to the leader. */
import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, test } from "vitest";
import { Transport } from "../../../sdk/client/http/transport.ts";

/** What a node says in `/healthz`. */
type Says = "follower" | "free" | "busy" | "unready" | "down";

/** A client that begins at node 0 of three. */
function open() {
  let [nowMs, questions, last] = [0, 0, -1];
  let says: readonly Says[] = [];
  const fetch = (url: string) => {
    const node = Number(new URL(url).hostname.slice(1));
    const said = says[node] ?? "follower";
    if (url.endsWith("/healthz")) questions += 1;
    else last = node;
    if (said === "down") return Promise.reject(new Error("refused"));
    const leader = (said === "free" || said === "busy") && { "slct-leader": said };
    return Promise.resolve(new Response("{}", { headers: { "slct-ready": String(said !== "unready"), ...leader } }));
  };
  const clock = { now: () => nowMs, after: () => () => undefined };
  const transport = new Transport({
    endpoints: ["http://n0", "http://n1", "http://n2"],
    fetch,
    clock,
    random: () => 0,
  });
  /** Sends so many changes in five seconds. @returns the node that gets the next one */
  const period = async (now: readonly Says[], changes = 100) => {
    says = now;
    const send = () => transport.send({ method: "PUT", path: "/state/a" });
    for (let n = 1; n <= changes; n++) {
      if (n === changes) nowMs += 5000;
      await send();
    }
    await nextTurn();
    await send();
    return last;
  };
  return { period, questions: () => questions };
}

test.each<[string, Says[][], number[]]>([
  ["goes to a free leader", [["follower", "follower", "free"]], [2]],
  ["leaves a busy leader alone", [["follower", "busy", "follower"]], [0]],
  ["stays if no node names a leader", [["follower", "follower", "follower"]], [0]],
  ["is not held up by a node that is down", [["follower", "down", "free"]], [2]],
  [
    "follows a new leader, and returns to its own node when that one is busy",
    [
      ["follower", "free", "follower"],
      ["follower", "follower", "free"],
      ["follower", "follower", "busy"],
    ],
    [1, 2, 0],
  ],
  [
    "does not return to a node that is not ready",
    [
      ["follower", "free", "follower"],
      ["unready", "busy", "follower"],
    ],
    [1, 1],
  ],
])("a busy client %s", async (_, periods, nodes) => {
  const { period } = open();
  const used: number[] = [];
  for (const says of periods) used.push(await period(says));
  expect(used).toEqual(nodes);
});

test("a client that slows down returns to its own node", async () => {
  const { period } = open();
  expect(await period(["follower", "free", "follower"])).toBe(1);
  expect(await period(["follower", "free", "follower"], 10)).toBe(0);
});

test("a client at the leader asks only that, and a node that is down is not asked again soon", async () => {
  const { period, questions } = open();
  await period(["follower", "down", "busy"]);
  expect(questions()).toBe(1 + 3);
  await period(["follower", "down", "free"]);
  expect(questions()).toBe(1 + 3 + 2);
  await period(["follower", "down", "free"]);
  expect(questions()).toBe(1 + 3 + 2 + 1);
});

test("a client returns to its own node, even if that has missed a question", async () => {
  const { period } = open();
  await period(["follower", "free", "follower"]);
  expect(await period(["down", "busy", "follower"])).toBe(1);
  await period(["follower", "busy", "follower"]);
  expect(await period(["follower", "busy", "follower"])).toBe(0);
});

test("a client with few changes asks nobody for the leader", async () => {
  const { period, questions } = open();
  expect(await period(["follower", "free", "follower"], 99)).toBe(0);
  // The one question is that for the cluster version.
  expect(questions()).toBe(1);
});
