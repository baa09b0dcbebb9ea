/**
 * Plays a case on a test cluster, and returns what the outside world has seen.
 */
import { uses, type Action, type Case } from "./case.ts";
import { approve, ask, schedule, start, startDesk, tell } from "./customers.ts";
import type { Releases } from "./fleet.ts";
import { isOpen, isSameRun, owes, type History, type Run } from "./history.ts";
import { Market } from "./market.ts";
import { isStopped, recover, repair, setStop, togglePause } from "./operator.ts";
import { Stage } from "./stage.ts";
import { takenLimit } from "./program/statements.ts";
import { rewindWindow, send } from "./window-actions.ts";

/** After all is fixed, the operator repairs each run at most so many times. */
const recoveriesMax = 5;
const roundsMax = 60;
/** No program sleeps longer. */
const longestSleepHours = 8 * 24;

export async function play(played: Case, releases: Releases): Promise<History> {
  const stage = new Stage(played, releases);
  const onEscape = (error: unknown) => stage.history.add({ is: "escaped", error });
  process.on("unhandledRejection", onEscape);
  try {
    const market = uses(played.program, "offer") ? await Market.open(stage) : undefined;
    await playStory(stage, market);
    const runs = await recoverAll(stage);
    await market?.drain();
    await audit(stage, runs);
  } catch (error) {
    onEscape(error);
  }
  stage.fleet.close();
  await stage.cluster.close();
  process.off("unhandledRejection", onEscape);
  return stage.history;
}

async function playStory(stage: Stage, market: Market | undefined): Promise<void> {
  const { cluster, client, fleet, played } = stage;
  if (uses(played.program, "take")) await client.putLimit(takenLimit, played.program.places ?? 1);
  fleet.start();
  await startDesk(stage);
  await cluster.advance(1);
  let outageEnd = 0;
  for (const [at, action] of played.story.entries()) {
    if (action.do === "outage") outageEnd = at + (action.actions ?? 0);
    await act(stage, action, market);
    await cluster.advance(action.thenWait ?? 0);
    await market?.look();
    if (!fleet.isDown || (at < outageEnd && at < played.story.length - 1)) continue;
    fleet.start();
    await cluster.advance(0);
  }
}

async function act(stage: Stage, action: Action, market: Market | undefined): Promise<unknown> {
  const { cluster, bank, fleet } = stage;
  switch (action.do) {
    case "start":
      return start(stage, action);
    case "repeat":
      return stage.repeat();
    case "send":
      return send(stage, action);
    case "trade":
      return market?.trade(action);
    case "close":
      return market?.close(action.chan);
    case "rewind window":
      return rewindWindow(stage, action);
    case "toggle stop":
      return setStop(stage, !isStopped(stage));
    case "toggle pause":
      return togglePause(stage, action.run);
    case "schedule":
      return schedule(stage, action.overlap);
    case "tell":
      return tell(stage, action.run, action.count ?? 1);
    case "ask":
      return ask(stage, action.run);
    case "approve":
      return approve(stage);
    case "restart desk":
      return startDesk(stage);
    case "await refund":
      return cluster.complete(bank.firstRefund, { within: "1h" }).catch(() => undefined);
    case "toggle bank":
      return bank.setBroken(!bank.isBroken);
    case "crash":
      return fleet.arm(action.isStored ? "dies after" : "dies before", action.skips ?? 0);
    case "lose":
      return fleet.arm("loses the response to", action.skips ?? 0);
    case "outage":
      return fleet.killAll();
    case "deploy":
      return fleet.deploy(action.keepsOldWorkers === true);
    case "upgrade":
      return fleet.upgrade();
    case "retention":
      return stage.wait(action.days * 24);
    case "cancel":
    case "terminate":
    case "retry":
    case "reset":
    case "fork":
    case "settle":
    case "restart":
      return repair(stage, action);
  }
}

/** All is fixed, the operator repairs the broken runs, and time passes until nothing more happens. */
async function recoverAll(stage: Stage): Promise<readonly Run[]> {
  let runs = await stage.wait(2);
  if (isStopped(stage)) await setStop(stage, false);
  stage.bank.setBroken(false);
  stage.fleet.mend();
  stage.history.add({ is: "all fixed" });
  const recoveries = new Map<string, number>();
  for (let round = 0; round < roundsMax; round++) {
    const hasRepaired = await recoverEach(stage, runs, recoveries);
    if (!hasRepaired && !runs.some(isOpen)) break;
    const before = progressOf(runs);
    runs = await stage.wait(12);
    if (hasRepaired || progressOf(runs) !== before) continue;
    runs = await stage.wait(longestSleepHours / 2);
    if (progressOf(runs) === before) runs = await stage.wait(longestSleepHours / 2);
    if (progressOf(runs) === before) break;
  }
  return runs;
}

/** Children come before their callers, because the debt of a child can be the reason for a refusal. */
async function recoverEach(stage: Stage, runs: readonly Run[], recoveries: Map<string, number>): Promise<boolean> {
  const isDue = (run: Run) => needsRecovery(run, recoveries.get(run.ID) ?? 0);
  const broken = runs.filter(isDue).reverse();
  for (const listed of broken) {
    const run = (await stage.look()).find((one) => isSameRun(one, listed));
    if (run === undefined || !isDue(run)) continue;
    const tried = recoveries.get(run.ID) ?? 0;
    recoveries.set(run.ID, tried + 1);
    await recover(stage, run, tried);
    await stage.cluster.advance("1s");
  }
  return broken.length > 0;
}

/** A run whose code is too slow for its timeout fails each time, so it gets fewer retries. */
export function needsRecovery(run: Run, recoveries: number): boolean {
  if (recoveries >= recoveriesMax) return false;
  if (run.Status === "paused" || owes(run)) return true;
  return run.Type === "main" && run.Status === "failed" && (run.Error?.Code !== "timeout" || recoveries < 2);
}

function progressOf(runs: readonly Run[]): string {
  const open = runs.filter(isOpen);
  return open.map(({ ID, Version }) => `${ID} ${Version}`).join();
}

/** The last look also reads the findings, and tries to take all places of the limit. */
async function audit(stage: Stage, runs: readonly Run[]): Promise<void> {
  const { client, cluster, sdk, played, history } = stage;
  const hasOpen = runs.some(isOpen);
  const { Findings } = hasOpen ? await client.listFindings({}) : { Findings: [] };
  const findings = Findings.filter(({ Ended }) => !Ended).map(
    ({ Kind, Members }) => `${Kind} of ${Members.join(", ")}`,
  );
  let isFree = true;
  if (!hasOpen && uses(played.program, "take")) {
    const cases = { all: sdk.take({ limit: takenLimit, weight: played.program.places ?? 1 }), late: sdk.after("5s") };
    isFree = (await cluster.complete(client.select(cases, { wait: "30s" }))).tag === "all";
  }
  history.add({ is: "audit", runs, findings, isFree });
}
