/** What nodes and workers store for runs, byte for byte. Runs outlive releases, so a change here is a change of the format. */
import { onTestFinished, test, vi } from "vitest";
import { NodeOperations } from "../../../api/runs/operations.ts";
import { isRecord } from "../../../sdk/values/options.ts";
import type { SentRequest } from "../../../src/testing/testing.ts";
import { checkTranscript } from "../../datadriven.ts";
import { play, type Story } from "./relay.ts";
import { id, stories } from "./stories.ts";
import { variableStories } from "./variable-stories.ts";

/** Requests that timing decides: they take, keep and return locks. */
const locking = /^\/(poll|lease)|\/(lock|extend|release)$/;

/** Requests for which a node writes states. A signal is stored as it comes. */
const passedOn = /^\/(run|definition|limit)\b(?!.*\/tell$)/;

/** The input and the carry move into the journal of the state. */
const largeValues: Story = {
  code({ sdk, step }) {
    const child = sdk.workflow("child", { version: 1 }, (p, text: string) =>
      p.loop([text], async (all, p) => (all.length === 4 ? p.done() : [...all, await step(p, `round ${all.length}`)])),
    );
    return { workflows: [child], main: (p) => p.call(child, "x".repeat(5000), { id: "1" }) };
  },
  check: ({ client }) => client.run(id).result(),
};

/** Channels have only the fingerprints of these names. */
const slashes: Story = {
  code({ sdk }) {
    const concurrency = { key: (repo: string) => repo, limit: 1 };
    const signals = { "review/approved": sdk.typed<null>() };
    const child = sdk.workflow("child", { version: 1, concurrency, signals }, (p) =>
      p.select({ yes: p.inbox("review/approved"), late: p.after("1s") }).then(({ tag }) => tag),
    );
    return { workflows: [child], main: (p) => p.call(child, "acme/shop", { id: "1" }) };
  },
  check: ({ client }) => client.run(id).result(),
};

test.for([
  ["stored.txt", { ...stories, "large values": largeValues, "names with a slash": slashes }],
  ["stored-variables.txt", variableStories],
] as const)("the requests that store something are those of %s", async ([transcript, played]) => {
  const written = new Map<string, string>();
  let requests: SentRequest[] = [];
  onWritesOfNodes((request) => requests.push(request));
  for (const [name, story] of Object.entries<Story>(played)) {
    requests = [];
    await play(story, {
      onRequest: (request) => requests.push(request),
    });
    written.set(name, write(requests));
  }
  checkTranscript(import.meta.dirname, transcript, (name) => written.get(name) ?? "no such story");
});

/** Shows what a node writes for the routes for runs as the request with the same effect. */
function onWritesOfNodes(listener: (request: SentRequest) => void): void {
  for (const [operation, method] of [
    ["putState", "PUT"],
    ["patchState", "PATCH"],
  ] as const) {
    const real = NodeOperations.prototype[operation];
    const spy = vi.spyOn(NodeOperations.prototype, operation).mockImplementation(function (
      this: NodeOperations,
      ...all: Parameters<typeof real>
    ) {
      listener({ method, path: `/state/${all[0]}`, body: JSON.stringify(all[1]) });
      return real.apply(this, all);
    });
    onTestFinished(() => spy.mockRestore());
  }
}

/** Sorted by path, because timing decides the order between runs. */
function write(requests: readonly SentRequest[]): string {
  const last = new Map<string, unknown>();
  return requests
    .map((request) => ({ ...request, path: decodeURIComponent(request.path.replace(/\?.*/, "")) }))
    .filter(({ method, path }) => method !== "GET" && !locking.test(path) && !passedOn.test(path))
    .sort((a, b) => Number(a.path > b.path) - Number(a.path < b.path))
    .map(({ method, path, body = "{}" }) => {
      const { Data, ...others } = JSON.parse(body) as Record<string, unknown>;
      const members = Object.entries(others).filter(([name]) => !["Lock", "CommitID", "Brief"].includes(name));
      const lines = members.sort().map(([name, value]) => `${name} ${JSON.stringify(value)}`);
      const data = Data === undefined ? [] : [`Data ${changeOf(last.get(path), Data)}`];
      if (Data !== undefined) last.set(path, Data);
      return [`${method} ${path}`, ...data].join(" ") + (lines.length > 0 ? `\n    ${lines.join(" ")}` : "");
    })
    .join("\n")
    .replace(/\.ts:\d+(:\d+)?/g, ".ts:<line>")
    .replace(/"request":"\w{8}"/g, '"request":"<fingerprint>"')
    .replace(/"id":"\w{16}"/g, '"id":"<signal>"')
    .replace(/x{100,}/g, (padding) => `<${padding.length} x>`);
}

/** JSON in which `…n` stands for n members or items that are as in `before`, at the same place. */
function changeOf(before: unknown, value: unknown): string {
  const isList = Array.isArray(value);
  if (isList ? !Array.isArray(before) : !isRecord(before) || !isRecord(value)) return JSON.stringify(value);
  const old = Object.entries(before as object);
  const parts: (string | number)[] = [];
  for (const [at, entry] of Object.entries(value as object).entries()) {
    const [name, member] = entry as [string, unknown];
    const same = parts.at(-1);
    if (JSON.stringify(entry) !== JSON.stringify(old[at])) {
      const earlier = (before as Record<string, unknown>)[name];
      parts.push(isList ? JSON.stringify(member) : `"${name}":${changeOf(earlier, member)}`);
    } else if (typeof same === "number") parts[parts.length - 1] = same + 1;
    else parts.push(1);
  }
  const text = parts.map((part) => (typeof part === "number" ? `…${part}` : part)).join();
  return isList ? `[${text}]` : `{${text}}`;
}
