/**
 * Performs the actions on accounts, and tells the model what was asked.
 */
import { isSlctError } from "../../../../sdk/client.js";
import { Failure } from "../../../../sdk/sdk.js";
import { checkOutcome } from "../checks/accounts.js";
import { repair } from "../repairs.js";
import { runPath, type Stage } from "../stage.js";
import type { Action, Ask, OpenAccount, SteerAccount, TellMany } from "../story.js";
import { bookingOf, isOpen } from "./model.js";
import { accountOf } from "./workflow.js";

export async function openAccount(stage: Stage, { key, hasLoop }: OpenAccount): Promise<void> {
  const { model, client } = stage;
  await stage.ask(client.start(accountOf(stage.build(), model.code.version), hasLoop, { id: key }));
  const id = `account/${key}`;
  model.accounts.set(id, { id, status: "pending", bookings: new Map(), settledKeys: new Set() });
}

export async function ask(stage: Stage, action: Ask): Promise<void> {
  const account = stage.model.accounts.get(action.id);
  if (account === undefined) return;
  const booking = bookingOf(account, action.entry, { isRequest: true });
  const outcome = await stage.cluster.complete(outcomeOf(stage, action), { within: "1m" });
  stage.violations.push(...checkOutcome(account, booking, outcome));
  booking.outcome = outcome;
}

async function outcomeOf(stage: Stage, { id, entry, seconds, byHttp }: Ask): Promise<string> {
  const { model, client } = stage;
  const requestId = `entry-${entry.n}`;
  if (byHttp) {
    const path = `${runPath(id, "ask")}?wait=${seconds}`;
    const { body } = await stage.send({ method: "POST", path, body: { Name: "deposit", Data: entry }, requestId });
    return body.code ?? JSON.stringify(body.Data);
  }
  const options = { wait: seconds * 1000, requestId };
  const handle = client.run(accountOf(stage.build(), model.code.version), id.slice("account/".length));
  try {
    // The typed handle would not send a bad value.
    const isInvalid = entry.flaw === "invalid";
    const answer = isInvalid ? client.run(id).ask("deposit", entry, options) : handle.ask("deposit", entry, options);
    return JSON.stringify(await answer);
  } catch (error) {
    if (isSlctError(error) || error instanceof Failure) return `${error.code}`;
    throw error;
  }
}

/** The request is sent twice, as after an interruption. */
export async function tellMany(stage: Stage, { entry, byHttp }: TellMany): Promise<void> {
  const { model, client } = stage;
  const requestId = `entry-${entry?.n}`;
  const body = { Type: "account", Inbox: "note", Data: entry };
  const byClient = (dryRun: boolean) =>
    client.changeRuns("tell", { type: "account" }, { name: "note", value: entry, requestId, dryRun });
  const tell = () => (byHttp ? stage.send({ method: "POST", path: "/run/tell", body, requestId }) : byClient(false));
  await stage.dryRun(byClient(true));
  for (const account of model.accounts.values())
    if (entry && isOpen(account)) bookingOf(account, entry, { isRequest: false });
  await stage.ask(tell());
  await stage.ask(tell());
}

export async function steerAccount(stage: Stage, action: SteerAccount): Promise<void> {
  const { model, client } = stage;
  const { id, verb } = action;
  const account = model.accounts.get(id);
  if (account === undefined) return;
  const bookings = [...account.bookings.values()];
  if (action.mends) for (const { entry } of bookings) stage.mended.add(entry.n);
  if (verb === "pause") {
    account.mayPause = true;
    if (isOpen(account)) await stage.ask(client.pauseState(id));
  } else if (verb === "terminate") {
    for (const booking of bookings) booking.mayBeLost = true;
    await stage.ask(client.run(id).terminate());
  } else if (await repair(stage, { id, name: id }, { ...action, verb })) {
    if (verb === "reset") for (const booking of bookings) booking.resets += 1;
    if (verb === "settle" && model.isCalm) account.settledKeys.add(account.failedKey);
    if (verb === "resume") account.mayPause = false;
    account.mustTry = verb === "try now";
  }
}

/** Lets the accounts book all their entries and end. Then the callers that still lack their answer ask again. */
export function* closingOfAccounts({ model, mended }: Stage): Iterable<Action> {
  if (model.accounts.size === 0) return;
  const accounts = [...model.accounts.values()];
  for (const { bookings } of accounts) for (const n of bookings.keys()) mended.add(n);
  yield { kind: "steer many", verb: "resume", prefix: "account/" };
  for (const { id, status } of accounts) if (status === "failed") yield { kind: "steer account", verb: "retry", id };
  yield { kind: "tell many", entry: null };
  yield { kind: "wait", seconds: 90 };
  for (const { id, bookings } of accounts)
    for (const { entry, outcome } of bookings.values())
      if (outcome === "timeout" || outcome === "ended") yield { kind: "ask", id, entry, seconds: 0 };
}
