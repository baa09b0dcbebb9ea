/**
 * The flags and the refusals of `slct host`. Its sessions: tokens.test.ts.
 */
import { afterAll, expect, test } from "vitest";
import { freeRun } from "../../../src/node/free-ports.ts";
import { ask, RawWorker } from "../../host/raw-worker.ts";
import { Machine } from "./nodes.ts";

const machine = new Machine();
afterAll(() => machine.close());

test.concurrent("without a cluster it is alive, and refuses sessions, web pages and other routes", async () => {
  const flags = ["-e", `127.0.0.1:${await freeRun(1)}`, "--allow-host", "host.example", "--body-bytes-max", "2000"];
  const host = await machine.run(["host", "--port", "0"], { flags });
  expect(host.url).toMatch(/^http:\/\/127\.0\.0\.1:/);
  expect(await ask(host, "GET", "/healthz")).toEqual({ status: 200, Alive: true });
  expect(await (await fetch(`${host.url}/problems/not_found`)).text()).toContain("Status: 404");
  expect(await ask(host, "GET", "/problems/nothing")).toMatchObject({ status: 404, code: "not_found" });
  const post = (headers: Record<string, string>, body = "[]") =>
    ask({ ...host, token: "made-up", headers }, "POST", "/session/a.1", body);
  expect(await post({ origin: "https://other.example" })).toMatchObject({ status: 403, code: "forbidden" });
  expect((await post({ host: "other.example" })).detail).toContain("start it with --allow-host other.example");
  expect(await post({ host: "host.example" })).toMatchObject({ status: 404, code: "not_found" });
  expect(await post({}, " ".repeat(2001))).toMatchObject({ status: 413 });
  expect(await ask(host, "POST", "/session/%ff", [])).toMatchObject({ status: 400, code: "bad_id" });
  expect((await ask(host, "POST", "/pulse")).detail).toContain("Send other requests to a node.");
  await expect(RawWorker.open({ ...host, workflows: ["a"] })).rejects.toThrow(
    /^503 The host does not reach the cluster/,
  );
  const port = new URL(host.url).port;
  await expect(machine.run(["host", "--port", port], { flags })).rejects.toThrow(/already in use/);
  host.child.kill("SIGINT");
  expect(await host.exited).toBe(0);
});

test.concurrent("it refuses a token of its own, and a wrong limit", async () => {
  const run = (...flags: string[]) => machine.run(["host", "--port", "0"], { flags });
  await expect(run("--token-file", "admin.token")).rejects.toThrow("slct host takes no --token-file");
  await expect(run("--host-memory", "512")).rejects.toThrow("Give a whole number in 67108864");
});
