/** Programs that look at runs from outside: their states, filters, limits and schedules. */
import type { RunContext } from "../../../sdk/sdk.js";
import type { Programs } from "./changes.js";
import { codeOf, main, type Stage } from "./stage.js";

const fail = ({ sdk, run }: Stage) => run((p) => p.step("a", () => Promise.reject(new sdk.Failure("no"))));
const hold = (p: RunContext) => ((p.vars["hasBegun"] = true), p.recv("never"));

/** Starts three runs of version 1 of `job`, and counts those that have begun. */
async function begunOf({ client, settle }: Stage): Promise<number> {
  const ids = ["1", "2", "3"];
  for (const id of ids) await client.start({ name: "job", version: "1" }, null, { id }).then(settle);
  const vars = await Promise.all(ids.map((id) => client.vars(`job/${id}`)));
  return vars.filter((one) => one["hasBegun"]).length;
}

export const operations: Programs = {
  "a second start with the same ID": {
    async run({ client, run }) {
      await run(() => Promise.resolve("first"));
      const { id, created } = await client.start({ name: "main", version: "1" }, null, { id: "1" });
      return [id, created, await client.result(id)];
    },
  },
  "the status of a failed run": {
    run: (stage) => fail(stage).then(async () => (await stage.client.getState(main)).Status),
    changes: { "0.2.0": { from: "done", to: "failed", breaks: "failedStatus" } },
  },
  "the labels of a cancelled run": {
    since: "0.2.0",
    async run({ client, start, end }) {
      await start(hold);
      await client.cancel(main).then(() => end());
      return Object.keys((await client.getState(main)).Labels ?? {});
    },
    changes: { "0.3.0": { from: [], to: ["slct"], breaks: "labels" } },
  },
  "the first word of the reason why changed code pauses a run": {
    async run({ client, start, end }) {
      let name = "old";
      await start((p) => p.step(name, () => 1).then(() => p.recv("go")), { cached: 0 });
      name = "new";
      await client.send("go", 1).then(() => end());
      return (await client.getState(main)).PausedReason?.split(" ")[0];
    },
    changes: { "0.3.0": { from: "process", to: "code_changed:", breaks: "pausedReason" } },
  },
  "a large input in the data of an open run": {
    async run({ sdk, client, worker, settle }) {
      const job = sdk.process<string, unknown>("job", { version: 1 }, hold);
      worker({ processes: [job] });
      const input = "x".repeat(5000);
      await client.start(job, input, { id: "1" }).then(settle);
      return ((await client.getState("job/1")).Data as { input?: unknown }).input === input;
    },
    changes: { "0.3.0": { from: true, to: false, breaks: "largeInput" } },
  },
  "the input of a finished run": {
    async run({ sdk, client, worker }) {
      const job = sdk.process("job", { version: 1 }, (_, secret: string) => Promise.resolve(secret.length));
      worker({ processes: [job] });
      await client.result(await client.start(job, "password", { id: "1" }));
      return JSON.stringify(await client.getState("job/1")).includes("password");
    },
    changes: { "0.3.0": { from: false, to: true, breaks: "keptInput" } },
  },

  "a retry by a filter": {
    since: "0.2.0",
    run: (stage) => fail(stage).then(() => stage.client.retry({ prefix: "main/" })),
  },
  "filters of retry that are empty or have an undefined member": {
    since: "0.2.0",
    async run(stage) {
      const answers: unknown[] = [];
      await fail(stage);
      for (const filter of [{}, { prefix: "" }, { prefix: "main/", type: undefined }])
        await stage.client
          .retry(filter as never)
          .catch(codeOf)
          .then((one) => (answers.push(one), stage.settle()));
      return answers;
    },
    changes: { "0.3.0": { from: [1, 1, 1], to: ["bad_request", "bad_request", "bad_request"], breaks: "filters" } },
  },
  "a filter of resumeStates with an undefined member": {
    since: "0.2.0",
    async run({ client, start }) {
      await start(hold).then(() => client.pauseState(main));
      return client.resumeStates({ prefix: "main/", uri: undefined } as never).catch(codeOf);
    },
    changes: { "0.3.0": { from: 0, to: "bad_request", breaks: "filters" } },
  },

  "a limit": {
    since: "0.2.0",
    run: (stage) => (
      stage.worker({ processes: [stage.sdk.process("job", { version: 1, concurrency: 2 }, hold)] }),
      begunOf(stage)
    ),
  },
  "two versions with different limits": {
    since: "0.2.0",
    run(stage) {
      const job = (version: number, concurrency: number) => stage.sdk.process("job", { version, concurrency }, hold);
      stage.worker({ processes: [job(1, 1), job(2, 3)] });
      return begunOf(stage);
    },
    changes: { "0.3.0": { from: 1, to: 3, breaks: "newestLimit" } },
  },
  "the rule of a limit after its last run": {
    since: "0.2.0",
    async run({ sdk, client, run }) {
      const job = sdk.process("job", { version: 1, concurrency: 1 }, () => Promise.resolve(1));
      await run((p) => p.call(job, null), { processes: [job] });
      return (await client.listStates({ prefix: "slct.limit/~rule/" })).States.map(({ Status }) => Status);
    },
    changes: { "0.3.0": { from: [], to: ["waiting"], breaks: "limitRules" } },
  },
  "the runs of a schedule": {
    since: "0.2.0",
    async run({ sdk, client, worker, settle }) {
      const job = sdk.process("job", { version: 1 }, (_, input: string) => Promise.resolve(input));
      worker({ processes: [job, ...sdk.scheduler.processes] });
      await sdk.schedules(client).set("often", job, "input", { cron: "*/2 * * * *" });
      for (let minutes = 0; minutes < 5; minutes++) await settle();
      const { States } = await client.listStates({ prefix: "job/" });
      return Promise.all(States.map(async ({ ID }) => [ID, await client.result(ID)]));
    },
  },
  "a schedule with the cron field 0/15": {
    since: "0.2.0",
    async run({ sdk, client, worker }) {
      const job = sdk.process("job", { version: 1 }, hold);
      worker({ processes: [job, ...sdk.scheduler.processes] });
      const set = async () => sdk.schedules(client).set("often", job, null, { cron: "0/15 * * * *" });
      return set().then(
        () => "accepted",
        () => "refused",
      );
    },
    changes: { "0.3.0": { from: "refused", to: "accepted", wasWrong: "It is a usual way to write every 15 minutes." } },
  },
};
