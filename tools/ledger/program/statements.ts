/**
 * Executes the statements of a program as workflow code.
 *
 * Each tree of statements is a correct program. A statement that would be a mistake at its place does less: for example, a take
 * inside a take takes nothing, because it could wait for itself.
 */
import type { Case as SelectCase, DefinitionRef } from "../../../sdk/client.ts";
import type { channel, Failure, RunContext, RetryPolicy, StepContext, WorkflowContext } from "../../../sdk/sdk.ts";
import { limitMs } from "../../../sdk/values/duration.ts";
import type { Block, ChildId, Effect, Statement, StatementOf, Compensation } from "../case.ts";
import type { Order, Output, Report } from "../history.ts";
import { offer } from "./offers.ts";
import { addToTally } from "./tally.ts";

export interface Input {
  /** The path of a child. A run of `main` has that of its key and `life`. */
  readonly path?: string;
  readonly life?: string;
  /** The path of the run that a fork was copied from. */
  readonly origin?: string;
  readonly tenant: string;
  readonly item?: number | undefined;
}

/** What the code of one worker can reach. */
export interface Outside {
  readonly callBank: (order: Order, step: StepContext) => Promise<string>;
  readonly report: (report: Report, run: string, path: string) => void;
}

/** What is the same for all statements of a workflow. */
export interface Code extends Outside {
  readonly version: number;
  readonly hasBug: boolean;
  readonly hasTally?: boolean | undefined;
  /** The class of the release that executes the code. */
  readonly Failure: typeof Failure;
  readonly channel: typeof channel;
  /** The retry policy of steps. Default: {@link retry}. */
  readonly retry?: RetryPolicy;
  readonly numbers: ReadonlyMap<Statement, number>;
  readonly child: DefinitionRef<Input, Output> | undefined;
  readonly bill: DefinitionRef<Order, string>;
  readonly credit: (key: string) => DefinitionRef<Credit, string>;
}

export interface Credit {
  readonly order: Order;
  readonly sleep: StatementOf<"message">["sleep"];
}

/** Where a statement is. */
export interface Frame {
  readonly p: WorkflowContext;
  readonly code: Code;
  readonly input: Input;
  /** The path of the run. */
  readonly path: string;
  /** The items and iterations around the statement, such as `.2_0`. */
  readonly suffix: string;
  /** The item of the outermost map, which may be in a caller. */
  readonly item: number | undefined;
  /** The path of the take whose place this code surely holds. */
  readonly place?: string | undefined;
  /** See {@link Order.outlastsCancel}. */
  readonly outlastsCancel?: boolean | undefined;
  readonly isInTake?: boolean;
  readonly isInLoop?: boolean;
  readonly isInBranch?: boolean;
  /** An error here ends the item, scope, iteration or run, and so frees its places. */
  readonly errorEndsPlaces: boolean;
}

export const retry = { attempts: 3, first: "2m", max: "2m" } as const;
export const deskId = "desk/1";
export const takenLimit = "db";
/** The errors that a `try` expects. It lets a cancellation and a bug pass. */
const expectedCodes = ["bank", "timeout", "not_ready", "ended", "unanswered", "gone", "worker_died"];
const staggerMs = 20_000;

export async function execute(block: Block, frame: Frame): Promise<Output[]> {
  const outputs: Output[] = [];
  for (const statement of block) outputs.push(counted(await executeOne(statement, frame), frame));
  return outputs;
}

/** Adds the output of a statement to the tally, if it is a receipt. */
function counted(output: Output, { p, code, path }: Frame): Output {
  if (!code.hasTally || typeof output !== "string") return output;
  addToTally(p, output);
  code.report({ is: "counted", receipt: output }, p.info.id, path);
  return output;
}

async function executeOne(statement: Statement, frame: Frame): Promise<Output> {
  const { p, code } = frame;
  switch (statement.kind) {
    case "charge":
      return chargeWithCompensation(statement, frame);
    case "activity": {
      const order = orderOf("bill", pathOf(statement, frame), statement, frame);
      return p.call(code.bill, order, { labels: { path: order.path } });
    }
    case "message": {
      const order = orderOf("credit", pathOf(statement, frame), statement, { ...frame, place: undefined });
      const credit = code.credit(`${statement.key}${frame.item ?? ""}`);
      return p.call(credit, { order, sleep: statement.sleep }, { labels: { path: order.path } });
    }
    case "call": {
      const start = startOf(statement, frame);
      return start ? p.call(start.child, start.input, start.options) : null;
    }
    case "spawn":
      return spawn(statement, frame);
    case "sleep":
      await p.sleep(statement.time);
      return null;
    case "signal":
    case "request":
      return receive(statement, frame);
    case "approval":
      return approval(statement, frame);
    case "ask":
      return ask(statement, frame);
    case "uuid":
      return draw(statement, frame);
    case "change":
      return change(statement, frame);
    case "bug":
      return bug(statement, frame);
    case "clock":
      return readClock(statement, frame);
    case "listen":
      return listen(statement, frame);
    case "offer":
    case "role":
    case "defer":
      return executeAtChannels(statement, frame);
    case "scope":
      return scope(statement, frame);
    case "map":
      return map(statement, frame);
    case "collect":
      return collect(statement, frame);
    case "go":
      return Promise.all([branch(statement.body, frame), branch(statement.other, frame)]);
    case "race":
      return race(statement, frame);
    case "catch":
    case "finally":
      return withCleanUp(statement, frame);
    case "all":
      return Promise.all(statement.body.map((inner) => executeNextToOthers(inner, branchOf(frame))));
    case "take":
      return take(statement, frame);
    case "loop":
      return loop(statement, frame);
    case "try":
      return execute(statement.body, { ...frame, errorEndsPlaces: false }).catch(ignoreExpected);
    case "since":
      return execute(code.version >= 2 && p.since(2) ? statement.body : statement.other, frame);
  }
}

/** Without a tally, the statement needs no further microtask. */
function executeNextToOthers(statement: Statement, frame: Frame): Promise<Output> {
  const work = executeOne(statement, frame);
  return frame.code.hasTally ? work.then((output) => counted(output, frame)) : work;
}

function pathOf(statement: Statement, { code, path, suffix }: Frame, word: string = statement.kind): string {
  return `${path}/${word}${code.numbers.get(statement)}${suffix}`;
}

function orderOf(kind: Order["kind"], path: string, effect: Effect, frame: Frame): Order {
  const { p, item, place, outlastsCancel } = frame;
  const isSpared = effect.onlyItem !== undefined && item !== undefined && item !== effect.onlyItem;
  const fails = isSpared ? undefined : effect.fails;
  return { kind, path, run: p.info.id, fails, seconds: effect.seconds, place, outlastsCancel };
}

function step(order: Order, { p, code, path }: Frame): Promise<string> {
  const name = order.path.slice(path.length + 1);
  const work = (context: StepContext) => code.callBank(order, context);
  return p.step(name, work, { retry: order.once ? { attempts: 1 } : (code.retry ?? retry) });
}

/** A branch can outlive the failure of its sibling, and so the `p.free` of a take around both. */
function branchOf(frame: Frame): Frame {
  return { ...frame, place: undefined, isInBranch: true };
}

function branch(block: Block, frame: Frame) {
  return frame.p.go((p) => execute(block, { ...branchOf(frame), p }));
}

async function race({ body, other }: StatementOf<"race">, frame: Frame): Promise<Output> {
  const first = await frame.p.select({ body: branch(body, frame), other: branch(other, frame) });
  if (!first.ok) throw first.error;
  return first.value;
}

function codeOf(error: unknown): string {
  return (error as { code?: string }).code ?? "";
}

function ignoreExpected(error: unknown): null {
  if (expectedCodes.includes(codeOf(error))) return null;
  throw error;
}

async function chargeWithCompensation(statement: StatementOf<"charge">, frame: Frame): Promise<string> {
  const { p, code } = frame;
  const path = pathOf(statement, frame);
  // A loop refuses `p.defer`.
  const compensation = frame.isInLoop ? undefined : statement.compensation;
  const defer = (how: Compensation, receipt?: string) =>
    p.defer(() => {
      const refund = orderOf("refund", pathOf(statement, frame, "refund"), { fails: how.fails }, frame);
      return compensate({ ...refund, compensates: { path, receipt } }, how, frame);
    });

  if (compensation?.isEarly) defer(compensation);
  const order = {
    ...orderOf("charge", path, statement, frame),
    once: statement.once,
    isDeferred: compensation?.isEarly,
  };
  const receipt = await step(order, frame);
  if (compensation && !compensation.isEarly) defer(compensation, receipt);
  code.report({ is: "result", receipt, isDeferred: compensation !== undefined }, p.info.id, path);
  return receipt;
}

async function compensate(refund: Order, { sleep, unawaited }: Compensation, frame: Frame): Promise<void> {
  const { p } = frame;
  const helper = async () => {
    await p.step("look up", () => null);
    await step(refund, frame);
  };
  if (sleep !== undefined) await p.sleep(sleep);
  if (unawaited === undefined) await step(refund, frame);
  else if (unawaited === "step") void step(refund, frame);
  else void helper();
}

/** A run that holds a place starts no child, because the child could wait for that place. */
function startOf(statement: Statement & { readonly id?: ChildId | undefined }, frame: Frame) {
  const { p, code, input, item } = frame;
  if (code.child === undefined || frame.isInTake) return undefined;
  // A fork shares a child with a fixed ID with its original.
  const owner = statement.id === "fixed" ? (input.origin ?? frame.path) : frame.path;
  const path = pathOf(statement, { ...frame, path: owner }, statement.id ?? "call");
  const options = {
    labels: { path },
    ...(statement.id === "fixed" && { id: path.replaceAll("/", "-") }),
    ...(statement.id === "drawn" && { id: p.uuid() }),
  };
  return { child: code.child, input: { path, tenant: input.tenant, item }, options };
}

async function spawn(statement: StatementOf<"spawn">, frame: Frame): Promise<Output> {
  const start = startOf(statement, frame);
  const child = start && frame.p.spawn(start.child, start.input, start.options);
  const outputs = await execute(statement.body, frame);
  return child && !statement.isDetached ? [outputs, await child.result] : outputs;
}

/** Waits for `wanted` until the timer of the statement, and reports which has won. */
async function waitFor<Got extends { readonly ok: boolean; readonly value?: unknown }>(
  wanted: SelectCase<Got>,
  statement: StatementOf<"signal" | "request" | "approval">,
  frame: Frame,
): Promise<Got | undefined> {
  const { p, code } = frame;
  const late = statement.isDeadline ? p.deadline(statement.time) : p.after(statement.time);
  const dueMs = p.now() + limitMs(statement.time);
  if (statement.first !== undefined) await p.sleep(statement.first);
  const fired = await p.select({ wanted, late });
  const got = fired.tag === "late" ? undefined : (fired as unknown as Got);
  const value = got?.value as string | undefined;
  code.report({ is: "wait", kind: statement.kind, value, dueMs }, p.info.id, pathOf(statement, frame));
  return got;
}

async function receive(statement: StatementOf<"signal" | "request">, frame: Frame): Promise<Output> {
  const { p, isInBranch } = frame;
  if (statement.kind === "signal") {
    const signal = await waitFor(p.inbox("note"), statement, frame);
    return signal ? { input: signal.value as string, isOrdered: !isInBranch } : null;
  }
  const request = await waitFor(p.request("question"), statement, frame);
  request?.reply(request.value);
  return request ? { input: request.value as string, isOrdered: false } : null;
}

async function approval(statement: StatementOf<"approval">, frame: Frame): Promise<Output> {
  const quote = await step(orderOf("charge", pathOf(statement, frame, "quote"), {}, frame), frame);
  const promise = frame.p.promise<string>();
  const mail = orderOf("mail", pathOf(statement, frame), {}, frame);
  await step({ ...mail, mail: { quote, promise: promise.id } }, frame);
  const settled = await waitFor(promise, statement, frame);
  return { quote, approved: settled?.ok ? settled.value : null };
}

async function ask(statement: Statement, frame: Frame): Promise<Output> {
  const path = pathOf(statement, frame);
  await frame.p.run(deskId).ask("question", path, { wait: "5m" }).catch(ignoreExpected);
  return null;
}

async function draw(statement: Statement, frame: Frame): Promise<Output> {
  const { p, code } = frame;
  const path = pathOf(statement, frame);
  const after = await step(orderOf("charge", path, {}, frame), frame);
  code.report({ is: "draw", uuid: p.uuid(), after }, p.info.id, path);
  return after;
}

async function change(statement: Statement, frame: Frame): Promise<Output> {
  const { p, code } = frame;
  const cart = await p.step("cart", () => ({ items: [] as string[] }));
  cart.items.push("piano");
  code.report({ is: "changed", length: cart.items.length }, p.info.id, pathOf(statement, frame));
  await p.sleep("1m");
  return null;
}

async function bug(statement: StatementOf<"bug">, frame: Frame): Promise<Output> {
  const { p, code } = frame;
  const throwIfFaulty = () => {
    if (!code.hasBug) return;
    code.report({ is: "bug" }, p.info.id, pathOf(statement, frame));
    throw new TypeError("a bug");
  };
  const { way } = statement;
  if (way === "finally") {
    try {
      if (code.hasBug) code.report({ is: "caught" }, p.info.id, pathOf(statement, frame));
      throwIfFaulty();
      await p.step("locked", () => null);
    } finally {
      await p.step("unlock", () => null);
    }
  } else if (way === "unawaited") {
    const early = Promise.resolve().then(throwIfFaulty);
    await p.sleep("1s");
    await early;
  } else throwIfFaulty();
  return null;
}

async function readClock(statement: StatementOf<"clock">, frame: Frame): Promise<Output> {
  const { p, code } = frame;
  const path = pathOf(statement, frame);
  code.report({ is: "time", nowMs: p.now() }, p.info.id, path);
  const after = await step(orderOf("charge", path, statement, frame), frame);
  code.report({ is: "time", nowMs: p.now(), after }, p.info.id, path);
  return after;
}

async function listen(statement: StatementOf<"listen">, frame: Frame): Promise<Output> {
  const { code } = frame;
  const path = pathOf(statement, frame);
  const book = async (p: WorkflowContext) => {
    for (;;) {
      const value = (await p.inbox("note")) as string;
      await p.step("book", ({ idempotencyKey: key }) => code.report({ is: "booked", value, key }, p.info.id, path));
    }
  };
  await frame.p.scope((p) => {
    void p.go(book);
    return p.sleep(statement.time);
  });
  return null;
}

function executeAtChannels(statement: StatementOf<"offer" | "role" | "defer">, frame: Frame): Promise<Output> | null {
  if (statement.kind === "offer") return makeOffer(statement, frame);
  if (statement.kind === "role") return execute(frame.input.tenant === "x" ? statement.body : statement.other, frame);
  // A loop refuses `p.defer`.
  if (!frame.isInLoop) frame.p.defer(() => execute(statement.body, { ...frame, outlastsCancel: true }));
  return null;
}

function makeOffer(statement: StatementOf<"offer">, frame: Frame): Promise<null> {
  const { p, code } = frame;
  const path = pathOf(statement, frame);
  const booking = orderOf("booking", pathOf(statement, frame, "booking"), statement, frame);
  return offer(statement, p, {
    ...code,
    path,
    isInLoop: frame.isInLoop === true,
    report: (report) => code.report(report, p.info.id, path),
    book: (books, p) => step({ ...booking, books }, { ...frame, p }),
  });
}

function scope(statement: StatementOf<"scope">, frame: Frame): PromiseLike<Output> {
  const { body, timeout, isShielded } = statement;
  const options: Parameters<RunContext["scope"]>[1] = {
    ...(timeout !== undefined && { timeout }),
    ...(isShielded && { cancel: "ignore" }),
  };
  const outlastsCancel = frame.outlastsCancel ?? isShielded;
  const work = (p: WorkflowContext) => execute(body, { ...frame, p, outlastsCancel, errorEndsPlaces: true });
  const shielded = async (p: WorkflowContext) => {
    frame.code.report({ is: "shield", isDone: false }, p.info.id, pathOf(statement, frame));
    const outputs = await work(p);
    frame.code.report({ is: "shield", isDone: true }, p.info.id, pathOf(statement, frame));
    return outputs;
  };
  return frame.p.scope(isShielded ? shielded : work, options);
}

function map(statement: StatementOf<"map">, frame: Frame): PromiseLike<Output> {
  const { body, items, concurrency, isStaggered, collects } = statement;
  const errors: unknown[] = [];
  const each = async (item: number, p: WorkflowContext): Promise<Output> => {
    if (isStaggered) await p.sleep(item * staggerMs + 1);
    const suffix = `${frame.suffix}.${item}`;
    const inner = { ...frame, p, suffix, item: frame.item ?? item, isInBranch: true, errorEndsPlaces: true };
    if (collects) return execute(body, inner).catch(collectingIn(errors));
    // If a `try` is the whole item, an error that it catches still ends the item.
    const [only] = body;
    if (body.length === 1 && only?.kind === "try") return execute(only.body, inner).catch(ignoreExpected);
    return execute(body, inner);
  };
  const numbers = Array.from({ length: items }, (_, item) => item);
  const work = frame.p.map(numbers, each, concurrency === undefined ? {} : { concurrency });
  return collects ? work.then((outputs) => unlessCollected(errors, outputs, frame)) : work;
}

async function collect(statement: StatementOf<"collect">, frame: Frame): Promise<Output> {
  const errors: unknown[] = [];
  const outputs: Output[] = [];
  for (const round of [0, 1]) {
    if (errors.length > 0) frame.code.report({ is: "caught" }, frame.p.info.id, pathOf(statement, frame));
    const inner = { ...frame, suffix: `${frame.suffix}~${round}`, item: frame.item ?? round, errorEndsPlaces: false };
    outputs.push(await execute(statement.body, inner).catch(collectingIn(errors)));
  }
  return unlessCollected(errors, outputs, frame);
}

function collectingIn(errors: unknown[]): (error: unknown) => null {
  return (error) => {
    ignoreExpected(error);
    errors.push(error);
    return null;
  };
}

function unlessCollected(errors: readonly unknown[], outputs: Output, { code }: Frame): Output {
  if (errors.length === 0) return outputs;
  const cause = new AggregateError(errors);
  throw new code.Failure(`${errors.length} items have failed`, { code: codeOf(errors[0]), cause });
}

async function withCleanUp(statement: StatementOf<"catch" | "finally">, frame: Frame): Promise<Output> {
  const { p, code } = frame;
  const order = (kind: Order["kind"], word: string) => orderOf(kind, pathOf(statement, frame, word), {}, frame);
  const deposit = statement.hasDeposit ? await step(order("charge", "deposit"), frame) : undefined;
  const cleanUp = async () => {
    if (deposit !== undefined) await step({ ...order("release", "release"), releases: deposit }, frame);
    return execute(statement.other, { ...frame, outlastsCancel: true });
  };
  let outputs: Output;
  try {
    outputs = await execute(statement.body, { ...frame, errorEndsPlaces: false });
    if (deposit !== undefined) await step({ ...order("mail", "ship"), reliesOn: deposit }, frame);
  } catch (error) {
    code.report({ is: "caught" }, p.info.id, pathOf(statement, frame));
    await cleanUp().catch((own: unknown) => {
      // A `try` further out must not take a cancellation for a failure of the bank.
      if (codeOf(error) !== "cancelled") throw own;
    });
    throw error;
  }
  return statement.kind === "catch" ? outputs : [outputs, await cleanUp()];
}

async function take(statement: StatementOf<"take">, frame: Frame): Promise<Output> {
  const { p } = frame;
  if (frame.isInTake) return execute(statement.body, frame);
  const path = pathOf(statement, frame);
  const place = await p.take(takenLimit);
  const work = execute(statement.body, { ...frame, isInTake: true, place: path });
  if (!statement.isCareless || !frame.errorEndsPlaces) return work.finally(() => p.free(place));
  const outputs = await work;
  p.free(place);
  return outputs;
}

function loop({ body }: StatementOf<"loop">, frame: Frame): Promise<Output> {
  return frame.p.loop<Output[], Output[]>([], async (earlier, p) => {
    const suffix = `${frame.suffix}_${earlier.length}`;
    const outputs = [...earlier, await execute(body, { ...frame, p, suffix, isInLoop: true, errorEndsPlaces: true })];
    return outputs.length < 2 ? outputs : p.done(outputs);
  });
}
