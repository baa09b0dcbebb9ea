/**
 * `slct run`: options, filters, formats and exit codes. jobs.test.ts has what `show` and `why` tell.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, test } from "vitest";
import type { RecordOut } from "../../../protocol/http/runs.ts";
import { scheduler, schedules } from "../../../sdk/schedules.ts";
import { encrypted, Failure, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { program } from "./command.ts";
import { isWaiting, printed, useStage } from "./stage.ts";

const { client, deploy, dir, slct, until } = useStage();
const outputOf = (line: string, input?: string) => printed(slct(line, input));
const statusOf = async (id: string) => (await client().run(id).get()).Status;

test.concurrent("start takes the newest version, unless it is given one", async () => {
  const greet = (version: number) =>
    workflow("greet", { version }, async (p: RunContext) => [version, await p.inbox("name")]);
  deploy({ workflows: [greet(1), greet(2)] });
  expect(await outputOf("run start greet --id new -l tenant=acme -l a=b=c --priority -5 --timeout 1h 30")).toBe(
    "greet/new\n",
  );
  await outputOf("run start greet --id old --code-version 1");
  await outputOf("run tell greet/new name Ada --text");
  expect(await outputOf("run result greet/new")).toBe('[2,"Ada"]\n');
  expect(JSON.parse(await outputOf("run show greet/new -o json"))).toMatchObject({
    ...{ Status: "completed", Input: 30, Labels: { tenant: "acme", a: "b=c" }, Priority: -5 },
    Records: [{ Kind: "start" }, { Kind: "message", Output: "Ada" }, { Kind: "end" }],
  });
  expect(await client().run("greet/old").get()).toMatchObject({ CodeVersion: "1" });
  expect(await slct("run tell greet/new name 1")).toMatchObject({ code: 73, out: "" });
});

test.concurrent("a schedule is listed, triggered, paused, resumed and removed", async () => {
  const report = workflow("report", { version: 1 }, (p: RunContext) => p.inbox("go"));
  deploy({ workflows: [report, ...scheduler.workflows] });
  await schedules(client()).set("yearly", report, null, { cron: "0 2 29 2 *" });
  const id = (await outputOf("schedule trigger yearly")).trim();
  expect(await slct("schedule trigger yearly")).toMatchObject({ code: 1, out: "" });
  expect(await outputOf("timers --prefix slct.")).toContain(" slct.schedule/yearly ");
  await outputOf("schedule pause yearly");
  expect(await outputOf("schedule ls")).toContain(`\nyearly report 0 2 29 2 * (UTC) paused ${id}\n`);
  await outputOf("schedule resume yearly");
  expect(await outputOf("schedule show yearly")).toMatch(/Next \d+-02-29T02[^]*Skipped 1,/);
  expect(await outputOf("schedule rm yearly")).toBe("yearly is removed\n");
  expect((await schedules(client()).list().next()).done).toBe(true);
});

test.concurrent("a filter lists, counts and changes the same runs", async () => {
  const nap = workflow("nap", { version: 1 }, (p) => p.sleep("1 day"));
  deploy({ workflows: [nap] });
  for (const id of ["a1", "b1", "a2"])
    await until((await client().start(nap, null, { id, labels: { team: id.slice(0, 1) } })).id, isWaiting);
  const filter = "--type nap --label team=a --status waiting";
  expect(await outputOf(`run ls ${filter} --since 1h`)).toBe(
    "ID STATUS AGE TOOK VERSION NOTE\nnap/a2 waiting T 1\nnap/a1 waiting T 1\n",
  );
  expect(await outputOf(`run ls ${filter} --counts -o name`)).toBe("2\n");
  expect(await outputOf(`run terminate ${filter} --dry-run`)).toBe(
    "nap/a1 would be terminated\nnap/a2 would be terminated\n2 runs would be terminated.\n",
  );
  expect(await outputOf(`run cancel ${filter} -o name`)).toBe("nap/a1\nnap/a2\n");
  await until("nap/a1", ({ Status }) => Status === "cancelled");
  expect(await statusOf("nap/b1")).toBe("waiting");

  expect(await slct("run terminate - --reason old", "nap/a1\nnap/b1\n")).toEqual({
    code: 1,
    out: "nap/b1 is terminated\n",
    err: "slct: nap/a1 has ended: it is cancelled\n",
  });
  expect(await slct("run cancel nap/none")).toMatchObject({ code: 66, out: "" });
  expect(await outputOf("state ls --prefix nap/b")).toContain("nap/b1 done (terminated)");
});

test.concurrent("stream prints text, and tells what is void and which streams there are", async () => {
  const talk = workflow("talk", { version: 1 }, (p) =>
    p.step(
      "ask",
      async ({ publish, attempt }) => {
        for (const word of attempt === 1 ? ["Al", "as"] : ["All is", " well", { done: true }])
          await publish("words", word);
        if (attempt === 1) throw new Error("cut off");
      },
      { retry: { first: 1 } },
    ),
  );
  deploy({ workflows: [talk], warn: () => undefined });
  await client().start(talk, null, { id: "1" });
  expect(await slct("run stream talk/1 words")).toEqual({
    code: 0,
    out: 'Alas\nAll is well\n{"done":true}\n',
    err: 'slct: a retry voids the 2 values that attempt 1 of step "ask" has published above\n',
  });
  const [last, names, wrong] = await Promise.all([
    outputOf("run stream talk/1 words --from 4 -o json"),
    outputOf("run stream talk/1"),
    slct("run stream talk/1 word"),
  ]);
  expect(JSON.parse(last)).toMatchObject({ Offset: 4, Value: { done: true }, StepName: "ask", Attempt: 2 });
  expect(names).toBe("NAME VALUES\nwords 5\n");
  expect([wrong.code, wrong.err]).toEqual([66, expect.stringContaining('no stream "word". It has: words')]);
});

test.concurrent("retry continues a run, and fork copies it", async () => {
  const done: string[] = [];
  const bill = workflow("bill", { version: 1 }, async (p) => {
    await p.step("reserve", () => done.push("reserve"));
    await p.step("charge", () => (done.push("charge") > 2 ? "paid" : Promise.reject(new Failure("declined"))));
  });
  deploy({ workflows: [bill] });
  await client().start(bill, null, { id: "1" });
  await until("bill/1", ({ Status }) => Status === "failed");
  expect(await slct("run retry bill/1 --from chrage")).toMatchObject({ code: 65, out: "" });
  expect(await outputOf("run retry bill/1 -o json")).toBe('{"ID":"bill/1","Retried":true}\n');
  await client().run("bill/1").result();
  expect(await slct("run retry bill/1")).toMatchObject({
    code: 1,
    err: "slct: bill/1 has not failed: it is completed\n",
  });
  expect(await outputOf("run fork bill/1 --from charge --id 2")).toBe("bill/2\n");
  await client().run("bill/2").result();
  expect(done).toEqual(["reserve", "charge", "charge", "charge"]);
});

test.concurrent("a long run shows its end, and the command that shows all", async () => {
  // The journal has more than the 1 MiB of a page.
  const many = workflow("many", { version: 1 }, async (p) => {
    await Promise.all(Array.from({ length: 70 }, () => p.step("row", () => "x".repeat(18_000))));
  });
  deploy({ workflows: [many] });
  await client()
    .run((await client().start(many, null, { id: "1" })).id)
    .result();
  const end = await outputOf("run show many/1");
  expect(end.split("\n").length).toBeLessThan(65);
  expect(end).toContain("\n70 step row done");
  const all = await outputOf(`${/All of it: slct (.*)/.exec(end)?.[1]} -o json`);
  const { Records } = JSON.parse(all) as { Records: RecordOut[] };
  expect(new Set(Records.map(({ Op }) => Op)).size).toBe(72);
});

test.concurrent("--codec reads and writes encoded runs", async () => {
  const file = join(dir(), "codec.mjs");
  const sdk = new URL("../sdk/client.js", pathToFileURL(program));
  writeFileSync(file, `import { encrypted } from "${sdk.href}"; export default [encrypted(new Uint8Array(16))];`);
  let isBroken = true;
  const secret = workflow("secret", { version: 1 }, async (p, pin: number) =>
    p.step("double", () => (isBroken ? Promise.reject(new Failure("not yet")) : 2 * pin)),
  );
  deploy({ workflows: [secret], codec: encrypted(new Uint8Array(16)) });
  await outputOf(`--codec ${file} run start secret 4321 --id 1`);
  await until("secret/1", ({ Status }) => Status === "failed");
  isBroken = false;
  expect(await outputOf(`run retry --type secret --codec ${file}`)).toBe("secret/1 is retried\n1 run retried.\n");
  expect(await outputOf(`run result secret/1 --codec ${file}`)).toBe("8642\n");
  expect(await outputOf(`run show secret/1 --codec ${file}`)).toMatch(/Input 4321\n[^]*step double done/);
  expect(await outputOf("run show secret/1")).toContain("The codec aes-gcm:1 hides its steps and values.");
  expect((await slct("run result secret/1")).err).toContain("--codec FILE");
});

test.concurrent("a codec for all values covers the values of channels", async () => {
  const file = join(dir(), "all.mjs");
  const sdk = new URL("../sdk/client.js", pathToFileURL(program));
  const codec = `encrypted(new Uint8Array(16), { covers: "all" })`;
  writeFileSync(file, `import { encrypted } from "${sdk.href}"; export default ${codec};`);
  await outputOf(`--codec ${file} close pins 4321`);
  expect((await slct("recv pins")).err).toContain(`"$slct":"encoded"`);
  expect((await slct(`--codec ${file} recv pins`)).err).toContain("is closed: 4321");
});
