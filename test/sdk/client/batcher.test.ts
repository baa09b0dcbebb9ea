import { afterAll, expect, test } from "vitest";
import { createClient, type Fetch, type SlctError } from "../../../sdk/client.js";
import { startLocalServer } from "../../api/local-server.js";

const server = await startLocalServer();
afterAll(() => server.close());
const numbers = Array.from({ length: 204 }, (_, n) => n);

/** A client whose batches take this way to the service, which has no batches in lines, and the paths that it has asked for. */
function clientWith(namespace: string, way: Fetch = fetch) {
  const asked: string[] = [];
  const watched: Fetch = (url, init) => (
    asked.push(new URL(url).pathname),
    (url.endsWith("/batch") ? way : fetch)(url.replace("/lines", "/unknown"), init)
  );
  return { asked, client: createClient({ endpoints: server.url, namespace, fetch: watched, batch: true }) };
}

test("many changes at once share requests, and each gets its own response or error", async () => {
  const { client, asked } = clientWith("many");
  await client.putState("订单/100", {});
  const all = numbers.map((n) =>
    client.putState(`订单/${n}`, { Data: n }).then(
      ({ ID }) => ID,
      (error: SlctError) => error.code,
    ),
  );
  expect(await Promise.all(all)).toEqual(numbers.map((n) => (n === 100 ? "lock_error" : `订单/${n}`)));
  expect(asked.slice(6)).toEqual(["/batch/lines", "/batch", "/batch"]);
});

test("a body that is no strict JSON fails alone", async () => {
  const { client } = clientWith("bad");
  const all = await Promise.allSettled(numbers.map((n) => client.putState(`${n}`, { Data: n === 50 ? 2 ** 60 : n })));
  expect(numbers.filter((n) => all[n]?.status === "rejected")).toEqual([50]);
});

test("after a lost response every value is sent once", async () => {
  let losses = 2;
  const { client } = clientWith("lost", async (url, init) => {
    const response = await fetch(url, init);
    if (losses-- > 0) throw new Error("the connection broke");
    return response;
  });
  await client.makeChannel("jobs", 1000);
  await Promise.all(numbers.map((n) => client.send("jobs", n, { wait: 0 })));
  expect([losses <= 0, (await client.getChannel("jobs")).Values]).toEqual([true, numbers.length]);
});

test("if a gateway does not know the route, the requests of a batch are sent alone", async () => {
  const { client, asked } = clientWith("gateway", (url, init) => fetch(`${url}-unknown`, init));
  await Promise.all(numbers.map((n) => client.putState(`a${n}`, {})));
  expect(asked).toContain("/batch");
  expect(asked.filter((path) => path.includes("/state/"))).toHaveLength(numbers.length);
});
