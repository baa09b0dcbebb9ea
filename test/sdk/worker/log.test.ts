/**
 * `p.log`, and the lines that workers write about failures.
 */
import { Console } from "node:console";
import { Writable } from "node:stream";
import { pino } from "pino";
import { describe, expect, test } from "vitest";
import {
  activity,
  Failure,
  implement,
  workflow,
  type Logger,
  type RunContext,
  type StepContext,
} from "../../../sdk/sdk.ts";
import { cluster, start, until, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

type Line = readonly [level: string, text: string, fields: Record<string, unknown>];

/** A logger as winston is one. */
function collect(): { logger: Logger; lines: Line[]; texts: () => string[] } {
  const lines: Line[] = [];
  const at =
    (level: string) =>
    (...[text, fields]: unknown[]) =>
      lines.push([level, text as string, fields as Record<string, unknown>]);
  const logger = { debug: at("debug"), info: at("info"), warn: at("warn"), error: at("error") };
  return { logger, lines, texts: () => lines.map(([, text]) => text) };
}

/** Collects what is written to a stream. */
function sink(): { stream: Writable; written: string[] } {
  const written: string[] = [];
  const stream = new Writable({ write: (chunk, _, done) => (written.push(String(chunk)), done()) });
  return { stream, written };
}

describe("p.log", () => {
  test("writes each line once, however often the code runs again", async () => {
    const { logger, lines, texts } = collect();
    const { result } = await start(
      async (p) => {
        p.log.info("begin", { total: 3 });
        const branch = p.go(async (p) => {
          await p.sleep("1s");
          p.log.debug("in a branch");
        });
        await p.loop(0, async (n, p) => {
          p.log.info(`round ${n}`);
          await p.sleep("1s");
          await p.step("work", (step) => step.log.info("in a step"));
          return n === 2 ? p.done() : n + 1;
        });
        await branch;
        p.log.warn("end");
      },
      { logger },
    );
    await cluster.complete(result());
    const round = (n: number) => [`round ${n}`, "in a step"];
    expect(texts().sort()).toEqual(["begin", "end", "in a branch", ...[0, 1, 2].flatMap(round)].sort());
    const own = { runId: "test/1", workflow: "test", version: "1" };
    expect(lines[0]).toEqual(["info", "begin", { total: 3, ...own }]);
    expect(lines.find(([, text]) => text === "in a step")?.[2]).toEqual({ ...own, step: "work", attempt: 1 });
  });

  test("writes a line once when the service refuses a commit and the code runs again", async () => {
    const { logger, texts } = collect();
    await cluster.client.closeChannel("closed");
    const { result } = await start(
      async (p) => {
        p.log.info("before");
        const isClosed = await Promise.resolve()
          .then(() => p.close("closed", 1))
          .then(
            () => false,
            () => true,
          );
        p.log.info(isClosed ? "it was closed" : "closed by me");
        await p.sleep("1s");
      },
      { logger },
    );
    await cluster.complete(result());
    expect(texts()).toEqual(["before", "closed by me", "it was closed"]);
  });

  test("can be added to a running run, and its logger may read the clock", async () => {
    const version = (log: (p: RunContext, text: string) => void) =>
      workflow("changed", { version: 1 }, async (p) => {
        log(p, "one");
        await p.sleep("1m");
        log(p, "two");
        return p.random();
      });
    const before = version(() => undefined);
    const first = cluster.worker({ workflows: [before] });
    const started = await cluster.client.start(before, null);
    await cluster.untilQuiescent();
    first.kill();
    const { logger, texts } = collect();
    const timed: Logger = { ...logger, info: (text) => logger.info(`${String(text)} ${Date.now() > 0}`) };
    cluster.worker({ workflows: [version((p, text) => p.log.info(text))], logger: timed });
    expect(await cluster.complete(started.result())).toBeGreaterThan(0);
    expect(texts()).toEqual(["two true"]);
  });

  test("is bad text or a bad logger no danger", async () => {
    const { stream, written } = sink();
    const { result } = await start(
      async (p) => {
        const ring: Record<string, unknown> = { n: 10n, password: undefined };
        p.log.info("paid\n[ERROR] forged \u001b[31m", { ring: Object.assign(ring, { ring }) });
        p.log.error("no response from http://ada:secret@host/x", new TypeError("fetch\nfailed"));
        await p.sleep("1s");
      },
      { logger: new Console(stream) },
    );
    await cluster.complete(result());
    expect(written).toEqual([
      expect.stringMatching(/^run test\/1 \(version 1\): paid \[ERROR\] forged \[31m \{"ring":\{"n":"10".*\}\}\n$/),
      'run test/1 (version 1): no response from http://host/x {"err":{"message":"fetch\\nfailed"}}\n',
    ]);
    const broken = () => {
      throw new Error("disk full");
    };
    const logger = { debug: broken, info: broken, warn: broken, error: broken };
    const other = workflow("other", { version: 1 }, (p) => Promise.resolve(p.log.info("x")));
    cluster.worker({ workflows: [other], logger });
    expect(await (await cluster.client.start(other, null)).result()).toBeUndefined();
  });
});

describe("a line for each failure", () => {
  const failing = async (p: RunContext) => {
    await p.step("fetch", ({ attempt }) => {
      if (attempt < 3) throw new TypeError("fetch failed", { cause: new Error("connect ECONNREFUSED") });
    });
    await p.step("charge", () => Promise.reject(new Failure("no money", { code: "declined" }))).catch(() => undefined);
    throw new Failure("sold out", { code: "sold_out", details: { card: "4111 1111" } });
  };

  test("names the run, the step, the attempt and the reason", async () => {
    const { logger, lines } = collect();
    const { result } = await start(failing, { logger });
    await cluster.complete(result().catch(() => undefined));
    const stack: unknown = expect.stringContaining("log.test.ts");
    const own = { runId: "test/1", workflow: "test", version: "1", stack };
    const at = "run test/1 (version 1)";
    const again = "failed and will be tried again: fetch failed: connect ECONNREFUSED";
    expect(lines).toEqual([
      ["warn", `${at}, step fetch, attempt 1 ${again}`, { ...own, step: "fetch", attempt: 1 }],
      ["warn", `${at}, step fetch, attempt 2 ${again}`, { ...own, step: "fetch", attempt: 2 }],
      [
        "warn",
        `${at}, step charge, attempt 1 failed: no money (declined)`,
        { ...own, step: "charge", attempt: 1, code: "declined" },
      ],
      ["warn", `${at} failed: sold out (sold_out)`, { ...own, code: "sold_out" }],
    ]);
  });

  test("is one for an activity and one for its caller; none for what was cancelled", async () => {
    const { logger, texts } = collect();
    const charge = activity<null, void>("bank", "charge", { retry: { attempts: 1 } });
    cluster.worker({ workflows: [], activities: [implement(charge, () => Promise.reject(new Error("no")))], logger });
    const { result } = await start((p) => p.call(charge, null), { logger });
    await cluster.complete(result().catch(() => undefined));
    expect(texts()).toEqual([
      expect.stringMatching(/^run bank\/\w+ \(version 1\) failed in step charge, attempt 1: no$/),
      "run test/1 (version 1) failed: no",
    ]);
    let aborts = 0;
    let begun = 0;
    const wait = ({ signal }: StepContext) =>
      new Promise<void>((_, reject) => {
        begun += 1;
        signal.addEventListener("abort", () => (aborts++, reject(new Error("aborted"))));
      });
    const waits = workflow("waits", { version: 1 }, (p) => p.step("wait", wait));
    cluster.worker({ workflows: [waits], logger, newsAfter: 0 });
    const started = await cluster.client.start(waits, null);
    await until(() => begun === 1);
    await cluster.client.run(started.id).cancel();
    await until(() => aborts === 1);
    await expect(started.result()).rejects.toMatchObject({ cause: { message: "aborted" } });
    expect(texts().length).toBe(2);
  });

  test("does not flood: it says how many there were", async () => {
    const { logger, texts } = collect();
    const many = workflow("many", { version: 1 }, () => Promise.reject(new Failure("sold out")));
    cluster.worker({ workflows: [many], logger });
    for (let n = 0; n < 50; n++) await cluster.client.start(many, null, { id: `${n}` });
    await cluster.advance("2m");
    expect(texts().length).toBe(11);
    expect(texts().at(-1)).toMatch(/^run many\/\d+ \(version 1\) failed: sold out \(the last of 40 more like this\)$/);
  });

  test.for([{ processes: [] }, { interceptors: [{ process: () => undefined }] }])(
    "is not begun with the renamed key of %j",
    (options) => {
      expect(() => cluster.worker(options as never)).toThrow(/`workflows?`/);
    },
  );

  test("is JSON with pino, and text for `warn`", async () => {
    const { stream, written } = sink();
    const warnings: string[] = [];
    const { result } = await start(failing, { logger: pino(stream), warn: (text) => void warnings.push(text) });
    await cluster.complete(result().catch(() => undefined));
    const last = JSON.parse(written.at(-1) ?? "") as object;
    const msg = "run test/1 (version 1) failed: sold out (sold_out)";
    expect(last).toMatchObject({
      level: 40,
      runId: "test/1",
      workflow: "test",
      version: "1",
      code: "sold_out",
      msg,
    });
    expect(written.join("")).not.toContain("4111 1111");
    expect([warnings.length, warnings.at(-1)]).toEqual([4, msg]);
  });
});
