/**
 * The workflows of the stories in TypeScript: the reference for the programs of other SDKs. See README.md.
 */
import { appendFileSync, existsSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { z } from "zod";
import { scheduler, schedules } from "slct/schedules";
import { accepts, activity, batch, createClient, Failure, otherwise, worker, workflow } from "slct/sdk";
import type { RunContext, StepContext } from "slct/sdk";

const { SLCT_ENDPOINTS = "", SLCT_NAMESPACE, STORY_CACHED, STORY_CODE, STORY_DIR = "" } = process.env;
const isNew = STORY_CODE === "new";
const signals = { go: z.unknown(), never: z.unknown(), value: z.string(), signal: z.string(), first: z.number() };
const v1 = { version: 1, signals };
const quick = { retry: { first: 1 } };

function write(tag: string, line: string): string {
  appendFileSync(join(STORY_DIR, tag), `${line}\n`);
  return line;
}

const isOpen = (tag: string, name: string) => existsSync(join(STORY_DIR, `${tag}.${name}`));

async function opened(tag: string, name: string, { signal }: StepContext): Promise<void> {
  while (!isOpen(tag, name)) await pause(20, undefined, { signal });
}

/** A step that is named after the line that it writes. */
const note = (p: RunContext, tag: string, line: string) => p.step(line, () => write(tag, line));

const charge = (p: RunContext, tag: string) =>
  p.step("charge", () => {
    write(tag, "charge");
    throw new Failure("the card is declined", { code: "declined", details: { left: 0 } });
  });

// ---- steps

const keys = new Map<string, string>();

const flaky = workflow("flaky", v1, (p, tag: string) => {
  const run = ({ attempt, idempotencyKey }: StepContext) => {
    write(tag, `attempt ${attempt}${keys.get(tag) === idempotencyKey ? " with the same key" : ""}`);
    keys.set(tag, idempotencyKey);
    if (attempt < 3) throw new Error("not yet");
    return attempt;
  };
  return p.step("try", run, quick);
});

const declined = workflow("declined", v1, charge);

const catching = workflow("catching", v1, async (p, tag: string) => {
  const text = await charge(p, tag).catch(({ code, message }: Failure) => `${code}: ${message}`);
  await p.inbox("go");
  await note(p, tag, "mail");
  return text;
});

const slow = workflow("slow", v1, (p, tag: string) => {
  const run = async (step: StepContext) => {
    if (step.attempt === 1) await opened(tag, "never", step).catch(() => write(tag, "aborted 1"));
    return "attempt 2";
  };
  return p.step("slow", run, { timeout: 1500, retry: { first: 1 } });
});

const once = workflow("once", v1, (p, tag: string) => {
  const pay = async (step: StepContext) => {
    write(tag, "pay");
    await opened(tag, "pay", step);
    return "paid";
  };
  return p.step("pay", pay, { retry: { attempts: 1 } }).catch(({ code }: Failure) => code);
});

const holding = workflow("holding", v1, async (p, tag: string) => {
  await p.step("hold", (step) => (write(tag, "pay"), opened(tag, "pay", step)));
  return "paid";
});

const measuring = workflow("measuring", v1, (_, scan: Uint8Array) => Promise.resolve(scan.length));

const scanning = workflow("scanning", v1, async (p, tail: Uint8Array) => {
  const scan = await p.step("scan", () => {
    write("steps-large-value", "scan");
    const bytes = new Uint8Array(5 * 2 ** 20);
    bytes.set(tail, bytes.length - tail.length);
    return bytes;
  });
  const size = await p.call(measuring, scan);
  await p.inbox("go");
  return { size, tail: scan.slice(-tail.length) };
});

const beating = workflow("beating", v1, (p) => {
  const run = (step: StepContext) => {
    if (step.attempt > 1) return step.lastDetails;
    step.heartbeat({ done: 40 });
    throw new Error("interrupted");
  };
  return p.step("copy", run, quick);
});

const writing = workflow("writing", v1, (p) => {
  const run = async ({ attempt, publish }: StepContext) => {
    for (const storedSignal of "abc") await publish("text", `${attempt}${storedSignal}`);
    if (attempt === 1) throw new Error("cut off");
    return "done";
  };
  return p.step("write", run, quick);
});

// ---- waits

const sleeping = workflow("sleeping", v1, async (p) => {
  const before = p.now();
  await p.sleep(300);
  return p.now() - before >= 300;
});

const cases = workflow("cases", v1, async (p, tag: string) => {
  const both = () => ({ signal: p.inbox("signal"), received: p.recv<string>(`${tag}.in`) });
  await note(p, tag, (await p.select({ ...both(), default: otherwise() })).tag);
  await note(p, tag, (await p.select({ ...both(), timer: p.after(50) })).tag);
  for (let n = 0; n < 2; n++) {
    const first = await p.select(both());
    await note(p, tag, `${first.tag} ${first.value as string}`);
  }
  await note(p, tag, (await p.select({ ...both(), sent: p.send(`${tag}.out`, "c") })).tag);
  return "done";
});

const closing = workflow("closing", v1, async (p, tag: string) => {
  const { ok, value } = await p.select({ got: p.recv(`${tag}.in`) });
  return [ok, value, await p.send(`${tag}.in`, 1).catch(({ code }: Failure) => code)];
});

const racing = workflow("racing", v1, async (p, tag: string) => {
  await note(p, tag, "ready");
  return p.scope((p) => p.inbox("value"), { timeout: 5000 }).then(undefined, () => p.inbox("value"));
});

const typed = workflow("typed", { ...v1, signals: { count: z.number() } }, async (p, tag: string) => {
  const first = await p.inbox("count");
  await note(p, tag, `got ${first}`);
  return first + (await p.inbox("count"));
});

const half = { input: z.number(), output: z.number() };
const asked = workflow("asked", { ...v1, requests: { half } }, async (p) => {
  for (let replies = 0; ;) {
    const { value, reply, refuse } = await p.request("half");
    if (value % 2 === 1) refuse("it is odd");
    else {
      reply(value / 2);
      replies += 1;
    }
    if (value === 0) return replies;
  }
});

// ---- structure

const fan = workflow("fan", v1, async (p, tag: string) => {
  const lane = (name: string) =>
    p.go(async (p) => {
      const first = await p.step("first", async (step) => {
        if (name === "a") await opened(tag, name, step);
        return write(tag, `${name}1`);
      });
      return first + (await note(p, tag, `${name}2`));
    });
  const both = await Promise.all([lane("a"), lane("b")]);
  await p.inbox("go");
  return both;
});

const partly = workflow("partly", v1, (p, tag: string) =>
  Promise.all([p.go((p) => p.inbox("never")), p.go((p) => charge(p, tag))]),
);

const double = workflow(
  "double",
  v1,
  accepts(z.number(), (_: RunContext, n: number) => {
    if (n % 2 === 1 && n > 3) throw new Failure("it is odd", { code: "odd" });
    return Promise.resolve(2 * n);
  }),
);

const calling = workflow("calling", v1, async (p) => [
  await p.call(workflow<number, number>("peer"), 3),
  await p.call(activity<string, string>("text", "upper"), "page"),
  await p.call(double, 5).catch(({ code }: Failure) => code),
]);

const child = workflow("child", { ...v1, requests: { half } }, async (p) => {
  const first = await p.inbox("first");
  const { value, reply } = await p.request("half");
  reply(value / 2);
  return first;
});

const parent = workflow("parent", v1, async (p, tag: string) => {
  const { id, result } = p.spawn(child, null, { id: tag });
  await p.run(id).tell("first", 1);
  return [id === `child/${tag}`, await p.run(id).ask("half", 10, { wait: "1m" }), await result];
});

const sum = (p: RunContext, tag: string) =>
  p.loop<number, number>(0, async (total, p) => {
    const more = await p.inbox<number>("add");
    if (more === 0) return p.done(total);
    await note(p, tag, `sum ${total + more}`);
    return total + more;
  });

const summing = workflow("summing", v1, async (p, tag: string) => {
  const total = await sum(p, tag);
  await note(p, tag, "end");
  await p.inbox("go");
  return total;
});

const promising = workflow("promising", v1, (p) => {
  const promise = p.promise();
  p.vars["promise"] = promise.id;
  return promise;
});

const mapping = workflow("mapping", v1, async (p, tag: string) => {
  const square = (n: number, p: RunContext) => p.step("square", () => (write(tag, "item"), n * n));
  const squares = await p.map([0, 1, 2, 3, 4], square, { concurrency: 2 });
  await note(p, tag, "mapped");
  await p.inbox("go");
  return squares;
});

const labelled = workflow("labelled", { ...v1, labels: ["stage"] }, async (p) => {
  p.vars["stage"] = "review";
  await p.inbox("go");
});

// ---- ends

const cleaning = workflow("cleaning", v1, async (p, tag: string) => {
  try {
    await p.inbox("never");
  } finally {
    await note(p, tag, "clean");
  }
});

const working = workflow("working", v1, async (p, tag: string) => {
  p.defer(() => note(p, tag, "undo"));
  await p.step("work", async (step) => {
    write(tag, "work");
    await opened(tag, "never", step).finally(() => write(tag, "aborted"));
  });
});

const trip = workflow("trip", v1, async (p, tag: string) => {
  await note(p, tag, "hotel");
  p.defer(() => note(p, tag, "undo hotel"));
  await note(p, tag, "car");
  p.defer(() => p.step("undo car", (step) => (write(tag, "undo car"), opened(tag, "car", step))));
  await charge(p, tag);
});

const owing = workflow("owing", v1, async (p, tag: string) => {
  p.defer(() => note(p, tag, "release"));
  p.defer(() => p.step("refund", () => ifOpen(tag, "refund")));
  await charge(p, tag);
});

const beside = workflow("beside", v1, (p, tag: string) => {
  const hotel = p.go(async (p) => {
    await p.step("book", (step) => (write(tag, "book"), opened(tag, "never", step).catch(() => null)));
    p.defer(() => note(p, tag, "undo"));
  });
  return Promise.all([hotel, p.go(async (p) => (await p.inbox("go"), charge(p, tag)))]);
});

function ifOpen(tag: string, name: string): string {
  if (isOpen(tag, name)) return write(tag, name);
  throw new Failure(write(tag, `${name} fails`));
}

const limited = workflow("limited", { ...v1, timeout: 5000 }, async (p, tag: string) => {
  p.defer(() => note(p, tag, "undo"));
  await p.inbox("never");
});

const retried = workflow("retried", v1, (p, tag: string) => {
  const a = p.go((p) => note(p, tag, "a"));
  return Promise.all([a, p.go(async (p) => (await a, p.step("b", () => ifOpen(tag, "b"))))]);
});

const three = workflow("three", v1, async (p, tag: string) => {
  const text = (await note(p, tag, "a")) + (await note(p, tag, "b")) + (await note(p, tag, "c"));
  await p.inbox("go");
  return text;
});

// ---- code

const buggy = workflow("buggy", v1, async (p, tag: string) => {
  await note(p, tag, "a");
  if (!isNew) throw new TypeError("a bug");
  return "mended";
});

const changing = workflow("changing", v1, async (p, tag: string) => {
  const text = await note(p, tag, isNew ? "b" : "a");
  await p.inbox("go");
  return text;
});

const versioned = [
  workflow("versioned", v1, async (p) => (await p.inbox("go"), 1)),
  ...(isNew ? [workflow("versioned", { version: 2 }, () => Promise.resolve(2))] : []),
];

const moving = workflow("moving", isNew ? { ...v1, version: 3, migrate: true } : v1, async (p, tag: string) => {
  const early = isNew && p.since(2);
  if (early) await note(p, tag, "early");
  await note(p, tag, "a");
  await p.inbox("go");
  const late = isNew && p.since(3);
  if (late) await note(p, tag, "late");
  await p.inbox("go");
  return [early, late];
});

const travelling = workflow("travelling", v1, async (p, tag: string) => {
  const lane = (name: string) => p.go((p) => p.step("first", () => (write(tag, "first"), name)));
  const lanes = await Promise.all([lane("a"), lane("b")]);
  await p.inbox("go");
  const doubled = await p.call(double, 4);
  await note(p, tag, "child");
  const total = await sum(p, tag);
  await note(p, tag, "end");
  await p.inbox("go");
  return [lanes, doubled, total];
});

// ---- flow control

const byTenant = { ...v1, concurrency: { limit: 1, keyField: "tenant" } };
const tenant = workflow("tenant", byTenant, (p, { name }: { name: string }) =>
  p.step("work", async (step) => {
    write("flow-limit", name);
    if (name === "a1") await opened("flow-limit", name, step);
    write("flow-limit", `${name} ends`);
    return name;
  }),
);

const rated = workflow("rated", { ...v1, rate: "1/s" }, async (p, tag: string) => void (await note(p, tag, "begun")));
const tick = workflow("tick", v1, (p, tag: string) => note(p, tag, "tick"));
const insert = workflow("insert", v1, (p, rows: number[]) => note(p, "flow-batch", `insert ${rows.join(" ")}`));

const workflows = [
  ...[flaky, declined, catching, slow, once, holding, beating, writing, sleeping, cases, closing, racing, typed, asked],
  ...[fan, partly, double, calling, child, parent, summing, promising, mapping, labelled, scanning, measuring],
  ...[
    cleaning,
    working,
    trip,
    owing,
    beside,
    limited,
    retried,
    three,
    buggy,
    changing,
    ...versioned,
    moving,
    travelling,
  ],
  ...[tenant, rated, tick, insert, batch("rows", insert, { maxSize: 3, maxWait: "1h" })],
  ...(STORY_CODE === "scheduled" ? scheduler.workflows : []),
];
const client = createClient({ endpoints: SLCT_ENDPOINTS, namespace: SLCT_NAMESPACE });
const own = worker({ client, workflows, cached: Number(STORY_CACHED), stopOn: ["SIGTERM"] });
if (STORY_CODE === "scheduled") await schedules(client).set("often", tick, "flow-schedule", { every: 1000 });
await own.stopped;
process.exit();
