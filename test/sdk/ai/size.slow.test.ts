/** Outputs, files and chunks that are large. */
import { tool, type Tool, type UIMessageChunk } from "ai";
import { expect, test } from "vitest";
import { z } from "zod";
import { activityTool, runAgent } from "../../../sdk/ai.ts";
import { pieceType } from "../../../sdk/ai/agent/names.ts";
import { activity, implement } from "../../../sdk/sdk.ts";
import { messageOf, partsOf, started } from "./fixture.ts";
import { call, say, scripted, toldTo, type Part } from "./script.ts";

const inputSchema = z.object({ text: z.string().optional() });
const megabytes = (count: number) => "x".repeat(count * 1_000_000);
const giving = (output: () => unknown): Tool => tool({ inputSchema, execute: output });
const download = activity<object, string>("files", "download");
const activities = [implement(download, () => megabytes(5))];
const fileOf = (data: string): Part => ({ type: "file", mediaType: "image/png", data: { type: "data", data } });

const large: Record<string, Tool> = {
  "a tool": giving(() => megabytes(5)),
  toModelOutput: { ...giving(() => 1), toModelOutput: () => ({ type: "text", value: megabytes(5) }) },
  "an activity": activityTool(download, { inputSchema }),
};

async function answered(tools: Record<string, Tool>, largeValues: boolean) {
  const model = scripted(
    Object.keys(tools).map((name) => call(name, name)),
    say("ok"),
  );
  const run = await started((p) => runAgent(p, { model, prompt: "hi", tools }).then(({ text }) => text), {
    activities,
    largeValues,
  });
  expect(await run.result()).toBe("ok");
  return { ...run, told: toldTo(model) };
}

// The task of an activity is paused instead, like that of any other caller.
test.each(Object.entries(large).filter(([name]) => name !== "an activity"))(
  "without a store, the model learns that the output of %s is too large",
  async (_, get) => {
    const { told, chunks } = await answered({ get }, false);
    expect(told).toEqual([{ type: "error-text", value: expect.stringContaining("has 4.8 MiB") as string }]);
    expect((await partsOf(await chunks()))[1]).toContain("output-error");
  },
);

test.each(Object.entries(large))("with a store, the model gets the large output of %s", async (_, get) => {
  const { told } = await answered({ get }, true);
  expect(told.map(({ value }) => value === megabytes(5))).toEqual([true]);
});

test("the log has the advice for the operator, and the model does not", async () => {
  const { told, logs } = await answered({ get: giving(() => megabytes(5)) }, false);
  expect(told[0]?.value).toBe("the output of the tool is too large: it has 4.8 MiB, and at most 3.5 MiB can be stored");
  expect(logs.join()).toContain("--values-to");
});

test("the model learns that an output has too many values", async () => {
  const { told } = await answered({ get: giving(() => Array.from({ length: 100_000 }, () => 0)) }, false);
  expect(told[0]?.value).toContain("has 100001 JSON values");
});

test("parallel outputs that only fit singly reach the model, and the stream has notes", async () => {
  const get = giving(() => megabytes(3.6));
  const { told, chunks } = await answered({ a: get, b: get, c: get }, false);
  expect(told.map(({ value }) => value === megabytes(3.6))).toEqual([true, true, true]);
  expect((await partsOf(await chunks())).filter((part) => part.includes("Too long to show"))).toHaveLength(3);
});

test("bytes in an output reach the model and the page as base64", async () => {
  const { told, chunks } = await answered({ get: giving(() => [Buffer.from("abc"), new Uint8Array(3)]) }, false);
  expect(told).toEqual([{ type: "json", value: ["YWJj", "AAAA"] }]);
  expect((await partsOf(await chunks()))[1]).toBe('get output-available ["YWJj","AAAA"]');
});

test.each([
  [[fileOf(megabytes(5))], "a file that the model has generated is too large"],
  [[fileOf(megabytes(2)), fileOf(megabytes(2))], "the answer of the model is too large"],
])("an answer that cannot be stored fails at once (%#)", async (parts, reason) => {
  const model = scripted(parts);
  const run = await started((p) => runAgent(p, { model, prompt: "hi" }));
  await expect(run.result()).rejects.toMatchObject({
    code: "too_large",
    message: expect.stringContaining(reason) as string,
  });
  expect([model.doStreamCalls.length, (await run.chunks()).at(-1)?.type]).toEqual([1, "error"]);
});

function joined(chunks: readonly UIMessageChunk[]): UIMessageChunk[] {
  let text = "";
  return chunks.flatMap((chunk) => {
    if (chunk.type !== pieceType) return [chunk];
    const data = chunk.data as { text: string; isLast: boolean };
    expect([chunk.transient, /\p{Surrogate}/u.test(data.text)]).toEqual([true, false]);
    text += data.text;
    if (!data.isLast) return [];
    const whole = JSON.parse(text) as UIMessageChunk;
    text = "";
    return [whole];
  });
}

test("a chunk that is too long for the stream comes in pieces", async () => {
  const [image, text] = [megabytes(5), '😀"\n😀x'.repeat(80_000)];
  const model = scripted([fileOf(image), call("c", "write", { text })], say("ok"));
  const tools = { write: giving(() => "written") };
  const run = await started((p) => runAgent(p, { model, prompt: "hi", tools }).then(() => null), { largeValues: true });
  const [, file, written] = (await messageOf(joined(await run.chunks()))).parts as { url?: string; input?: object }[];
  expect(file?.url === `data:image/png;base64,${image}`).toBe(true);
  expect(JSON.stringify(written?.input) === JSON.stringify({ text })).toBe(true);
});
