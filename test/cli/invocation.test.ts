/** The command uses the streams, the variables and the `fetch` that it is given. */
import { afterAll, expect, test } from "vitest";
import { createTestCluster } from "../../src/testing/testing.ts";
import { invoke } from "./invoke.ts";

const cluster = createTestCluster();
const { fetch } = cluster;
const env = { SLCT_ENDPOINTS: "http://memory" };
afterAll(() => cluster.close());

test("two commands at a time keep their namespaces, their outputs and their exit codes apart", async () => {
  const inShop = { fetch, env: { ...env, SLCT_NAMESPACE: "shop" } };
  await invoke(["chan", "make", "jobs", "1"], inShop);
  await invoke(["send", "jobs"], { ...inShop, input: '{"n":1}\n' });
  const [received, missing] = await Promise.all([
    invoke(["recv", "jobs"], inShop),
    invoke(["chan", "get", "jobs"], { fetch, env }),
  ]);
  expect(received).toEqual({ code: 0, out: '{"n":1}\n', err: "" });
  expect(missing).toEqual({ code: 66, out: "", err: expect.stringContaining("jobs") as string });
});

test("an interrupted wait says how to continue", async () => {
  const stop = new AbortController();
  const waiting = invoke(["recv", "empty", "--request-id", "mine"], { fetch, env, stop });
  await cluster.untilQuiescent();
  stop.abort(new Error("interrupted"));
  expect(await waiting).toEqual({ code: 130, out: "", err: expect.stringContaining("--request-id mine") as string });
});

test.for([
  [["run", "retry", "--type", "a", "--from", ""], "must not be empty"],
  [["run", "start", "order", "--at", ""], "must not be empty"],
  [["run", "ls", "--namespace", ""], "must not be empty"],
  [["state", "ls", "--type", ""], "--type must not be empty"],
  [["state", "ls", "--label", "a=b", ""], "--label must not be empty"],
  [["state", "ls", "--status", "failed", "--status", "done"], "--status is given twice"],
  [["run", "ls", "--prefix", "a", "--prefix", "b"], "--prefix is given twice"],
  [["run", "cancel", "--type", "a", "--type", "b"], "--type is given twice"],
  [["backup", "verify"], "the URL is missing"],
  [["run", "start", "order", "--at", "1h"], "Give a time with its zone"],
] as const)("%j is refused", async ([args, text]) => {
  expect(await invoke(args, { fetch, env })).toEqual({
    code: 64,
    out: "",
    err: expect.stringContaining(text) as string,
  });
});
