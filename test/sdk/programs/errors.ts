/** Programs that return the errors which they get, and what compensation, cancellation and retry do. */
import { randomUUID } from "node:crypto";
import type { RunContext, StepContext } from "../../../sdk/sdk.js";
import type { Programs } from "./changes.js";
import { caught, codeOf, main, shownPromise, type Stage } from "./stage.js";

const twice = { retry: { attempts: 2 } };
const declined = ({ sdk }: Stage) => new sdk.Failure("card declined", { code: "declined", details: { cents: 5 } });
const reset = () => Object.assign(new TypeError("no answer", { cause: new Error("reset") }), { code: "ECONNRESET" });

/** What 0.2.0 has added to an error. */
const gains = (from: object, added: object) =>
  ({ "0.2.0": { from, to: { ...from, ...added }, breaks: "errorMembers" } }) as const;
const failed = (message: string) => ({ name: "Failure", message, code: "failed" });
const noAnswer = { name: "Failure", message: "no answer", code: "ECONNRESET" };
const resetGains = gains(noAnswer, { maybeDone: true, cause: failed("reset") });

function raise(error: unknown): never {
  throw error;
}

function failTask({ sdk, run }: Stage, error: Error): Promise<unknown> {
  const task = sdk.activity<null, never>("queue", "task", twice);
  return run((p) => p.call(task, null).then(null, caught), { activities: [sdk.implement(task, () => raise(error))] });
}

/** Steps that note their name and key. `pay` fails until `mend` is called. */
function shopOf(stage: Stage) {
  const done: string[] = [];
  let isMended = false;
  const note = (name: string, { idempotencyKey }: StepContext) => void done.push(`${name} ${idempotencyKey}`);
  const step = (p: RunContext, name: string) =>
    p.step(name, (context) => (note(name, context), name === "pay" && !isMended ? raise(declined(stage)) : name));
  /** Each step that has begun, with a number for its key. */
  const effects = () => {
    const keys = [...new Set(done.map((line) => line.split(" ")[1]))];
    return done.map((line) => line.replace(/ (.*)/, (_, key: string) => ` ${keys.indexOf(key) + 1}`)).join(", ");
  };
  const retry = async (options = {}) => {
    isMended = true;
    return [await stage.client.retry(main, options).catch(codeOf), await stage.end(), effects()];
  };
  return { step, effects, retry };
}

export const errors: Programs = {
  "a Failure of a run": { run: (stage) => stage.run(() => Promise.reject(declined(stage))) },
  "a Failure with a cause, and without a code": {
    run: ({ sdk, run }) => run(() => Promise.reject(new sdk.Failure("outer", { cause: reset() }))),
    changes: gains(failed("outer"), { cause: { ...noAnswer, cause: failed("reset") } }),
  },
  "a Failure of a step": { run: (stage) => stage.run((p) => p.step("a", () => raise(declined(stage))).catch(caught)) },
  "an error of a step": {
    run: ({ run }) => run((p) => p.step("a", () => raise(reset()), twice).catch(caught)),
    changes: resetGains,
  },
  "an error of a step that nothing catches": {
    run: ({ run }) => run((p) => p.step("a", () => raise(reset()), twice)),
    changes: resetGains,
  },
  "a step that throws no Error": {
    since: "0.2.0",
    run: ({ run }) =>
      run((p) => Promise.all(["text", { code: 5 }].map((one) => p.step("a", () => raise(one), twice).catch(caught)))),
  },
  "an error that is never retried": {
    run: ({ run }) =>
      run((p) =>
        p
          .step("a", ({ attempt }) => (attempt > 1 ? "again" : raise(reset())), { retry: { never: ["ECONNRESET"] } })
          .catch(codeOf),
      ),
  },
  "errors are of the class Failure": {
    run: ({ sdk, run }) =>
      run((p) => p.step("a", () => raise(reset()), twice).catch((error) => error instanceof sdk.Failure)),
  },
  "a step that takes too long": {
    run: ({ run }) =>
      run((p) =>
        p
          .step("a", ({ signal }) => new Promise((_, reject) => (signal.onabort = reject)), { ...twice, timeout: "1s" })
          .catch(caught),
      ),
    changes: gains(
      {
        name: "Failure",
        message: "step a took longer than 1s",
        code: "timeout",
        details: { Kind: "step", Details: null },
      },
      { maybeDone: true },
    ),
  },
  "a scope that takes too long": {
    since: "0.2.0",
    run: ({ run }) => run((p) => p.scope((p) => p.recv("never"), { timeout: "1s" }).then(null, caught)),
  },
  "a value that cannot be stored": {
    run: ({ run }) => run((p) => Promise.all([NaN, 1n].map((value) => p.step("a", () => value).catch(codeOf)))),
    changes: {
      "0.2.0": {
        from: [null, "not_durable"],
        to: ["not_durable", "not_durable"],
        wasWrong: "NaN became null without an error.",
      },
    },
  },
  "an error as a result": {
    run: ({ run }) => run((p) => p.step("a", () => Object.assign(new RangeError("far"), { by: 1 }))),
    changes: gains({ by: 1 }, { name: "RangeError", message: "far" }),
  },
  "a Failure of a child": {
    run(stage) {
      const child = stage.sdk.process("child", { version: 1 }, () => Promise.reject(declined(stage)));
      return stage.run((p) => p.call(child, null).then(null, caught), { processes: [child] });
    },
  },
  "a Failure of an activity": { run: (stage) => failTask(stage, declined(stage)) },
  "an error of an activity": { run: (stage) => failTask(stage, reset()), changes: resetGains },
  "an error of a handler": {
    run({ sdk, run }) {
      const broken = sdk.object(
        "broken",
        { version: 1 },
        { initial: () => 0, handlers: { use: () => raise(reset()) } },
      );
      return run((p) => p.call(broken.of("a").use, null).then(null, caught), { processes: broken.processes });
    },
    changes: gains(noAnswer, { cause: failed("reset") }),
  },
  "a rejected promise, and a second answer": {
    async run(stage) {
      await stage.start((p) => shownPromise(p).then(null, caught));
      const { id } = await stage.client.vars<{ id: string }>(main);
      await stage.client.reject(id, declined(stage));
      return [await stage.client.resolve(id, 1).catch(codeOf), await stage.end()];
    },
  },
  "a send to a closed channel": {
    run: ({ client, run }) => client.closeChannel("out").then(() => run((p) => p.send("out", 1).then(null, caught))),
  },
  "errors of a client": {
    async run({ sdk, client }) {
      const far = sdk.createClient({
        endpoints: "http://memory",
        fetch: () => Promise.reject(reset()),
        retry: { timeoutMs: 1 },
      });
      const members = (error: unknown) =>
        ["code", "status", "maybeDone"].map((name): unknown => Reflect.get(error as object, name));
      await client.makeChannel("made", 1);
      const refused = [client.getState("none"), client.makeChannel("made", 2), far.send("made", 1)];
      return Promise.all(refused.map((one) => one.then(null, members)));
    },
  },
  "a bug pauses the run": {
    run: ({ run }) => run(() => Promise.reject(reset())),
    changes: { "0.2.0": { from: noAnswer, to: "paused", breaks: "bugsPause" } },
  },
  "the guard, and an ID from node:crypto": {
    since: "0.2.0",
    run: ({ run }) =>
      run(() => Promise.resolve(typeof randomUUID()), { guard: "throw" }).then((end) => codeOf(end) ?? end),
    changes: {
      "0.3.0": {
        from: "string",
        to: "not_durable",
        wasWrong: "The code gets another ID in each replay, which the guard must find.",
      },
    },
  },

  "compensations of a failure, in reverse order": {
    async run(stage) {
      const { step, effects } = shopOf(stage);
      const code = async (p: RunContext) => {
        for (const name of ["book", "pack", "pay"]) await step(p, name).then(() => p.defer(() => step(p, `un${name}`)));
      };
      return [await stage.run(code), effects()];
    },
  },
  "a compensation that fails": {
    async run(stage) {
      const { step, effects } = shopOf(stage);
      const code = (p: RunContext) => {
        for (const name of ["unbook", "pay"]) p.defer(() => step(p, name));
        return Promise.reject(new stage.sdk.Failure("sold out", { code: "sold_out" }));
      };
      return [await stage.run(code), effects()];
    },
  },
  "a cancellation, with clean-up and compensation": {
    async run(stage) {
      const { step, effects } = shopOf(stage);
      await stage.start(
        (p) => (p.defer(() => step(p, "undo")), Promise.resolve(p.recv("never")).finally(() => step(p, "clean"))),
      );
      await stage.client.cancel(main, "enough");
      return [await stage.end(), effects()];
    },
  },
  "a cancellation that the code catches": {
    async run({ client, start, end }) {
      await start((p) => p.sleep("1 day").then(null, (error) => [caught(error), p.signal.aborted]));
      await client.cancel(main);
      return end();
    },
  },
  "what cancel returns": {
    since: "0.2.0",
    async run({ client, start, settle }) {
      await start((p) => p.recv("never"));
      return [
        await client.cancel("main/none"),
        await client.cancel(main),
        await settle().then(() => client.cancel(main)),
      ];
    },
  },
  "the cancellation of a paused run": {
    async run({ client, start, end, settle }) {
      await start((p) => p.recv("never").then(null, codeOf));
      await client.pauseState(main);
      await client.cancel(main).then(settle);
      return end();
    },
    changes: {
      // Today's nodes resume the run for each client that lets it own its channels.
      "0.2.0": { from: "paused", to: "cancelled", wasWrong: "The cancellation was accepted, but the run never ended." },
    },
  },

  "a retry repeats the failed step with its key": {
    since: "0.2.0",
    async run(stage) {
      const { step, retry } = shopOf(stage);
      await stage.run(async (p) => [await step(p, "book"), await step(p, "pay")]);
      return [await retry(), await stage.client.retry(main)];
    },
  },
  "a retry from a step has new keys": {
    since: "0.2.0",
    async run(stage) {
      const { step, retry } = shopOf(stage);
      await stage.run(async (p) => [await step(p, "book"), await step(p, "pack"), await step(p, "pay")]);
      return retry({ from: "pack" });
    },
  },
  "a retry after compensations starts again": {
    since: "0.2.0",
    async run(stage) {
      const { step, retry } = shopOf(stage);
      await stage.run(async (p) => [await step(p, "book"), p.defer(() => step(p, "unbook")), await step(p, "pay")]);
      return retry();
    },
  },
  "a retry reaches a failed child": {
    since: "0.2.0",
    async run(stage) {
      const { step, retry } = shopOf(stage);
      const child = stage.sdk.process("child", { version: 1 }, async (p) => [
        await step(p, "pack"),
        await step(p, "pay"),
      ]);
      await stage.run(async (p) => [await step(p, "book"), await p.call(child, null)], { processes: [child] });
      return retry();
    },
  },
  "a retry after a catch that runs a step, and throws a Failure without a cause": {
    since: "0.2.0",
    async run(stage) {
      const { step, retry } = shopOf(stage);
      const giveUp = (p: RunContext) => step(p, "mail").then(() => raise(new stage.sdk.Failure("card declined")));
      await stage.run((p) => step(p, "pay").catch(() => giveUp(p)));
      const [isRetried, , effects] = await retry();
      return [isRetried, effects];
    },
    changes: {
      "0.3.0": { from: [true, "pay 1, mail 2, pay 1"], to: [true, "pay 1, mail 2"], breaks: "retryByCause" },
      "0.4.0": {
        from: [true, "pay 1, mail 2"],
        to: ["bad_request", "pay 1, mail 2"],
        isUndone: true,
      },
    },
  },
};
