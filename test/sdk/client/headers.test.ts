/**
 * Tokens that stay out of errors, and what a client reads in the headers of responses.
 */
import { inspect } from "node:util";
import { expect, test } from "vitest";
import { createClient, type ClientOptions, type Fetch } from "../../../sdk/client.ts";
import { cluster, useTestCluster } from "../cluster-fixture.ts";

useTestCluster({ namespace: undefined });

const secret = "S3cr3t".repeat(7);
const echo: Fetch = (_, { headers }) => Promise.resolve(Response.json(headers, { status: 400 }));

test.each<[string, Partial<ClientOptions>]>([
  ["a token of two lines", { token: `${secret}\nci admin` }],
  ["a header with a line break", { headers: { "x-key": `${secret}\n1` } }],
  ["a whole line as the name of a header", { headers: { [`x-key: ${secret}`]: "" } }],
  ["a token as the endpoint", { endpoints: `slct_${secret}` }],
  ["a password in the endpoint", { endpoints: `http://ann:${secret}@127.0.0.1:1`, fetch }],
  ["a gateway that shows the request", { token: `slct_${secret}`, fetch: echo }],
])("%s is in no part of the error", async (_, options) => {
  const ask = async () =>
    createClient({ endpoints: "http://slct", fetch: cluster.fetch, ...options }).health({ retry: false });
  const error = inspect(await ask().catch((thrown: unknown) => thrown), { depth: 9 });
  expect(error).toContain("SlctError");
  expect(error).not.toContain("S3cr3t");
});

test.each([1, 40])("onWarning gets the fields that the service has dropped, of %i changes at once", async (count) => {
  const warnings = new Set<string>();
  const onWarning = (warning: string) => void warnings.add(warning);
  const client = createClient({ endpoints: "http://slct", fetch: cluster.fetch, onWarning });
  const bodies = Array.from({ length: count }, (_, n) => ({
    Data: n,
    ...(n === count - 1 && { Customer: 1, Town: 2 }),
  }));
  await Promise.all(bodies.map((body, n) => client.putState(`s${n}`, body)));
  expect([...warnings]).toEqual(["ignored Customer", "ignored Town"]);
});

test("health with `ready` goes on to a node that is ready", async () => {
  const asked: string[] = [];
  const fetch: Fetch = (url) => {
    const { host } = new URL(url);
    asked.push(url);
    return Promise.resolve(new Response("{}", { headers: { "slct-ready": host } }));
  };
  const endpoints = ["http://false", "http://true"];
  await createClient({ endpoints, fetch, random: () => 0 }).health({ ready: true });
  expect(asked).toEqual(["http://false/healthz", "http://true/healthz"]);
});
