/** Programs of 0.3.0 that 0.4.0 broke, and the programs of 0.4.0 that are closest to them. Today serves both. */
import { deepStrictEqual } from "node:assert";
import { z } from "zod";
import type { Client } from "../../../sdk/client.js";
import type { ObjectContext, RunContext, StandardSchema } from "../../../sdk/sdk.js";
import { listOf } from "../cluster-fixture.js";
import type { Programs } from "./changes.js";
import { codeOf, main, type Stage } from "./stage.js";

/** The run catches a failed step, and later throws by mistake. Then its code is corrected. */
function retried(retry: (client: Client) => Promise<unknown>) {
  return async ({ sdk, client, run, end }: Stage) => {
    const steps: string[] = [];
    let isCorrected = false;
    await run(async (p) => {
      const miss = () => {
        steps.push("cache");
        throw new sdk.Failure("not cached");
      };
      await p.step("cache", miss).catch(() => null);
      await p.step("count", () => steps.push("count"));
      if (!isCorrected) throw new sdk.Failure("no rows");
      return "reported";
    });
    isCorrected = true;
    return [await retry(client).catch(codeOf), await end(), steps];
  };
}

type Paid = ReturnType<typeof paidOf>;
const paidOf = ({ sdk }: Stage, schema: StandardSchema<unknown, number>) => sdk.channel("paid", schema);

/** The schema of the receiver refuses 12.5 by mistake. Then it is corrected, and the run is resumed. */
function tooStrict(receive: (p: RunContext, paid: Paid) => PromiseLike<unknown>, { isAsync = false } = {}) {
  return async (stage: Stage) => {
    const { client, start, end } = stage;
    let isCorrected = false;
    const fits = (amount: number) => isCorrected || Number.isInteger(amount);
    const schema = z.number().refine((amount) => (isAsync ? Promise.resolve(fits(amount)) : fits(amount)));
    await start((p) => receive(p, paidOf(stage, schema)));
    await client.send("paid", 12.5);
    const before = await end();
    isCorrected = true;
    await client.resumeState(main);
    return [before, await end()];
  };
}

const bytes = (length: number) => () => new Uint8Array(length);
const tooMany = 3_300_000;

/** The status or the result of the run, and how often its steps have run. */
function rendering(code: (p: RunContext, render: (length: number) => () => Uint8Array) => PromiseLike<unknown>) {
  return async ({ run }: Stage) => {
    let attempts = 0;
    const render = (length: number) => () => {
      attempts += 1;
      return new Uint8Array(length);
    };
    return [await run((p) => code(p, render)), attempts];
  };
}

const job = { name: "job", version: "1" };
const started = { id: "job/1", created: true };
const added = { result: 42, vars: {}, cancel: "/cancel/1" };

const failure = (message: string) => ({ name: "Failure", message, code: "failed" });
const undone = (from: unknown, to: unknown) => ({ "0.4.0": { from, to, isUndone: true } }) as const;

export const mended: Programs = {
  "a retry of corrected code that has handled a failure": {
    since: "0.3.0",
    run: retried((client) => client.retry(main)),
    changes: undone([true, "reported", ["cache", "count"]], ["bad_request", failure("no rows"), ["cache", "count"]]),
  },
  "such a retry by a filter": {
    since: "0.3.0",
    run: retried((client) => client.retry({ prefix: "main/" })),
    changes: undone([1, "reported", ["cache", "count"]], [0, failure("no rows"), ["cache", "count"]]),
  },

  "a value of a channel that a wrong schema refuses": {
    since: "0.3.0",
    run: tooStrict((p, paid) => p.recv(paid)),
    changes: undone(["paused", 12.5], ["waiting", "waiting"]),
  },
  "such a value with an asynchronous schema": {
    since: "0.3.0",
    run: tooStrict((p, paid) => p.recv(paid), { isAsync: true }),
    // The verdict of such a schema is stored, so only code that catches the error, or a reset, lets the run continue.
    changes: undone(["paused", "paused"], ["waiting", "waiting"]),
  },
  "such a value in a select with a signal": {
    since: "0.3.0",
    run: tooStrict(async (p, paid) => (await p.select({ stop: p.inbox("stop"), paid: p.recv(paid) })).value),
    changes: undone(["paused", 12.5], ["waiting", "waiting"]),
  },
  "such a value in a range, in a branch of a loop": {
    since: "0.3.0",
    run: tooStrict((p, paid) =>
      p.loop(0, async (_, p) =>
        p.done(await p.go(async (p) => (await p.range(paid)[Symbol.asyncIterator]().next()).value as number)),
      ),
    ),
    changes: undone(["paused", 12.5], ["waiting", "waiting"]),
  },
  "a workflow skips an invalid value of a channel, and a process an invalid signal": {
    since: "0.4.0",
    async run(stage) {
      const { sdk, client, worker, start, end } = stage;
      const paid = paidOf(stage, z.number());
      const order = sdk.workflow("job", { version: 1 }, (p) => p.recv(paid));
      worker({ processes: [order] });
      await client.start(order, null, { id: "1" });
      await start((p) => p.inbox(paid));
      for (const value of ["wrong", 1])
        await Promise.all([client.send("paid", value, { wait: "1m" }), client.tell(main, "paid", value)]);
      return [await end("job/1"), await end()];
    },
  },
  "a process is paused by an invalid value of a channel, also after it has skipped a signal": {
    since: "0.3.0",
    async run(stage) {
      const { client, start, settle, end } = stage;
      const paid = paidOf(stage, z.number());
      await start((p) => p.select({ signal: p.inbox(paid), value: p.recv(paid) }));
      await client.tell(main, "paid", "wrong").then(settle);
      await client.send("paid", "wrong", { wait: 0 }).catch(codeOf);
      return end();
    },
    changes: undone("paused", "waiting"),
  },

  "unused bytes of a step that do not fit a commit": {
    since: "0.3.0",
    run: rendering(async (p, render) => {
      await p.step("render", render(tooMany));
      await p.sleep("1s");
      return "sent";
    }),
    changes: undone(["sent", 1], ["paused", 1]),
  },
  "such bytes of parallel steps in a loop": {
    since: "0.3.0",
    run: rendering((p, render) =>
      p.loop(0, async (_, p) => {
        await Promise.all([tooMany, 32, tooMany].map((length) => p.step("render", render(length))));
        await p.step("mail", () => null);
        return p.done("sent");
      }),
    ),
    changes: undone(["sent", 3], ["paused", 3]),
  },
  "such bytes in a handler of an object": {
    since: "0.3.0",
    run({ sdk, run }) {
      const print = async (o: ObjectContext<null>) => {
        await o.step("render", bytes(tooMany));
        await o.sleep("1s");
        return "printed";
      };
      const printer = sdk.object("printer", { version: 1 }, { initial: () => null, handlers: { print } });
      return run((p) => p.call(printer.of("a").print, null).catch(codeOf), { processes: printer.processes });
    },
    changes: undone("printed", "too_large"),
  },
  "such bytes in the last step, and the timeline": {
    since: "0.3.0",
    async run({ client, run }) {
      await run((p) => p.step("render", bytes(tooMany)).then(() => "sent"));
      return (await client.getTimeline(main)).Records.map(({ Kind }) => Kind);
    },
    changes: undone(["start", "step", "end"], ["start", "end"]),
  },
  "such bytes in the last step of a run that fails and is retried": {
    since: "0.3.0",
    async run({ sdk, client, run, end }) {
      let isCorrected = false;
      await run(async (p) => {
        await p.step("render", bytes(tooMany));
        if (!isCorrected) throw new sdk.Failure("no");
        return "sent";
      });
      isCorrected = true;
      return [await client.retry(main).catch(codeOf), await end()];
    },
    changes: undone([true, "sent"], ["bad_request", failure("no")]),
  },
  "such bytes that the code uses later": {
    since: "0.3.0",
    async run({ run }) {
      const end = await run(async (p) => {
        const file = await p.step("render", bytes(tooMany));
        await p.sleep("1s");
        return file.length;
      });
      return codeOf(end) ?? end;
    },
    changes: undone("not_durable", "paused"),
  },
  "bytes that fit, and more bytes that the code uses before its next commit": {
    since: "0.4.0",
    run: rendering(async (p, render) => {
      const file = await p.step("fits", render(1_000_000));
      await p.sleep("1s");
      return [file.length, (await p.step("last", render(tooMany))).length];
    }),
  },
  "bytes that do not fit pause a workflow, so that it can get them from a store": {
    since: "0.4.0",
    async run({ sdk, client, worker, end }) {
      const code = (p: RunContext) => p.step("render", bytes(tooMany)).then(() => p.sleep("1s"));
      worker({ processes: [sdk.workflow("job", { version: 1 }, code)] });
      await client.start(job, null, { id: "1" });
      return end("job/1");
    },
  },

  "the states after one run of a workflow with a timeout": {
    since: "0.3.0",
    async run({ sdk, client, worker, end }) {
      const timed = sdk.process("job", { version: 1, timeout: "1h" }, () => Promise.resolve(1));
      worker({ processes: [timed] });
      await client.start(timed, null, { id: "1" }).then(({ id }) => end(id));
      const ids = (await listOf(client.states())).map(({ ID }) => ID);
      const ofLimits = await client.countStates({ type: "slct.limit" });
      return [ids, (await client.countStates()).Counts.done, ofLimits.Counts.done];
    },
  },
  "the state of a definition, for a prefix that names it": {
    since: "0.4.0",
    async run({ sdk, client, worker, settle }) {
      worker({ processes: [sdk.process("job", { version: 1, timeout: "1h" }, () => Promise.resolve(1))] });
      await settle();
      return (await listOf(client.states({ prefix: "slct.limit/~def/" }))).map(({ ID }) => ID);
    },
  },
  "a signal whose name begins with a question mark, in the timeline": {
    since: "0.3.0",
    async run({ client, start, end }) {
      const inboxes = async () => {
        const { Records } = await client.getTimeline(main);
        return Records.filter(({ Op }) => Op === "1").map(({ Kind, Name }) => `${Kind} ${Name}`);
      };
      await start((p) => p.inbox("?ready"));
      const waiting = await inboxes();
      await client.tell(main, "?ready", 1).then(() => end());
      return [...waiting, ...(await inboxes())];
    },
    changes: {
      today: {
        from: ["request ready", "message ?ready"],
        to: ["message ?ready", "message ?ready"],
        wasWrong: "Only today's workers tell today's nodes that an open wait is for a signal.",
      },
    },
  },

  "fields that a program adds to the value of a start": {
    async run({ client }) {
      const run = Object.assign(await client.start(job, null, { id: "1" }), added);
      return [JSON.parse(JSON.stringify(run)) as unknown, { ...run }, structuredClone(run)];
    },
    changes: undone(Array(3).fill({ ...started, ...added }), Array(3).fill(started)),
  },
  "the value of a start is a plain object": {
    async run({ client }) {
      const run = await client.start(job, null, { id: "1" });
      deepStrictEqual(run, started);
      return [Object.keys(run), structuredClone(run)];
    },
  },
  "the verbs of a started process": {
    since: "0.4.0",
    async run({ sdk, client, worker }) {
      const twice = sdk.process("twice", { version: 1 }, (p, n: number) => p.step("double", () => 2 * n));
      worker({ processes: [twice] });
      const run = await client.start(twice, 21);
      return [await run.result(), await run.cancel()];
    },
  },
};
