/**
 * The client has a method for every route that the service has, and each one asks for what it says.
 */
import { afterAll, expect, expectTypeOf, test } from "vitest";
import { createClient, type Client, type Fetch } from "../../../sdk/client.ts";
import { createTestCluster } from "../../../src/testing/testing.ts";

/** By `METHOD path` as in /openapi.json; the last test rewrites it in its failure if the document has grown. */
const routes = {
  "GET /state/poll": "poll",
  "GET /state/{id}": "getState",
  "GET /state/{id}/journal": "getJournal",
  "PUT /state/{id}": "putState",
  "PATCH /state/{id}": "patchState",
  "DELETE /state/{id}": "deleteState",
  "POST /state/{id}/lock": "takeLock",
  "DELETE /state/{id}/lock": "unlockState",
  "GET /state": "listStates",
  "PUT /state/{id}/pause": "pauseState",
  "PUT /state/{id}/resume": "resumeState",
  "POST /state/resume": "resumeStates",
  "GET /channel": "listChannels",
  "DELETE /channel": "deleteChannels",
  "GET /channel/{chan}": "getChannel",
  "PUT /channel/{chan}": "makeChannel",
  "DELETE /channel/{chan}": "deleteChannel",
  "POST /channel/{chan}/close": "closeChannel",
  "POST /channel/{chan}/send": "send",
  "POST /channel/{chan}/recv": "recv",
  "POST /select": "select",
  "GET /events": "listEvents",
  "GET /state/{id}/why": "why",
  "GET /state/{id}/history": "getHistory",
  "GET /channel/{chan}/traffic": "getTraffic",
  "GET /channel/{chan}/waiters": "listWaiters",
  "GET /channel/{chan}/values": "listValues",
  "GET /findings": "listFindings",
  "GET /waits": "listWaits",
  "GET /timers": "listTimers",
  "GET /limit": "listLimits",
  "PATCH /limit": "setLimit",
  "GET /definition": "listDefinitions",
  "GET /run/{id}": "run",
  "POST /run/{id}/terminate": "run",
  "GET /run/{id}/stream/{name}": "subscribe",
  "GET /run/{id}/timeline": "getTimeline",
  "GET /run": "listRuns",
  "GET /run/query": "listRuns",
  "GET /run/count": "countRuns",
  "POST /run/cancel": "changeRuns",
  "POST /run/terminate": "changeRuns",
  "POST /run/retry": "changeRuns",
  "POST /run/resume": "changeRuns",
  "GET /workers": "listWorkers",
  "GET /queues": "listQueues",
  "GET /leases": "listLeases",
  "POST /pulse": "pulse",
  "GET /token": "getToken",
  "GET /cluster": "cluster",
  "POST /cluster/members": "addMember",
  "PUT /cluster/members/{node}": "moveMember",
  "DELETE /cluster/members/{node}": "removeMember",
  "POST /cluster/transfer": "transferLeadership",
  "GET /hold": "listHolds",
  "POST /hold": "hold",
  "POST /release": "release",
  "GET /cluster/backup": "backup",
  "GET /healthz": "health",
  "GET /readyz": "ready",
  "GET /metrics": "metrics",
  "GET /openapi.json": "openapi",
} as const satisfies Record<string, keyof Client>;

type Route = keyof typeof routes;

const cluster = createTestCluster();
afterAll(() => cluster.close());

/** One call of each. */
const calls: Record<Route, (client: Client) => Promise<unknown>> = {
  "GET /state/poll": (client) => client.poll(),
  "GET /state/{id}": (client) => client.getState("a"),
  "GET /state/{id}/journal": (client) => client.getJournal({ ID: "a", JournalLength: 1 }),
  "PUT /state/{id}": (client) => client.putState("a", {}),
  "PATCH /state/{id}": (client) => client.patchState("a", { Lock: "x" }),
  "DELETE /state/{id}": (client) => client.deleteState("a"),
  "POST /state/{id}/lock": (client) => client.takeLock("a"),
  "DELETE /state/{id}/lock": (client) => client.unlockState("a", "x"),
  "GET /state": (client) => client.listStates(),
  "PUT /state/{id}/pause": (client) => client.pauseState("a"),
  "PUT /state/{id}/resume": (client) => client.resumeState("a"),
  "POST /state/resume": (client) => client.resumeStates(),
  "GET /channel": (client) => client.listChannels(),
  "DELETE /channel": (client) => client.deleteChannels("c"),
  "GET /channel/{chan}": (client) => client.getChannel("c"),
  "PUT /channel/{chan}": (client) => client.makeChannel("c", 1),
  "DELETE /channel/{chan}": (client) => client.deleteChannel("c"),
  "POST /channel/{chan}/close": (client) => client.closeChannel("c"),
  "POST /channel/{chan}/send": (client) => client.send("c", 1),
  "POST /channel/{chan}/recv": (client) => client.recv("c"),
  "POST /select": (client) => client.select({}),
  "GET /events": (client) => client.listEvents(),
  "GET /state/{id}/why": (client) => client.why("a"),
  "GET /state/{id}/history": (client) => client.getHistory("a"),
  "GET /channel/{chan}/traffic": (client) => client.getTraffic("c"),
  "GET /channel/{chan}/waiters": (client) => client.listWaiters("c"),
  "GET /channel/{chan}/values": (client) => client.listValues("c"),
  "GET /findings": (client) => client.listFindings(),
  "GET /waits": (client) => client.listWaits(),
  "GET /limit": (client) => client.listLimits({ takes: true }),
  "PATCH /limit": (client) => client.setLimit("a", { concurrency: 1 }),
  "GET /definition": (client) => client.listDefinitions(),
  "GET /timers": (client) => client.listTimers(),
  "GET /run/{id}": (client) => client.run("a").get(),
  "GET /run/{id}/stream/{name}": (client) => client.subscribe("a", "words").next(),
  "GET /run/{id}/timeline": (client) => client.getTimeline("a"),
  "POST /run/{id}/terminate": (client) => client.run("a").terminate(),
  "GET /run": (client) => client.listRuns(),
  "GET /run/query": (client) => client.listRuns({ where: "true" }),
  "GET /run/count": (client) => client.countRuns(),
  "POST /run/cancel": (client) => client.changeRuns("cancel", { type: "t" }),
  "POST /run/terminate": (client) => client.changeRuns("terminate", { type: "t" }),
  "POST /run/resume": (client) => client.changeRuns("resume", { type: "t" }),
  "POST /run/retry": (client) => client.changeRuns("retry", { type: "t" }),
  "GET /workers": (client) => client.listWorkers(),
  "GET /queues": (client) => client.listQueues(),
  "GET /leases": (client) => client.listLeases("w"),
  "POST /pulse": (client) => client.pulse("w"),
  "GET /token": (client) => client.getToken(),
  "GET /cluster": (client) => client.cluster(),
  "POST /cluster/members": (client) => client.addMember({}),
  "PUT /cluster/members/{node}": (client) => client.moveMember("n9", {}),
  "DELETE /cluster/members/{node}": (client) => client.removeMember("n9"),
  "POST /cluster/transfer": (client) => client.transferLeadership("n2"),
  "GET /hold": (client) => client.listHolds(),
  "POST /hold": (client) => client.hold("other/"),
  "POST /release": (client) => client.release("other/"),
  "GET /cluster/backup": (client) => client.backup(),
  "GET /healthz": (client) => client.health(),
  "GET /readyz": (client) => client.ready(),
  "GET /metrics": (client) => client.metrics(),
  "GET /openapi.json": (client) => client.openapi(),
};

test.each(Object.entries(calls))("%s is asked for", async (route, call) => {
  let asked = "";
  const fetch: Fetch = (input, { method }) => {
    asked = `${method} ${new URL(input).pathname}`;
    const body = asked === "GET /state" ? { States: [], Cursor: null } : [];
    return Promise.resolve(Response.json(body, { headers: { "slct-index": "1", "slct-cluster-version": "5" } }));
  };
  // Only what is asked counts here: some cannot read this response.
  await call(createClient({ endpoints: "http://nowhere", fetch, retry: { timeoutMs: 0 } })).catch(() => undefined);
  expect(
    asked
      .replace("/a", "/{id}")
      .replace("/c/", "/{chan}/")
      .replace(/\/c$/, "/{chan}")
      .replace("n9", "{node}")
      .replace("words", "{name}"),
  ).toBe(route);
});

test("every route of the running service is covered", async () => {
  const { paths } = (await cluster.client.openapi()) as unknown as { paths: Record<string, Record<string, unknown>> };
  const served = Object.entries(paths).flatMap(([path, item]) =>
    Object.keys(item).map((method) => `${method.toUpperCase()} ${path}`),
  );
  expect(served.length).toBeGreaterThan(20);
  // The client makes batches by itself: batcher.test.ts.
  // Its workers run the code of tasks themselves.
  const forOthers = [
    ...["POST /session", "POST /session/{id}", "GET /queue/{queue}/poll"],
    ...["heartbeat", "complete", "fail", "release"].map((action) => `POST /run/{id}/${action}`),
  ];
  // one-request.test.ts has these.
  const own = [
    "PUT /run/{id}",
    "GET /run/{id}/result",
    "PUT /definition",
    ...["tell", "cancel", "retry", "fork", "fork/preview"].map((action) => `POST /run/{id}/${action}`),
  ];
  expect(served.filter((route) => !(route in routes)).sort()).toEqual(
    [
      ...own,
      ...["GET", "PUT", "DELETE"].map((method) => `${method} /definition/{type}`),
      ...["ask", "reset", "settle", "resume"].map((action) => `POST /run/{id}/${action}`),
      "POST /run/tell",
      "GET /limits",
      // The console shows these.
      ...["GET /state/{id}/use", "GET /namespaces"],
      // Only the console asks this.
      "GET /cluster/health",
      ...forOthers,
      // Large values go there by themselves, and `getValue` reads a reference.
      "GET /channel/{chan}/buffer",
      ...["GET /value", "GET /value/{key}", "PUT /value/{key}"],
      "POST /value/sweep",
      // Only the command changes the settings of a cluster.
      ...["GET", "PATCH"].map((method) => `${method} /cluster/config`),
      // Only the command and the console sign people in.
      "GET /sign-in",
      "POST /batch",
      "POST /batch/lines",
    ].sort(),
  );
});

test("all of them are methods", () => {
  expectTypeOf<Client[(typeof routes)[Route]]>().toBeFunction();
  for (const name of Object.values(routes)) expect(typeof cluster.client[name], name).toBe("function");
});
