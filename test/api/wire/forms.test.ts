/** The routes for runs have the plain view of values, and their forms only with the header. */
import { expect, onTestFinished, test } from "vitest";
import { activity, workflow } from "../../../sdk/sdk.ts";
import { createTestCluster } from "../../../src/testing/testing.ts";

const value = { due: new Date(0), id: 9007199254740993n, tags: new Set(["a"]) };
const plain = '{"due":"1970-01-01T00:00:00.000Z","id":9007199254740993,"tags":["a"]}';
const form = '{"$slct":"date","value":"1970-01-01T00:00:00.000Z"}';
const withForms = { "slct-forms": "1" };

function setUp() {
  const cluster = createTestCluster();
  onTestFinished(() => cluster.close());
  const seen: unknown[] = [];
  const echo = workflow("echo", { version: 1 }, async (p, input: unknown) => {
    await p.step("see", (step) => (seen.push(input), step.publish("out", input as never).then(() => input)));
    return input;
  });
  cluster.worker({ workflows: [echo] });
  const send = async (method: string, path: string, headers: object = {}, body?: string) => {
    const init = { method, headers: { "content-type": "application/json", ...headers }, ...(body && { body }) };
    return (await cluster.complete(cluster.fetch(`http://node${path}`, init))).text();
  };
  return { cluster, echo, seen, send };
}

test.each(["", "/result", "/timeline", "/stream/out"])("GET /run/{id}%s", async (route) => {
  const { cluster, echo, send } = setUp();
  await cluster.complete((await cluster.client.start(echo, value, { id: "1" })).result());
  const shown = await send("GET", `/run/echo%2F1${route}`);
  expect([shown.includes(plain), shown.includes("$slct")]).toEqual([true, false]);
  expect(await send("GET", `/run/echo%2F1${route}`, withForms)).toContain(form);
});

test("a worker without an SDK gets the plain view of a task", async () => {
  const { cluster, send } = setUp();
  await cluster.client.start(activity<unknown>("ocr", "scan"), value);
  expect(await send("GET", "/queue/ocr/poll")).toContain(plain);
});

test.for<[string, object, unknown]>([
  [form, {}, JSON.parse(form)],
  [form.replace("$", String.raw`\u0024`), {}, JSON.parse(form)],
  [form, withForms, new Date(0)],
])("%s in a request with the headers %j is %j", async ([input, headers, expected]) => {
  const { cluster, seen, send } = setUp();
  await send("PUT", "/run/echo%2F1", headers, `{"Input":${input}}`);
  await cluster.untilQuiescent();
  expect(seen).toStrictEqual([expected]);
  expect(await send("GET", "/run/echo%2F1/result", headers)).toContain(`"Output":${form}`);
});
